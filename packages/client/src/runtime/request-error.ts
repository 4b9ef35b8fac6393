import {
  type ErrorReason,
  type ErrorReply,
  type NodeId,
  type Outcome,
  QuorateError,
  readReplyFailure,
  type RequestErrorCode,
} from "@quorate/wire";
import type { ConnectionError } from "@quorate/wire/net";
import { visibleLines } from "@quorate/wire/text";
import { enableInstanceofAcrossLibraryCopies } from "./shared-class.ts";

/** A node rejected a request with an error reply. */
export class AnswerError extends QuorateError {
  static {
    enableInstanceofAcrossLibraryCopies(this, "AnswerError");
  }

  override readonly name = "AnswerError";
  override readonly code: RequestErrorCode;
  /** What this node knows about whether the request took effect. */
  readonly outcome: Outcome;
  readonly leaderId: NodeId | null;
  /** The leader's `host:port`, if the node knows it. */
  readonly leaderAddress: string | null;
  /** For `compacted`: the oldest readable revision, if known. */
  readonly compactRevision?: number | null;
  /** Present if `code` has several causes, and the node has named one. */
  declare readonly reason?: ErrorReason;
  /** For `permissionDenied`: the user who lacks the permission, if the node has named one. */
  declare readonly user?: string;

  constructor(reply: ErrorReply) {
    super(visibleLines(reply.message));
    this.code = reply.code;
    this.outcome = reply.outcome;
    this.leaderId = reply.leaderId;
    this.leaderAddress = reply.leaderAddress;
    this.compactRevision = reply.compactRevision ?? null;
    if (typeof reply.reason === "string") this.reason = reply.reason;
    if (reply.user !== undefined) this.user = reply.user;
  }
}

/** The latest failure of a request at one endpoint. */
export interface Attempt {
  /** `host:port`. */
  readonly endpoint: string;
  /** The id of the node at the endpoint; null if it is not known. */
  readonly nodeId: NodeId | null;
  readonly error: ConnectionError | AnswerError;
}

/**
 * The error codes of nodes, plus those that the client itself reports:
 * - `unreachable`: the client could not connect to any endpoint.
 * - `timeout`: the client was connected, but got no reply in time.
 * - `connectionLost`: the connection broke after a write was sent. Never reported for a read.
 * - `canceled`: the caller's signal was aborted.
 * - `closed`: the client was closed.
 * - `tooManyOutstanding`: the client has reached its limit on requests or bytes in flight.
 * - `historyChanged`: the cluster was rebuilt or restored from a backup. Earlier revisions, leases
 * and locks are invalid. The client continues with the cluster's new data.
 * - `mixedClusters`: the endpoints lead to different clusters, so the client uses none of them.
 * - `invalidValue`: a stored value is not JSON, or its validator rejected it.
 * - `untrustedNode`: the client does not trust the nodes' TLS certificates, or the nodes have no
 * certificates.
 */
export type ClientErrorCode =
  | RequestErrorCode
  | "unreachable"
  | "timeout"
  | "connectionLost"
  | "canceled"
  | "closed"
  | "tooManyOutstanding"
  | "historyChanged"
  | "mixedClusters"
  | "invalidValue"
  | "untrustedNode";

/** A request failed, after all retries that were safe. */
export class RequestError extends QuorateError {
  static {
    enableInstanceofAcrossLibraryCopies(this, "RequestError");
  }

  override readonly name = "RequestError";
  override readonly code: ClientErrorCode;
  /**
   * `notApplied` if the request had no effect and never will, or `unknown` if it may have taken
   * effect or may do so later. A read is never `unknown`.
   */
  readonly outcome: Outcome;
  /**
   * The latest failure at each endpoint that was tried, in the order in which the endpoints first
   * failed.
   */
  readonly attempts: readonly Attempt[];
  /** For `compacted`: the oldest revision that can be read or watched from, if known. */
  readonly compactRevision: number | null;
  /** Present if `code` has several causes, and a node has named one. */
  declare readonly reason?: ErrorReason;

  constructor(
    code: ClientErrorCode,
    outcome: Outcome,
    details: {
      message: string;
      attempts?: readonly Attempt[];
      cause?: unknown;
      reason?: ErrorReason;
    },
  ) {
    super(
      visibleLines(details.message),
      details.cause === undefined ? undefined : { cause: details.cause },
    );
    this.compactRevision =
      details.cause instanceof AnswerError ? (details.cause.compactRevision ?? null) : null;
    this.code = code;
    this.outcome = outcome;
    this.attempts = details.attempts ?? [];
    const errorWithSameCode = [
      details.cause,
      ...this.attempts.map(({ error }) => error).toReversed(),
    ]
      .filter((error) => error instanceof AnswerError || error instanceof RequestError)
      .find((error) => error.code === code);
    const reason = details.reason ?? errorWithSameCode?.reason;
    if (reason !== undefined) this.reason = reason;
  }
}

/** The error that a state machine's reply reports. Null for a result or a refusal. */
export function callFailureError(reply: Uint8Array | null): RequestError | null {
  const failure = reply === null ? null : readReplyFailure(reply);
  if (failure === null) return null;
  const { cause, message } = failure;
  return new RequestError("invalid", "notApplied", { message, reason: cause });
}

export function historyChangedError(why: string, outcome: Outcome = "notApplied"): RequestError {
  const message = `the cluster was rebuilt or restored: ${why}. Read its state again`;
  return new RequestError("historyChanged", outcome, { message });
}

/** Formats an attempt as one line: `n1 (127.0.0.1:7001): connection refused`. */
export function describeAttempt({ endpoint, nodeId, error }: Attempt): string {
  const nodeLabel = nodeId === null ? endpoint : `${nodeId} (${endpoint})`;
  const prefix = `${endpoint}: `;
  const errorText = error.message.startsWith(prefix)
    ? error.message.slice(prefix.length)
    : error.message;
  return `${nodeLabel}: ${errorText}`;
}
