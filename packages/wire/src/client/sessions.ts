import type { SessionOperation } from "../protocol/client-messages.ts";
import type { NetworkStack, StackTimer } from "../net/index.ts";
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

export interface SessionsOptions {
  /** It has no time limit of its own. It ends when nobody waits for it any more. */
  readonly open: () => BegunCall<OpenedSession>;
  /** Keeps the session alive if there was no write. */
  readonly keep: (sessionId: number) => Promise<unknown>;
  /** Tells the cluster that the session is not needed any more. */
  readonly end: (sessionId: number) => void;
  readonly stack: NetworkStack;
}

/** What makes a write take effect once (Diss. §6.3). */
export interface Place {
  readonly session: Session;
  readonly serial: number;
}

interface Waiter {
  readonly limits: () => RequestLimits;
  readonly resolve: (place: Place) => void;
  readonly reject: (error: RequestError) => void;
}

/** Nodes remember this many answers of a session until the client confirms them. */
const WINDOW = 64;

/** A node stops reading a connection at 512 unanswered requests. Their 384 writes leave room for reads. */
const SESSIONS_MAX = 6;

/** No write depends on a further session: where its opening fails, the next write that waits tries again. */
const FURTHER_OPENING_MAX_MS = 5000;

/** Of a session's time to live: a sign of life comes this often. */
const KEEP_PART = 1 / 3;

/**
 * The sessions of one client. The first write opens one. Further ones are opened while writes wait for a
 * place, and ended when they have gone unused. Writes get their places in the order in which they asked.
 */
export class Sessions {
  readonly #options: SessionsOptions;
  /** The oldest first. While writes wait, none has room. */
  #open: Session[] = [];
  #opening: SharedCall<void> | null = null;
  readonly #waiters: Set<Waiter> = new Set();
  #isClosed = false;

  constructor(options: SessionsOptions) {
    this.#options = options;
  }

