import type { SessionOperation } from "../client-messages.ts";
import type { NetworkStack, StackTimer } from "../net/index.ts";
import type { CallOwner } from "./call.ts";
import { afterLong, atDeadline } from "./long-timer.ts";
import type { RequestLimits } from "./options-argument.ts";
import { RequestError } from "./request-error.ts";
import { type BegunCall, SharedCall } from "./shared-call.ts";

/** A session that a node opened. */
export interface OpenedSession {
  readonly sessionId: number;
  /** The session ends if the cluster hears nothing of it for this long, by the cluster's clock. */
  readonly ttlMs: number;
}

export interface SessionWritesOptions {
  /** It has no time limit of its own. It ends when nobody waits for it any more. */
  readonly open: () => BegunCall<OpenedSession>;
  /** Keeps the session alive if there was no write. */
  readonly keep: (sessionId: number) => Promise<unknown>;
  readonly stack: NetworkStack;
}

/** Nodes remember this many answers of a session until the client confirms them. */
const WINDOW = 64;

/** Of a session's time to live: a sign of life comes this often. */
const KEEP_PART = 1 / 3;

/**
 * Numbers writes within a session, so that each takes effect once however often it is sent
 * (Diss. §6.3). The session is opened by the first write, and again when it is over. A write whose
 * session ended while a node may have had it is `unknown`: nobody remembers it any more.
 */
export class SessionWrites {
  readonly #options: SessionWritesOptions;
  #opening: SharedCall<Session> | null = null;
  #opened: Session | null = null;

  constructor(options: SessionWritesOptions) {
    this.#options = options;
  }

  /** The one that is open, if any. */
  get opened(): Session | null {
    return this.#opened;
  }

  /** The session that is open, if any. */
  get sessionId(): number | null {
    return this.#opened?.sessionId ?? null;
  }

