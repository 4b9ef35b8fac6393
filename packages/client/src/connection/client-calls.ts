import type { NetworkStack } from "@quorate/wire/net";
import { type SessionOperation, type SessionReply, pacedMs } from "@quorate/wire";
import { Call, type CallContext, type CallOwner, type CallSpec } from "./call.ts";
import { type CallRequest, callRequest, LeaderStalledError } from "./call-request.ts";
import { invalidArgument } from "../arguments/invalid-argument.ts";
import {
  limitsAfter,
  type PassedOptions,
  type RequestLimits,
  effectiveTimeoutMs,
} from "../arguments/options-argument.ts";
import { historyChangedError, RequestError } from "../runtime/request-error.ts";
import { type OpenedSession, Sessions, type WriteSlot } from "./sessions.ts";
import type { StartedCall } from "./shared-call.ts";
import { hasRequestSubscribers, RequestTrace } from "./tracing.ts";
import { rejectionForCaller } from "../runtime/caller-stack.ts";

const OUTSTANDING_MAX = 4096;
const OUTSTANDING_MAX_BYTES: number = 256 * 1024 * 1024;
/**
 * The minimum time between two checks for expired leases. The client checks before a write, because
 * a lease may have expired while the event loop was blocked. This interval is much shorter than any
 * TTL, so a stall long enough to expire a lease always leads to a new check.
 */
const LEASE_EXPIRY_CHECK_INTERVAL_MS = 250;

export interface ClientCallsOptions {
  /** Default request timeout, in ms. */
  readonly timeoutMs: number;
  /**
   * True if the application did not configure a timeout, so that `timeoutMs` is the library's
   * default. That default is extended if the cluster was slowed down with `quorate up --slow`.
   */
  readonly isDefaultTimeout?: boolean;
  /** Whether writes use sessions. */
  readonly usesSessions: boolean;
}

/** A long-lived object that ends when the client closes, such as a watch or a lease. */
export interface ClientResource {
  /** The client was closed. */
  end(error: RequestError): void;
  /** Present if the object needs an open client in order to stop. Called before `end`. */
  stopBeforeClose?(): Promise<unknown> | null;
  /**
   * Ends the object at once if its deadline has passed, without waiting for a timer. Present only
   * if the object can expire.
   */
  checkDeadline?(nowMs: number): void;
  /**
   * Called when the client learns that the cluster was rebuilt, restored or recovered. The
   * cluster's history of writes has then changed, so earlier revisions and leases may be invalid.
   * Present only if that affects the object.
   */
  onHistoryChanged?(error: RequestError): void;
}

/**
 * The interface through which reads, writes, leases and locks make requests. A namespaced client
 * wraps this interface to add a prefix to every key.
 */
export type ClientCalls = Omit<CallRunner, "close" | "stopResourcesBeforeClose" | "historyChanged">;

/**
 * Runs all requests of one client. Limits how many are in flight, assigns writes to sessions, and
 * tracks the highest revision in any reply.
 */
export class CallRunner {
  readonly context: CallContext;
  readonly #baseTimeoutMs: number;
  readonly #isDefaultTimeout: boolean;
  readonly #resources: Set<ClientResource> = new Set();
  #sessions: Sessions | null;
  /**
   * Set if the cluster was rebuilt, restored or recovered while nothing was in flight. The next
   * request or watch fails with this error.
   */
  #unreportedHistoryError: RequestError | null = null;
  #outstandingCount = 0;
  #outstandingBytes = 0;
  #deadlinesCheckedAtMs = -Infinity;
  #closed = false;

  constructor(
    context: CallContext,
    { timeoutMs, isDefaultTimeout = false, usesSessions }: ClientCallsOptions,
  ) {
    this.context = context;
    this.#baseTimeoutMs = timeoutMs;
    this.#isDefaultTimeout = isDefaultTimeout;
    this.#sessions = usesSessions ? this.#createSessions() : null;
  }