  /** Null: no session is open, or none has room. */
  takeNow(): Place | null {
    for (const session of this.#open) if (session.hasRoom) return session.take();
    return null;
  }

  /**
   * A place, once there is one. `limits` tells what is left of the write's limits.
   *
   * @throws RequestError why no session opened, `sessionExpired` if all ended meanwhile, or that of a limit.
   */
  async take(limits: () => RequestLimits): Promise<Place> {
    if (this.#open.length === 0) await this.#sharedOpening().wait(limits());
    if (this.#open.length === 0) throw neverSent("sessionExpired", "the session is over");
    return await (this.takeNow() ?? this.#wait(limits));
  }

  /** The write's outcome is known, or given up: its answer need not be kept. */
  release({ session, serial }: Place): void {
    session.end(serial);
    if (this.#waiters.size > 0) this.#serveWaiters();
  }

  /** `session` is over. */
  forget(session: Session): void {
    session.stopKeeping();
    if (!this.#open.includes(session)) return;
    this.#open = this.#open.filter((other) => other !== session);
    if (this.#open.length === 0) this.#failWaiters("sessionExpired", "the session is over");
  }

  /** Gives up what waits, and ends the sessions. */
  close(): void {
    this.#isClosed = true;
    this.#failWaiters("closed", "the client was closed");
    for (const session of this.#open) this.#end(session);
  }

  /** Drops the sessions without telling the cluster, which no longer has the history that opened them. */
  abandon({ message }: RequestError): void {
    this.#isClosed = true;
    this.#failWaiters("historyChanged", message);
    for (const session of this.#open) this.forget(session);
  }

  #wait(limits: () => RequestLimits): Promise<Place> {
    const { timeoutMs, signal } = limits();
    const { promise, resolve, reject } = Promise.withResolvers<Place>();
    const waiter: Waiter = { limits, resolve, reject };
    const give = (code: "timeout" | "canceled", message: string): void => {
      if (this.#waiters.delete(waiter)) reject(neverSent(code, message));
    };
    const timer = atDeadline(this.#options.stack, timeoutMs, () =>
      give("timeout", `the writes before it were not answered in ${timeoutMs} ms`),
    );
    const onAbort = (): void => give("canceled", "the caller gave it up");
    signal?.addEventListener("abort", onAbort);
    this.#waiters.add(waiter);
    if (signal?.aborted === true) onAbort();
    this.#openFurther();
    return promise.finally(() => {
      timer.cancel();
      signal?.removeEventListener("abort", onAbort);
    });
  }

  #serveWaiters(): void {
    for (const waiter of this.#waiters) {
      const place = this.takeNow();
      if (place === null) return;
      this.#waiters.delete(waiter);
      waiter.resolve(place);
    }
  }

  #failWaiters(code: RequestError["code"], message: string): void {
    for (const { reject } of this.#waiters) reject(neverSent(code, message));
    this.#waiters.clear();
  }

  #openFurther(): void {
    if (this.#open.length >= SESSIONS_MAX || this.#opening?.isOver === false) return;
    const [first] = this.#waiters;
    if (first === undefined) return;
    // Within the limits of the write that wants it: it must not keep a process from ending.
    const { timeoutMs, signal } = first.limits();
    this.#sharedOpening()
      .wait({ timeoutMs: Math.min(timeoutMs, FURTHER_OPENING_MAX_MS), signal })
      .then(
        () => this.#openFurther(),
        () => undefined,
      );
  }

  #sharedOpening(): SharedCall<void> {
    if (this.#opening === null || this.#opening.isOver) {
      const { open, stack } = this.#options;
      const { call, promise } = open();
      const added = promise.then((opened) => this.#add(opened));
      this.#opening = new SharedCall(stack, { call, promise: added });
    }
    return this.#opening;
  }

  #add({ sessionId, ttlMs }: OpenedSession): void {
    // Its answer was read just before the close. To keep it alive would throw, out of a timer.
    if (this.#isClosed) return;
    const session = new Session(sessionId);
    session.keepEvery(this.#options.stack, ttlMs * KEEP_PART, (wasUsed) => {
      if (wasUsed || session === this.#open[0]) this.#keep(session);
      else this.#end(session);
    });
    this.#open.push(session);
    this.#serveWaiters();
  }

  #keep(session: Session): void {
    this.#options.keep(session.sessionId).catch((error: unknown) => {
      if (error instanceof RequestError && error.code === "sessionExpired") this.forget(session);
    });
  }

  #end(session: Session): void {
    this.forget(session);
    this.#options.end(session.sessionId);
  }
}

function neverSent(code: RequestError["code"], message: string): RequestError {
  return new RequestError(code, "notApplied", { message });
}

/** The numbers of one session's writes. */
export class Session {
  readonly sessionId: number;
  /** Whether a write of the window has no answer yet, at its serial modulo {@link WINDOW}. */
  readonly #isOutstanding = new Uint8Array(WINDOW);
  #timer: StackTimer | null = null;
  #lastSerial = 0;
  #ackedBelow = 1;

  constructor(sessionId: number) {
    this.sessionId = sessionId;
  }

  get hasRoom(): boolean {
    return this.#lastSerial + 1 < this.#ackedBelow + WINDOW;
  }

  /** `keep` is told whether a write was under way at any time since its last call. */
  keepEvery(stack: NetworkStack, keepMs: number, keep: (wasUsed: boolean) => void): void {
    const firstUnanswered = this.#ackedBelow;
    this.#timer = afterLong(stack, keepMs, () => {
      this.keepEvery(stack, keepMs, keep);
      keep(this.#lastSerial >= firstUnanswered);
    });
    this.#timer.unref();
  }

  stopKeeping(): void {
    this.#timer?.cancel();
  }

  /** Only where it has room. */
  take(): Place {
    this.#lastSerial += 1;
    this.#isOutstanding[this.#lastSerial % WINDOW] = 1;
    return { session: this, serial: this.#lastSerial };
  }

  operation(serial: number): SessionOperation {
    return { sessionId: this.sessionId, serial, ackedBelow: this.#ackedBelow };
  }

  end(serial: number): void {
    this.#isOutstanding[serial % WINDOW] = 0;
    while (
      this.#ackedBelow <= this.#lastSerial &&
      this.#isOutstanding[this.#ackedBelow % WINDOW] === 0
    ) {
      this.#ackedBelow += 1;
    }
  }
}
