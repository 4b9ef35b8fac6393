import type { SessionOperation, SessionReply } from "../protocol/client-messages.ts";
import { type AskedCall, Call, type CallContext, type CallOwner } from "./call.ts";
import { type CallRequest, callRequest } from "./call-request.ts";
import { invalidArgument } from "./invalid-argument.ts";
import type { PassedOptions, RequestLimits } from "./options-argument.ts";
import { historyChangedError, RequestError } from "./request-error.ts";
import { type SendWrite, SessionWrite } from "./session-writes.ts";
import { type OpenedSession, Sessions } from "./sessions.ts";
import type { BegunCall } from "./shared-call.ts";

const OUTSTANDING_MAX = 4096;
const OUTSTANDING_MAX_BYTES: number = 256 * 1024 * 1024;

export interface ClientCallsOptions {
  /** Of a request that has no time limit of its own, in ms. */
  readonly timeoutMs: number;
  /** Whether writes are made in a session. */
  readonly sessions: boolean;
}

/** What lives as long as the client at most: a watch, a lease. */
export interface ClientPart {
  /** The client was closed. */
  end(error: RequestError): void;
  /** Present if it cannot outlive the cluster's history. */
  historyChanged?(error: RequestError): void;
}

/**
 * Every request of one client from its first attempt to its answer. It limits how many are under way,
 * makes writes in the client's sessions, and knows the newest revision that an answer told.
 */
export class ClientCalls {
  readonly context: CallContext;
  /** Of a request that has no time limit of its own, in ms. */
  readonly timeoutMs: number;
  readonly #parts: Set<ClientPart> = new Set();
  #sessions: Sessions | null;
  /** The history changed while nothing was in flight: the next request or watch reports it. */
  #unreported: RequestError | null = null;
  #outstanding = 0;
  #outstandingBytes = 0;
  #closed = false;

  constructor(context: CallContext, { timeoutMs, sessions }: ClientCallsOptions) {
    this.context = context;
    this.timeoutMs = timeoutMs;
    this.#sessions = sessions ? this.#createSessions() : null;
  }

  /** Highest revision of the store that an answer told: no read may go back behind it. */
  get revision(): number {
    return this.context.nodes.history.revision;
  }

  saw(revision: number): void {
    const { history } = this.context.nodes;
    if (revision > history.revision) history.revision = revision;
  }

  /** Ends all that depends on the former history. The program is told at least once. */
  historyChanged(why: string): void {
    const error = historyChangedError(why);
    const parts = [...this.#parts].filter((part) => part.historyChanged !== undefined);
    this.#unreported = parts.length === 0 ? error : null;
    this.#sessions?.abandon(error);
    this.#sessions &&= this.#createSessions();
    this.context.underWay.historyChanged(why);
    for (const part of parts) part.historyChanged?.(error);
  }

  /** The error of a change of history that the program has not been told of; null: there is none. */
  takeUnreported(): RequestError | null {
    const error = this.#unreported;
    this.#unreported = null;
    return error;
  }

  /** What limits a request with these options. */
  limitsOf(options: PassedOptions): RequestLimits {
    return options.limits(this.timeoutMs);
  }

  /** `build` gets the position of the write in its session. Null: there is no session. */
  write<Result>(
    sizeBytes: number,
    limits: RequestLimits,
    build: (session: () => SessionOperation | null) => CallRequest<Result>,
  ): Promise<Result> {
    if (this.#unreported !== null) return Promise.reject(this.takeUnreported());
    const sessions = this.#sessions;
    return this.#admit(sizeBytes, (owner) => {
      if (sessions === null) {
        const request = build(() => null);
        this.#begin({ request, effect: request.effect, limits, owner });
      } else {
        const send: SendWrite<Result> = (operation, left, writer) => {
          this.#begin({ request: build(operation), effect: "once", limits: left, owner: writer });
        };
        const { stack } = this.context.platform;
        new SessionWrite(sessions, stack, { limits, send, owner }).begin(limits);
      }
    });
  }