  /** Default request timeout, in ms. */
  get timeoutMs(): number {
    return pacedMs(this.#baseTimeoutMs, this.#isDefaultTimeout && this.context.nodes.isSlowMode);
  }

  /** The highest store revision in any reply. No read may return an older one. */
  get highestSeenRevision(): number {
    return this.context.nodes.lineage.highestSeenRevision;
  }

  /** Records the revision of a reply, so that later reads return nothing older. */
  noteRevision(revision: number): void {
    const { lineage } = this.context.nodes;
    if (revision > lineage.highestSeenRevision) lineage.highestSeenRevision = revision;
  }

  /**
   * Handles a cluster that was rebuilt, restored or recovered: fails every session, request and
   * resource that depends on its old history. The application sees the error at least once.
   */
  historyChanged(why: string): void {
    const error = historyChangedError(why);
    const resources = [...this.#resources].filter(
      (resource) => resource.onHistoryChanged !== undefined,
    );
    this.#unreportedHistoryError = resources.length === 0 ? error : null;
    this.#sessions?.abandon(error);
    this.#sessions &&= this.#createSessions();
    this.context.inFlight.historyChanged(why);
    for (const resource of resources) resource.onHistoryChanged?.(error);
  }

  /** Returns and clears a `historyChanged` error that the application has not seen yet, if any. */
  takeUnreportedHistoryError(): RequestError | null {
    const error = this.#unreportedHistoryError;
    this.#unreportedHistoryError = null;
    return error;
  }

  /** The timeout and signal of a request with these options. */
  limitsOf(options: PassedOptions): RequestLimits {
    const limits = options.limits(this.timeoutMs);
    const isTimeoutKnown = !this.#isDefaultTimeout || this.context.nodes.isSlowMode !== undefined;
    if (isTimeoutKnown || options.get("timeoutMs") !== null) return limits;
    return { ...limits, slowModeExtensionMs: () => this.timeoutMs - this.#baseTimeoutMs };
  }

  /**
   * Runs a write. `build` creates the request. Its `session` argument returns the write's session
   * id and serial number, or null if no session is used. `isCommand` marks a command for the user's
   * state machine.
   */
  write<Result>(
    sizeBytes: number,
    limits: RequestLimits,
    build: (session: () => SessionOperation | null) => CallRequest<Result>,
    isCommand = false,
  ): Promise<Result> {
    const trace = hasRequestSubscribers() ? this.#trace(build(() => null)) : null;
    if (this.#unreportedHistoryError !== null) {
      return traceAndReject(this.takeUnreportedHistoryError(), trace);
    }
    if (limits.signal !== null) this.#checkDeadlines();
    const sessions = this.#sessions;
    return this.#admit(sizeBytes, trace, (owner) => {
      if (sessions === null) {
        const request = build(() => null);
        this.#startCall({ request, effect: request.effect, limits, owner, trace });
      } else {
        const send: SendWrite<Result> = (getSessionOperation, remainingLimits, sessionWrite) => {
          const request = build(getSessionOperation ?? (() => null));
          const isDeduplicated =
            getSessionOperation !== null && (!isCommand || sessions.deduplicatesCommands);
          this.#startCall({
            request: isDeduplicated
              ? request
              : withoutDeduplication(
                  build(() => null),
                  sessions,
                ),
            effect: isDeduplicated ? "once" : "write",
            limits: remainingLimits,
            owner: sessionWrite,
            trace,
          });
        };
        const { stack } = this.context.platform;
        new SessionWrite(sessions, stack, { isCommand, limits, send, owner, trace }).begin(limits);
      }
    });
  }

  call<Result>(
    sizeBytes: number,
    limits: RequestLimits,
    request: CallRequest<Result>,
  ): Promise<Result> {
    const trace = hasRequestSubscribers() ? this.#trace(request) : null;
    if (this.#unreportedHistoryError !== null && request.pinnedTo === null) {
      return traceAndReject(this.takeUnreportedHistoryError(), trace);
    }
    return this.#admit(sizeBytes, trace, (owner) =>
      this.#startCall({ request, effect: request.effect, limits, owner, trace }),
    );
  }

  /** Like {@link call}, but exempt from the in-flight limits. For keep-alives. */
  callUnthrottled<Result>(limits: RequestLimits, request: CallRequest<Result>): Promise<Result> {
    return this.#startUnthrottled(limits, request).promise;
  }

  /** Registers `resource` to be ended when the client closes. @throws RequestError `closed`. */
  addResource(resource: ClientResource): void {
    if (this.#closed) throw closedError();
    this.#resources.add(resource);
  }

  removeResource(resource: ClientResource): void {
    this.#resources.delete(resource);
  }

  /** Stops the resources that need an open client in order to stop. Null if there are none. */
  stopResourcesBeforeClose(): Promise<unknown> | null {
    const finishing = [...this.#resources].flatMap(
      (resource) => resource.stopBeforeClose?.() ?? [],
    );
    return finishing.length === 0 ? null : Promise.allSettled(finishing);
  }

  /**
   * Ends every request and resource with a RequestError `closed`. Also closes the sessions if the
   * leader is connected.
   */
  close(): void {
    this.#closed = true;
    this.#unreportedHistoryError = null;
    for (const resource of this.#resources) resource.end(closedError());
    this.#resources.clear();
    this.#sessions?.close();
    this.context.members.stop();
    this.context.inFlight.close("the client was closed");
  }

  /**
   * Expires overdue leases before a write is sent. A lease's own abort signal checks the deadline
   * whenever it is read, but a derived signal (from `AbortSignal.any`) does not, and could let a
   * write through after the lease has expired.
   */
  #checkDeadlines(): void {
    const nowMs = this.context.platform.stack.nowMs();
    if (nowMs - this.#deadlinesCheckedAtMs < LEASE_EXPIRY_CHECK_INTERVAL_MS) return;
    this.#deadlinesCheckedAtMs = nowMs;
    for (const resource of this.#resources) resource.checkDeadline?.(nowMs);
  }

  #createSessions(): Sessions {
    return new Sessions({
      stack: this.context.platform.stack,
      paced: (usualMs) => this.context.nodes.paced(usualMs),
      open: () =>
        // Opening a session has no timeout, because each write that waits for it has its own
        // timeout.
        this.#startUnthrottled(
          { timeoutMs: Infinity, signal: null },
          {
            ...callRequest("OpenSession", {
              operationName: "session setup",
              fields: () => ({}),
              extractResult: sessionOf,
            }),
            attemptTimeoutBaseMs: this.timeoutMs,
            isOptional: true,
          },
        ),
      keepAlive: (sessionId) =>
        this.#startUnthrottled(
          { timeoutMs: this.context.nodes.paced(this.#baseTimeoutMs), signal: null },
          callRequest("KeepSession", {
            operationName: "session keep-alive",
            fields: () => ({ sessionId }),
            extractResult: sessionOf,
          }),
        ).promise,
      end: (sessionId) => this.#endSession(sessionId),
    });
  }

  /** Closes the session if the leader is connected. Otherwise the session expires by itself. */
  #endSession(sessionId: number): void {
    const { nodes } = this.context;
    if (nodes.leaderEndpoint === null) return;
    const link = nodes.link(nodes.leaderEndpoint);
    if (!link.isConnected) return;
    link.request((requestId) => ({ type: "CloseSession", requestId, sessionId }), {
      onReply: () => undefined,
      onFailure: () => undefined,
    });
  }

  /**
   * Starts a request by calling `begin`, or rejects it if the client is closed or has too many
   * requests or bytes in flight. A request counts against those limits until it settles, even while
   * it is queued. `begin` must report the request's result or error to `owner`.
   */
  #admit<Result>(
    sizeBytes: number,
    trace: RequestTrace | null,
    begin: (owner: CallOwner<Result>) => void,
  ): Promise<Result> {
    const refusal = this.#checkAdmission(sizeBytes);
    if (refusal !== null) return traceAndReject(refusal, trace);
    this.#outstandingCount += 1;
    this.#outstandingBytes += sizeBytes;
    return new Promise((resolve) => {
      const releaseCapacity = (): void => {
        this.#outstandingCount -= 1;
        this.#outstandingBytes -= sizeBytes;
      };
      const owner = {
        done: (result: Result): void => {
          releaseCapacity();
          trace?.replied(result);
          resolve(result);
        },
        failed: (error: unknown): void => {
          releaseCapacity();
          if (error instanceof RequestError && error.code === "historyChanged") {
            this.#unreportedHistoryError = null;
          }
          trace?.failed(error);
          resolve(rejectionForCaller(error));
        },
      };
      try {
        begin(owner);
      } catch (error) {
        owner.failed(error);
      }
    });
  }

  #startUnthrottled<Result>(
    limits: RequestLimits,
    request: CallRequest<Result>,
  ): StartedCall<Result> {
    const { promise, resolve, reject } = Promise.withResolvers<Result>();
    const trace = hasRequestSubscribers() ? this.#trace(request) : null;
    const owner = {
      done: (result: Result): void => {
        trace?.replied(result);
        resolve(result);
      },
      failed: (error: unknown): void => {
        trace?.failed(error);
        reject(error);
      },
    };
    try {
      const call = this.#startCall({ request, effect: request.effect, limits, owner, trace });
      return { call, promise };
    } catch (error) {
      trace?.failed(error);
      throw error;
    }
  }

  #trace(request: CallRequest<unknown>): RequestTrace {
    return new RequestTrace(request, this.context.platform.stack);
  }

  /** @throws RequestError `closed`, or `invalid` if the client has no endpoints. */
  #startCall<Result>(spec: CallSpec<Result>): Call<Result> {
    if (this.#closed) throw closedError();
    if (spec.request.pinnedTo === null && this.context.nodes.isEmpty) {
      throw invalidArgument("endpoints", [], "at least one host:port");
    }
    // Track the cluster's members only once a request may go to any node. A client that addresses
    // every request to a specific node (`pinnedTo`) must not connect to other nodes.
    if (spec.request.pinnedTo === null) this.context.members.start();
    const call = new Call(this.context, spec);
    call.start();
    return call;
  }

  #checkAdmission(sizeBytes: number): RequestError | null {
    if (this.#closed) return closedError();
    const isFull =
      this.#outstandingCount >= OUTSTANDING_MAX ||
      this.#outstandingBytes + sizeBytes > OUTSTANDING_MAX_BYTES;
    if (!isFull) return null;
    const message = `too many requests or bytes in flight (${this.#outstandingCount} requests): wait for some to finish`;
    return new RequestError("tooManyOutstanding", "notApplied", { message });
  }
}