  /**
   * Has `send` send the write with its number in the session, at once where there is room in it. If the
   * session has ended, it is sent again in a new one.
   */
  run<Result>(limits: RequestLimits, send: SendWrite<Result>, owner: CallOwner<Result>): void {
    new SessionWrite(this, this.#options.stack, { limits, send, owner }).begin(limits);
  }

  /** Gives up what waits; the session itself ends by its time. */
  close(): void {
    this.#opened?.close("closed", "the client was closed");
    this.#opened = null;
  }

  /** The session of all writes. Where it could not be opened, the next write tries again. */
  current(limits: RequestLimits): Session | Promise<Session> {
    if (this.#opened !== null) return this.#opened;
    if (this.#opening === null || this.#opening.isOver) this.#opening = this.#open();
    return this.#opening.wait(limits);
  }

  #open(): SharedCall<Session> {
    const { open, stack } = this.#options;
    const { call, promise } = open();
    const session = promise.then((opened) => this.#begin(opened));
    return new SharedCall(stack, { call, promise: session });
  }

  #begin({ sessionId, ttlMs }: OpenedSession): Session {
    const { keep, stack } = this.#options;
    const session = new Session(stack, sessionId, ttlMs * KEEP_PART, () => {
      keep(sessionId).catch((error: unknown) => {
        const isOver = error instanceof RequestError && error.code === "sessionExpired";
        if (isOver) this.forget(session);
      });
    });
    this.#opened = session;
    return session;
  }

  /** `session` is over. */
  forget(session: Session): void {
    session.close("sessionExpired", "the session is over");
    if (this.#opened === session) this.#opened = null;
  }
}

/** Sends a write that has this place in its session, and tells `owner` what came of it. */
export type SendWrite<Result> = (
  operation: () => SessionOperation,
  limits: RequestLimits,
  owner: CallOwner<Result>,
) => void;

interface AskedWrite<Result> {
  readonly limits: RequestLimits;
  readonly send: SendWrite<Result>;
  readonly owner: CallOwner<Result>;
}

/** One write, in one session after the other until it is answered. */
class SessionWrite<Result> implements CallOwner<Result> {
  readonly #writes: SessionWrites;
  readonly #stack: NetworkStack;
  readonly #asked: AskedWrite<Result>;
  readonly #deadlineMs: number;
  #session: Session | null = null;
  /** Null: it has none yet. */
  #serial: number | null = null;

  constructor(writes: SessionWrites, stack: NetworkStack, asked: AskedWrite<Result>) {
    this.#writes = writes;
    this.#stack = stack;
    this.#asked = asked;
    this.#deadlineMs = stack.nowMs() + asked.limits.timeoutMs;
  }

  begin(limits: RequestLimits): void {
    const session = this.#writes.opened;
    const serial = session?.takeNow() ?? null;
    if (session === null || serial === null) {
      this.#beginLater().catch((error: unknown) => this.failed(error));
      return;
    }
    this.#session = session;
    this.#serial = serial;
    try {
      this.#send(session, serial, limits);
    } catch (error) {
      this.failed(error);
    }
  }

  done(result: Result): void {
    this.#end();
    this.#asked.owner.done(result);
  }

  failed(error: unknown): void {
    const isOver = error instanceof RequestError && error.code === "sessionExpired";
    // Before its number is given back, or the next write would get a number of a session that is over.
    if (isOver && this.#session !== null) this.#writes.forget(this.#session);
    this.#end();
    const mayRepeat = isOver && error.outcome !== "unknown";
    if (mayRepeat && this.#stack.nowMs() < this.#deadlineMs) this.begin(this.#limitsLeft());
    else this.#asked.owner.failed(error);
  }

  async #beginLater(): Promise<void> {
    const session = await this.#writes.current(this.#limitsLeft());
    this.#session = session;
    this.#serial = await session.begin(this.#limitsLeft());
    this.#send(session, this.#serial, this.#limitsLeft());
  }

  #send(session: Session, serial: number, limits: RequestLimits): void {
    this.#asked.send(() => session.operation(serial), limits, this);
  }

  /** The write's outcome is known, or given up: its answer need not be kept. */
  #end(): void {
    if (this.#serial !== null) this.#session?.end(this.#serial);
    this.#session = null;
    this.#serial = null;
  }

  #limitsLeft(): RequestLimits {
    const timeoutMs = Math.max(1, Math.ceil(this.#deadlineMs - this.#stack.nowMs()));
    return { timeoutMs, signal: this.#asked.limits.signal };
  }
}

interface Waiter {
  readonly resolve: (serial: number) => void;
  readonly reject: (error: RequestError) => void;
}

class Session {
  readonly sessionId: number;
  /** Whether a write of the window has no answer yet, at its serial modulo {@link WINDOW}. */
  readonly #isOutstanding = new Uint8Array(WINDOW);
  readonly #waiters: Set<Waiter> = new Set();
  readonly #stack: NetworkStack;
  #timer: StackTimer | null = null;
  #lastSerial = 0;
  #ackedBelow = 1;

  constructor(stack: NetworkStack, sessionId: number, keepMs: number, keep: () => void) {
    this.#stack = stack;
    this.sessionId = sessionId;
    this.#keepEvery(keepMs, keep);
  }

  #keepEvery(keepMs: number, keep: () => void): void {
    this.#timer = afterLong(this.#stack, keepMs, () => {
      this.#keepEvery(keepMs, keep);
      keep();
    });
    this.#timer.unref();
  }

  /** The number of the next write; null: the window has no room for it. */
  takeNow(): number | null {
    return this.#hasRoom() ? this.#take() : null;
  }

  /** The number of the next write, once the window has room for it. */
  begin({ timeoutMs, signal }: RequestLimits): Promise<number> {
    if (this.#hasRoom()) return Promise.resolve(this.#take());
    const { promise, resolve, reject } = Promise.withResolvers<number>();
    const waiter: Waiter = { resolve, reject };
    const give = (code: "timeout" | "canceled", message: string): void => {
      if (this.#waiters.delete(waiter)) reject(new RequestError(code, "notApplied", { message }));
    };
    const late = `${WINDOW} writes of the session were not answered in ${timeoutMs} ms`;
    const timer = atDeadline(this.#stack, timeoutMs, () => give("timeout", late));
    const onAbort = (): void => give("canceled", "the caller gave it up");
    signal?.addEventListener("abort", onAbort);
    this.#waiters.add(waiter);
    if (signal?.aborted === true) onAbort();
    return promise.finally(() => {
      timer.cancel();
      signal?.removeEventListener("abort", onAbort);
    });
  }

  operation(serial: number): SessionOperation {
    return { sessionId: this.sessionId, serial, ackedBelow: this.#ackedBelow };
  }

  /** The write's outcome is known, or given up: its answer need not be kept. */
  end(serial: number): void {
    this.#isOutstanding[serial % WINDOW] = 0;
    while (
      this.#ackedBelow <= this.#lastSerial &&
      this.#isOutstanding[this.#ackedBelow % WINDOW] === 0
    ) {
      this.#ackedBelow += 1;
    }
    for (const waiter of this.#waiters) {
      if (!this.#hasRoom()) return;
      this.#waiters.delete(waiter);
      waiter.resolve(this.#take());
    }
  }

  /** Writes that wait for room fail with this `code`. They were never sent. */
  close(code: "closed" | "sessionExpired", message: string): void {
    this.#timer?.cancel();
    for (const { reject } of this.#waiters) {
      reject(new RequestError(code, "notApplied", { message }));
    }
    this.#waiters.clear();
  }

  #hasRoom(): boolean {
    return this.#lastSerial + 1 < this.#ackedBelow + WINDOW;
  }

  #take(): number {
    this.#lastSerial += 1;
    this.#isOutstanding[this.#lastSerial % WINDOW] = 1;
    return this.#lastSerial;
  }
}
