import { QuorateError } from "../protocol/errors.ts";

/**
 * Why a recovery from quorum loss failed. A recovery first seals the surviving members (takes them
 * out of Raft and freezes their logs), and then creates a new cluster from them.
 * - `unreachable`: no node with data replies, or a surviving member has stopped replying.
 * - `denied`: a node does not accept the caller.
 * - `quorum`: the cluster has a leader, or enough voters to elect one.
 * - `sealedQuorum`: it would have a quorum with the voters that an unfinished recovery has sealed.
 * - `hidden`: the caller cannot reach a member, but a survivor is still connected to it.
 * - `mismatch`: the nodes are not from the same cluster, or one runs too old a version.
 * - `moved`: the nodes' state no longer matches the recovery plan.
 * - `refused`: a survivor rejected a recovery step.
 * - `reserved`: it is too late to cancel, because a survivor has promised to join the new cluster.
 * - `unfinished`: the recovered cluster is being bootstrapped, but cannot serve yet.
 */
export type RecoveryErrorCode =
  | "unreachable"
  | "denied"
  | "quorum"
  | "sealedQuorum"
  | "hidden"
  | "mismatch"
  | "moved"
  | "refused"
  | "reserved"
  | "unfinished";

/** A recovery was refused, or did not finish. It is always safe to repeat. */
export class RecoveryError extends QuorateError {
  override readonly name = "RecoveryError";
  override readonly code: RecoveryErrorCode;
  readonly why: readonly string[];

  constructor(code: RecoveryErrorCode, message: string, why: readonly string[], cause?: unknown) {
    super(message, cause === undefined ? {} : { cause });
    this.code = code;
    this.why = why;
  }
}