/** Turns a synchronous throw, from argument validation or an option's getter, into a rejection. */
export function rejectOnThrow<Result>(run: () => Promise<Result>): Promise<Result> {
  try {
    return run();
  } catch (error) {
    return Promise.reject(error);
  }
}

function traceAndReject(error: RequestError | null, trace: RequestTrace | null): Promise<never> {
  trace?.failed(error);
  return rejectionForCaller(error);
}

function closedError(): RequestError {
  return new RequestError("closed", "notApplied", { message: "the client was closed" });
}

function sessionOf({ sessionId, ttlMs, coversCommands }: SessionReply): OpenedSession {
  return { sessionId, ttlMs, deduplicatesCommands: coversCommands === true };
}

/**
 * Wraps a command for the user's state machine that is sent without a session, because the
 * cluster's version is too old to deduplicate such commands. The wrapper checks the reply's
 * `coversCommands` flag, which says that the cluster can now deduplicate them. If the flag is set,
 * later commands use sessions.
 */
function withoutDeduplication<Result>(
  request: CallRequest<Result>,
  sessions: Sessions,
): CallRequest<Result> {
  return {
    ...request,
    extractResult: (reply) => {
      sessions.deduplicatesCommands ||=
        reply.type === "ApplyReply" && reply.coversCommands === true;
      return request.extractResult(reply);
    },
  };
}

