import type { ErrorReply } from "@quorate/wire";
import { CLIENT_REQUESTS, pacedMs } from "@quorate/wire";
import { Code, EtcdError } from "@quorate/wire/etcd";
import type { Caller } from "../../../service/request-context.ts";
import type { UnaryRequest } from "../../../service/request-router.ts";
import { traitsOf } from "../../../service/request-traits.ts";
import { MEMBER_STUCK_ERROR, refusalKind, RefusedError, timedOutError } from "../errors.ts";
import type { NodeParts } from "../node-parts.ts";
import type { Call } from "../rpc.ts";

/**
 * The parts of an etcd client's call that decide how long its request is retried: the deadline, and
 * whether the client is still waiting.
 */
export interface CallDeadline extends Pick<
  Call,
  "deadlineMs" | "isEnded" | "halfClosedRequestAtMs" | "onEnd"
> {
  /**
   * If true, a write that may have been applied is retried even after the call has ended, to learn
   * its outcome.
   */
  readonly needsOutcome?: boolean;
}

/** For a request that must be completed even if its client has gone. */
export const NO_DEADLINE_OR_CANCEL: CallDeadline = {
  deadlineMs: null,
  isEnded: false,
  halfClosedRequestAtMs: null,
  onEnd: () => () => undefined,
};

/** How long a request without a deadline is retried. etcd gives up after 7 s. */
const RETRY_MAX_MS = 10_000;
const PAUSE_MIN_MS = 5;
const PAUSE_MAX_MS = 50;

/** Decides, after each failed attempt at one request, whether to try again and what to report if not. */
export class RetryPolicy {
  readonly #node: NodeParts;
  readonly #request: UnaryRequest;
  readonly #caller: Caller;
  readonly #call: CallDeadline;
  readonly #deadlineMs: number;
  #pauseMs: number = PAUSE_MIN_MS;
  /** Whether the write is in doubt: an attempt may have taken effect, or still may. */
  #mayHaveApplied = false;

  constructor(node: NodeParts, request: UnaryRequest, caller: Caller, call: CallDeadline) {
    this.#node = node;
    this.#request = request;
    this.#caller = caller;
    this.#call = call;
    this.#deadlineMs =
      call.deadlineMs ?? node.clock.nowMs() + pacedMs(RETRY_MAX_MS, node.isSlowMode);
  }

  /**
   * Resolves when it is time to send the request again.
   * @throws EtcdError if the request must not be retried.
   */
  async awaitRetry(reply: ErrorReply): Promise<void> {
    const { clock } = this.#node;
    const isWrite = CLIENT_REQUESTS[this.#request.type].effect === "write";
    // An `unknown` outcome normally puts the write in doubt. `unauthenticated` is an exception:
    // this attempt was not applied, and the store says `unknown` only because an earlier attempt
    // may have been. `#mayHaveApplied` already covers the earlier attempts.
    if (isWrite && reply.outcome === "unknown" && reply.code !== "unauthenticated") {
      this.#mayHaveApplied = true;
    }
    const isOutOfTime = clock.nowMs() + this.#pauseMs >= this.#deadlineMs;
    if (isOutOfTime || !this.#allowsRetry(reply)) throw this.#toEtcdError(reply);
    await new Promise<void>((resolve) => void clock.after(this.#pauseMs, resolve));
    this.#pauseMs = Math.min(2 * this.#pauseMs, PAUSE_MAX_MS);
    const { isEnded, halfClosedRequestAtMs, needsOutcome = false } = this.#call;
    // The client may have given up if its call has ended, or if it has half-closed its HTTP/1.1
    // connection. Do not retry then: the client may have made newer writes elsewhere, which this
    // write would overwrite.
    const clientMayBeGone = isEnded || (isWrite && halfClosedRequestAtMs !== null);
    if (clientMayBeGone && !(needsOutcome && this.#mayHaveApplied)) throw this.#toEtcdError(reply);
  }

  #allowsRetry({ code, reason }: ErrorReply): boolean {
    const request = this.#request;
    if (request.type === "Status" || this.#node.service.isStopping) return false;
    if (this.#needsStuckStore()) return false;
    // The session deduplicates retries. Once it has expired, retrying an in-doubt write in a new
    // session could apply the write twice.
    if (code === "sessionExpired") return !this.#mayHaveApplied;
    if (this.#mayHaveApplied && !("session" in request)) return false;
    // The store may be full precisely because an earlier attempt of this write was applied. So
    // retry an in-doubt write, to learn its outcome.
    if (code === "storageFull") return this.#mayHaveApplied;
    // Retry transient errors, except `tooManyLeases`. Its error code counts as transient, but the
    // store stays at its lease limit even when the load drops.
    return refusalKind(code) === "transient" && reason !== "tooManyLeases";
  }

  /**
   * A request that is served from this member's own store will not succeed soon if the member has
   * stopped applying entries. A request that is forwarded to the leader is still worth retrying.
   */
  #needsStuckStore(): boolean {
    const { isReadOnly, isServedFromLeaderStore } = traitsOf(this.#request.type);
    return isReadOnly && !isServedFromLeaderStore && this.#node.service.progress.isStuck;
  }

  /**
   * Converts the last reply to the error that the client gets. An in-doubt write is reported as a
   * timeout, because clients take any other error to mean that nothing was written.
   *
   * The exception is an error that the session has stored as this write's final result
   * (`refusalKind` returns "recorded"). Such an error proves that no attempt was applied.
   */
  #toEtcdError(reply: ErrorReply): EtcdError {
    if (this.#needsStuckStore() && refusalKind(reply.code) === "transient") {
      return MEMBER_STUCK_ERROR;
    }
    // This transfer began, and stopped writes until it failed. After `Unavailable`, etcd's client
    // would repeat it until its deadline.
    if (reply.code === "transferFailed" && reply.outcome === "unknown") {
      return new EtcdError(Code.failedPrecondition, `quorate: ${reply.message}`);
    }
    const isDefinitelyRejected =
      refusalKind(reply.code) === "recorded" && reply.outcome === "notApplied";
    return this.#mayHaveApplied && !isDefinitelyRejected
      ? timedOutError()
      : new RefusedError(reply, this.#caller);
  }
}
