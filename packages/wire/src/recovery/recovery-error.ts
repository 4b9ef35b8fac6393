import { QuorateError } from "../protocol/errors.ts";

/**
 * - `unreachable`: no node with data replies, or a surviving member has stopped replying.
 * - `denied`: a node does not accept the caller.
 * - `quorum`: the cluster has a leader, or enough voters to elect one.
 * - `sealedQuorum`: it has a quorum if the voters taken out by an unfinished recovery return.
 * - `hidden`: a member that the caller cannot reach is connected to a survivor.
 * - `mismatch`: the nodes do not belong together, or one runs too old a version.
 * - `moved`: the nodes' state no longer matches the recovery plan.
 * - `refused`: a survivor rejected a recovery step.
 * - `reserved`: it is too late to cancel.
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