/** Sends a write with its session id and serial number, if any, and reports the outcome to `owner`. */
type SendWrite<Result> = (
  getSessionOperation: (() => SessionOperation) | null,
  limits: RequestLimits,
  owner: CallOwner<Result>,
) => void;

interface WriteSpec<Result> {
  readonly isCommand: boolean;
  readonly limits: RequestLimits;
  readonly send: SendWrite<Result>;
  readonly owner: CallOwner<Result>;
  readonly trace: RequestTrace | null;
}

/**
 * A write with a serial number in a session, so that it takes effect once however often it is sent
 * (Raft dissertation §6.3). If the session expires, the write is retried in another session. But if
 * a node may already have received the write, it fails with the outcome `unknown`, because the
 * cluster could not recognize the retry as a duplicate.
 */
class SessionWrite<Result> implements CallOwner<Result> {
  readonly #sessions: Sessions;
  readonly #stack: NetworkStack;
  readonly #spec: WriteSpec<Result>;
  readonly #beganMs: number;
  /** The session and serial number of this write. Null until they are assigned. */
  #slot: WriteSlot | null = null;

  constructor(sessions: Sessions, stack: NetworkStack, spec: WriteSpec<Result>) {
    this.#sessions = sessions;
    this.#stack = stack;
    this.#spec = spec;
    this.#beganMs = stack.nowMs();
  }

