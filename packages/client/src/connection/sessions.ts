import type { NetworkStack, StackTimer } from "@quorate/wire/net";
import type { SessionOperation } from "@quorate/wire";
import { addAbortListener, removeAbortListener } from "../runtime/abort-listeners.ts";
import { setLongTimeout, atDeadline } from "../runtime/long-timer.ts";
import type { RequestLimits } from "../arguments/options-argument.ts";
import { RequestError } from "../runtime/request-error.ts";
import { type StartedCall, SharedCall } from "./shared-call.ts";

/**
 * The cluster's reply to opening a session. A session lets the cluster recognize a retried write,
 * and apply it only once.
 */
export interface OpenedSession {
  readonly sessionId: number;
  /** The session expires after this long without activity, on the cluster's clock. */
  readonly ttlMs: number;
  /**
   * Whether the session deduplicates commands to a user-supplied state machine, in addition to
   * key-value writes.
   */
  readonly deduplicatesCommands?: boolean;
}

export interface SessionsOptions {
  /**
   * Sends the request that opens a session. The request has no timeout of its own. It is abandoned
   * once every write that waits for the session has timed out or been canceled.
   */
  readonly open: () => StartedCall<OpenedSession>;
  /** Sends a keep-alive for the session. */
  readonly keepAlive: (sessionId: number) => Promise<OpenedSession>;
  /** Closes the session in the cluster. */
  readonly end: (sessionId: number) => void;
  readonly stack: NetworkStack;
  /** Scales a timeout to the speed of the cluster. */
  readonly paced: (usualMs: number) => number;
}

/**
 * A session and a serial number in it, reserved for one write. The cluster deduplicates retries by
 * this pair (Raft dissertation §6.3). A session has a limited number of slots, so a write may have
 * to wait for one.
 */
export interface WriteSlot {
  readonly session: Session;
  readonly serial: number;
}

interface Waiter {
  readonly isCommand: boolean;
  readonly limits: () => RequestLimits;
  readonly resolve: (slot: WriteSlot) => void;
  readonly reject: (error: RequestError) => void;
}

/**
 * The number of serial numbers that a session may have in use at once. Nodes cache that many
 * results per session, until the client acknowledges them.
 */
const SERIAL_WINDOW_SIZE = 64;

/** A node stops reading from a connection that has 512 pending requests. This leaves 128 for reads. */
const PENDING_WRITES_MAX = 384;

/** So many sessions hold all pending writes, as long as those are answered roughly in order. */
const USUAL_SESSIONS_MAX = PENDING_WRITES_MAX / SERIAL_WINDOW_SIZE;

/**
 * One command that waits for a slow handler stops its session's window. So commands use only the
 * first sessions, and the store's writes can go on in the others.
 */
const COMMAND_SESSIONS_MAX = USUAL_SESSIONS_MAX - 1;

/**
 * The timeout for opening an extra session when the open sessions have no free slot. If the attempt
 * fails, the waiting writes keep waiting for a slot in those sessions. The next write that has to
 * wait starts another attempt.
 */
const EXTRA_OPEN_TIMEOUT_MS = 5000;

/** The keep-alive interval, as a fraction of the session's TTL. */
const KEEP_ALIVE_FRACTION = 1 / 3;

/**
 * The sessions of one client. The first write opens a session. If all slots are taken, extra
 * sessions are opened, and later closed when idle. Writes get slots in FIFO order, except that commands
 * pass over the last sessions.
 */
export class Sessions {
  /**
   * Whether sessions deduplicate commands to a user-supplied state machine, according to the
   * cluster's latest reply.
   */
  deduplicatesCommands = false;
  readonly #options: SessionsOptions;
  /** The open sessions, oldest first. None of them has a free slot that a waiting write may take. */
  #openSessions: Session[] = [];
  #pendingOpenCall: SharedCall<void> | null = null;
  readonly #waiters: Set<Waiter> = new Set();
  /** The waiters that are not commands. */
  readonly #storeWaiters: Set<Waiter> = new Set();
  /** The slots that are taken, also in sessions that have ended. */
  #pendingCount = 0;
  #isClosed = false;

  constructor(options: SessionsOptions) {
    this.#options = options;
  }