  call<Result>(
    sizeBytes: number,
    limits: RequestLimits,
    request: CallRequest<Result>,
  ): Promise<Result> {
    if (this.#unreported !== null && request.pinnedTo === null) {
      return Promise.reject(this.takeUnreported());
    }
    return this.#admit(sizeBytes, (owner) =>
      this.#begin({ request, effect: request.effect, limits, owner }),
    );
  }

  /** As {@link call}, however many are under way: for what keeps something alive. */
  callAnyway<Result>(limits: RequestLimits, request: CallRequest<Result>): Promise<Result> {
    return this.#start(limits, request).promise;
  }

  /** `part` ends with the client, unless it is removed before. @throws RequestError `closed`. */
  add(part: ClientPart): void {
    if (this.#closed) throw closedError();
    this.#parts.add(part);
  }

  remove(part: ClientPart): void {
    this.#parts.delete(part);
  }

  /**
   * Ends every request and part with a RequestError `closed`, and the sessions where a leader is
   * connected.
   */
  close(): void {
    this.#closed = true;
    this.#unreported = null;
    for (const part of this.#parts) part.end(closedError());
    this.#parts.clear();
    this.#sessions?.close();
    this.context.members.stop();
    this.context.underWay.close("the client was closed");
  }

  #createSessions(): Sessions {
    return new Sessions({
      stack: this.context.platform.stack,
      open: () =>
        // Writes wait for this, each up to its own time limit. So it has none itself.
        this.#start(
          { timeoutMs: Infinity, signal: null },
          {
            ...callRequest("OpenSession", {
              verb: "opening of a session",
              say: () => ({}),
              read: sessionOf,
            }),
            attemptOfMs: this.timeoutMs,
          },
        ),
      keep: (sessionId) =>
        this.#start(
          { timeoutMs: this.timeoutMs, signal: null },
          callRequest("KeepSession", {
            verb: "keeping of the session",
            say: () => ({ sessionId }),
            read: sessionOf,
          }),
        ).promise,
      end: (sessionId) => this.#endSession(sessionId),
    });
  }

  /** Tells a connected leader to forget the session. Without one, the session expires by itself. */
  #endSession(sessionId: number): void {
    const { nodes } = this.context;
    if (nodes.leader === null) return;
    const link = nodes.link(nodes.leader);
    if (!link.isConnected) return;
    link.request((requestId) => ({ type: "CloseSession", requestId, sessionId }), {
      onReply: () => undefined,
      onFailure: () => undefined,
    });
  }

  /** Counts requests that are under way, whatever they wait for. */
  #admit<Result>(sizeBytes: number, begin: (owner: CallOwner<Result>) => void): Promise<Result> {
    const refusal = this.#refusal(sizeBytes);
    if (refusal !== null) return Promise.reject(refusal);
    this.#outstanding += 1;
    this.#outstandingBytes += sizeBytes;
    return new Promise((resolve, reject) => {
      const end = (): void => {
        this.#outstanding -= 1;
        this.#outstandingBytes -= sizeBytes;
      };
      const owner = {
        done: (result: Result): void => {
          end();
          resolve(result);
        },
        failed: (error: unknown): void => {
          end();
          if (error instanceof RequestError && error.code === "historyChanged") {
            this.#unreported = null;
          }
          reject(error);
        },
      };
      try {
        begin(owner);
      } catch (error) {
        owner.failed(error);
      }
    });
  }

  #start<Result>(limits: RequestLimits, request: CallRequest<Result>): BegunCall<Result> {
    const { promise, resolve, reject } = Promise.withResolvers<Result>();
    const owner = { done: resolve, failed: reject };
    const call = this.#begin({ request, effect: request.effect, limits, owner });
    return { call, promise };
  }

  /** @throws RequestError `closed`, or `invalid` where there is no node to ask. */
  #begin<Result>(asked: AskedCall<Result>): Call<Result> {
    if (this.#closed) throw closedError();
    if (asked.request.pinnedTo === null && this.context.nodes.isEmpty) {
      throw invalidArgument("endpoints", [], "at least one host:port");
    }
    // A client that only asks nodes by name connects to no others.
    if (asked.request.pinnedTo === null) this.context.members.start();
    const call = new Call(this.context, asked);
    call.start();
    return call;
  }

  #refusal(sizeBytes: number): RequestError | null {
    if (this.#closed) return closedError();
    const isFull =
      this.#outstanding >= OUTSTANDING_MAX ||
      this.#outstandingBytes + sizeBytes > OUTSTANDING_MAX_BYTES;
    if (!isFull) return null;
    const message = `${this.#outstanding} requests are under way: wait for some of them`;
    return new RequestError("tooManyOutstanding", "notApplied", { message });
  }
}

/** A refused argument rejects like every other failure. So does an error in an option's getter. */
export function orRejected<Result>(run: () => Promise<Result>): Promise<Result> {
  try {
    return run();
  } catch (error) {
    return Promise.reject(error);
  }
}

function closedError(): RequestError {
  return new RequestError("closed", "notApplied", { message: "the client was closed" });
}

function sessionOf({ sessionId, ttlMs }: SessionReply): OpenedSession {
  return { sessionId, ttlMs };
}