  /**
   * Sends the write at once if a session has room for another in-flight write (a free slot).
   * Otherwise waits for a slot.
   */
  begin(limits: RequestLimits): void {
    const slot = this.#sessions.tryTakeSlot(this.#spec.isCommand);
    if (slot === null) {
      this.#waitForSlotAndSend().catch((error: unknown) => this.failed(error));
      return;
    }
    try {
      this.#send(slot, limits);
    } catch (error) {
      this.failed(error);
    }
  }

  done(result: Result): void {
    this.#releaseSlot();
    this.#spec.owner.done(result);
  }

  failed(error: unknown): void {
    const isExpired = error instanceof RequestError && error.code === "sessionExpired";
    // Drop the session before releasing the slot, or the next write would get a slot in the expired
    // session.
    if (isExpired && this.#slot !== null) this.#sessions.forget(this.#slot.session);
    this.#releaseSlot();
    const mayRepeat = isExpired && error.outcome !== "unknown";
    if (
      !mayRepeat ||
      this.#stack.nowMs() >= this.#beganMs + effectiveTimeoutMs(this.#spec.limits)
    ) {
      this.#spec.owner.failed(error);
      return;
    }
    // Trace the retry only if a node rejected the write. A write that was still waiting for a slot
    // has made no attempt.
    const refusedAttempt = error.attempts.find((attempt) => attempt.error === error.cause);
    if (refusedAttempt !== undefined) this.#spec.trace?.retry(refusedAttempt.endpoint, error.code);
    this.begin(this.#limitsLeft());
  }

  async #waitForSlotAndSend(): Promise<void> {
    try {
      const slot = await this.#sessions.waitForSlot(this.#spec.isCommand, () => this.#limitsLeft());
      this.#send(slot, this.#limitsLeft());
    } catch (error) {
      if (!(error instanceof LeaderStalledError)) throw error;
      this.#spec.send(null, this.#limitsLeft(), this);
    }
  }

  #send(slot: WriteSlot, limits: RequestLimits): void {
    this.#slot = slot;
    this.#spec.send(() => slot.session.operation(slot.serial), limits, this);
  }

  #releaseSlot(): void {
    if (this.#slot !== null) this.#sessions.release(this.#slot);
    this.#slot = null;
  }

  #limitsLeft(): RequestLimits {
    return limitsAfter(this.#spec.limits, this.#stack.nowMs() - this.#beganMs);
  }
}