  /** Null if no open session has a free slot. */
  tryTakeSlot(isCommand: boolean): WriteSlot | null {
    if (this.#pendingCount >= PENDING_WRITES_MAX) return null;
    for (const session of this.#openSessions) {
      if (isCommand && session === this.#openSessions[COMMAND_SESSIONS_MAX]) break;
      if (!session.hasFreeSlot) continue;
      this.#pendingCount += 1;
      return session.takeSlot();
    }
    return null;
  }

  /**
   * Waits for a slot. `limits` returns the write's remaining timeout and its abort signal.
   *
   * @throws RequestError if no session could be opened, if all sessions expired during the wait
   * (`sessionExpired`), or if the write timed out or was canceled.
   */
  async waitForSlot(isCommand: boolean, limits: () => RequestLimits): Promise<WriteSlot> {
    if (this.#openSessions.length === 0) await this.#startOrJoinOpenCall().wait(limits());
    if (this.#openSessions.length === 0) {
      throw notSentError("sessionExpired", "the session expired");
    }
    return await (this.tryTakeSlot(isCommand) ?? this.#queueForSlot(isCommand, limits));
  }

  /**
   * Frees the slot of a finished or abandoned write. The cluster need not cache its result any
   * longer.
   */
  release({ session, serial }: WriteSlot): void {
    session.releaseSerial(serial);
    this.#pendingCount -= 1;
    if (this.#waiters.size === 0) return;
    this.#serveWaiters();
    if (this.#areWindowsStalled) this.#openExtraSession();
  }

  /** Drops a session that has ended. */
  forget(session: Session): void {
    session.stopKeepAlive();
    if (!this.#openSessions.includes(session)) return;
    this.#openSessions = this.#openSessions.filter((other) => other !== session);
    if (this.#openSessions.length === 0) this.#failWaiters("sessionExpired", "the session expired");
    // Commands may now use what was the last session, and a new one must not overtake those that wait.
    this.#serveWaiters();
  }

  /** Fails the waiting writes and closes the sessions. */
  close(): void {
    this.#isClosed = true;
    this.#failWaiters("closed", "the client was closed");
    for (const session of this.#openSessions) this.#end(session);
  }

  /**
   * Drops the sessions without notifying the cluster, which has been rebuilt or restored and no
   * longer knows them.
   */
  abandon({ message }: RequestError): void {
    this.#isClosed = true;
    this.#failWaiters("historyChanged", message);
    for (const session of this.#openSessions) this.forget(session);
  }

  #queueForSlot(isCommand: boolean, limits: () => RequestLimits): Promise<WriteSlot> {
    const { timeoutMs, signal } = limits();
    const { promise, resolve, reject } = Promise.withResolvers<WriteSlot>();
    const waiter: Waiter = { isCommand, limits, resolve, reject };
    const fail = (code: "timeout" | "canceled", message: string): void => {
      this.#storeWaiters.delete(waiter);
      if (this.#waiters.delete(waiter)) reject(notSentError(code, message));
    };
    const timer = atDeadline(this.#options.stack, timeoutMs, () =>
      fail(
        "timeout",
        `the write was not sent: it waited ${Math.round(timeoutMs)} ms behind earlier writes`,
      ),
    );
    const onAbort = (): void => fail("canceled", "the request was canceled by its abort signal");
    addAbortListener(signal, onAbort);
    this.#waiters.add(waiter);
    if (!isCommand) this.#storeWaiters.add(waiter);
    if (signal?.aborted === true) onAbort();
    this.#openExtraSession();
    return promise.finally(() => {
      timer.cancel();
      removeAbortListener(signal, onAbort);
    });
  }

  #serveWaiters(): void {
    for (const waiters of [this.#waiters, this.#storeWaiters]) {
      for (const waiter of waiters) {
        const slot = this.tryTakeSlot(waiter.isCommand);
        if (slot === null) break;
        this.#waiters.delete(waiter);
        this.#storeWaiters.delete(waiter);
        waiter.resolve(slot);
      }
    }
  }

  #failWaiters(code: RequestError["code"], message: string): void {
    for (const { reject } of this.#waiters) reject(notSentError(code, message));
    this.#waiters.clear();
    this.#storeWaiters.clear();
  }

  /**
   * Whether writes wait although far fewer are pending than the sessions could hold. The leader holds
   * some writes for long, such as one to a state machine's key during a slow command. Each keeps its
   * session's window from moving, and the client cannot tell which they will be.
   */
  get #areWindowsStalled(): boolean {
    return (
      this.#storeWaiters.size > 0 &&
      this.#openSessions.length >= USUAL_SESSIONS_MAX &&
      this.#pendingCount + SERIAL_WINDOW_SIZE <= PENDING_WRITES_MAX
    );
  }

  #openExtraSession(): void {
    const mayOpen = this.#openSessions.length < USUAL_SESSIONS_MAX || this.#areWindowsStalled;
    if (!mayOpen || this.#pendingOpenCall?.isOver === false) return;
    const [firstWaiter] = this.#areWindowsStalled ? this.#storeWaiters : this.#waiters;
    if (firstWaiter === undefined) return;
    // Use the first waiting write's timeout and signal. Otherwise this request could outlast the
    // write, and keep the process alive.
    const { timeoutMs, signal } = firstWaiter.limits();
    this.#startOrJoinOpenCall()
      .wait({ timeoutMs: Math.min(timeoutMs, this.#options.paced(EXTRA_OPEN_TIMEOUT_MS)), signal })
      .then(
        () => this.#openExtraSession(),
        () => undefined,
      );
  }

  #startOrJoinOpenCall(): SharedCall<void> {
    if (this.#pendingOpenCall === null || this.#pendingOpenCall.isOver) {
      const { open, stack } = this.#options;
      const { call, promise } = open();
      const added = promise.then((opened) => this.#add(opened));
      this.#pendingOpenCall = new SharedCall(stack, { call, promise: added });
    }
    return this.#pendingOpenCall;
  }

  #add({ sessionId, ttlMs, deduplicatesCommands = false }: OpenedSession): void {
    // The client may have been closed just after the reply arrived. In that case do not start the
    // keep-alive timer, because sending a keep-alive on a closed client would throw.
    if (this.#isClosed) return;
    this.deduplicatesCommands = deduplicatesCommands;
    const session = new Session(sessionId);
    session.startKeepAlive(this.#options.stack, ttlMs * KEEP_ALIVE_FRACTION, (wasUsed) => {
      if (wasUsed || session === this.#openSessions[0]) this.#keepAlive(session);
      else this.#end(session);
    });
    this.#openSessions.push(session);
    this.#serveWaiters();
  }

  #keepAlive(session: Session): void {
    this.#options.keepAlive(session.sessionId).then(
      ({ deduplicatesCommands = false }) => (this.deduplicatesCommands = deduplicatesCommands),
      (error: unknown) => {
        if (error instanceof RequestError && error.code === "sessionExpired") this.forget(session);
      },
    );
  }

  #end(session: Session): void {
    this.forget(session);
    this.#options.end(session.sessionId);
  }
}

function notSentError(code: RequestError["code"], message: string): RequestError {
  return new RequestError(code, "notApplied", { message });
}

/** The sliding window of one session's serial numbers. */
export class Session {
  readonly sessionId: number;
  /**
   * Whether each write in the window is in flight, indexed by its serial number modulo
   * {@link SERIAL_WINDOW_SIZE}.
   */
  readonly #isOutstanding = new Uint8Array(SERIAL_WINDOW_SIZE);
  #timer: StackTimer | null = null;
  #lastSerial = 0;
  /** Every write with a lower serial number has finished or been abandoned. */
  #ackedBelow = 1;

  constructor(sessionId: number) {
    this.sessionId = sessionId;
  }

  get hasFreeSlot(): boolean {
    return this.#lastSerial + 1 < this.#ackedBelow + SERIAL_WINDOW_SIZE;
  }

  /**
   * Calls `onInterval` periodically. `wasUsed` says whether any write was in flight since the
   * previous call.
   */
  startKeepAlive(
    stack: NetworkStack,
    intervalMs: number,
    onInterval: (wasUsed: boolean) => void,
  ): void {
    const firstUnansweredSerial = this.#ackedBelow;
    this.#timer = setLongTimeout(stack, intervalMs, () => {
      this.startKeepAlive(stack, intervalMs, onInterval);
      onInterval(this.#lastSerial >= firstUnansweredSerial);
    });
    this.#timer.unref();
  }

  stopKeepAlive(): void {
    this.#timer?.cancel();
  }

  /** Requires {@link hasFreeSlot}. */
  takeSlot(): WriteSlot {
    this.#lastSerial += 1;
    this.#isOutstanding[this.#lastSerial % SERIAL_WINDOW_SIZE] = 1;
    return { session: this, serial: this.#lastSerial };
  }

  /** The session fields to send with the write that has this serial number. */
  operation(serial: number): SessionOperation {
    return { sessionId: this.sessionId, serial, ackedBelow: this.#ackedBelow };
  }

  releaseSerial(serial: number): void {
    this.#isOutstanding[serial % SERIAL_WINDOW_SIZE] = 0;
    while (
      this.#ackedBelow <= this.#lastSerial &&
      this.#isOutstanding[this.#ackedBelow % SERIAL_WINDOW_SIZE] === 0
    ) {
      this.#ackedBelow += 1;
    }
  }
}
