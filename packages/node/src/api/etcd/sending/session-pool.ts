import type { ClientReply, ErrorReply, SessionOperation } from "@quorate/wire";
import { LIMITS } from "@quorate/wire";
import type { Clock } from "../../../ports/clock.ts";
import type { Call } from "../rpc.ts";

/**
 * Further writes wait, in order. Sixteen sessions usually hold this many. But a write that the leader
 * holds for long keeps its session's window from moving, so the sessions are not what is counted.
 */
const IN_FLIGHT_MAX = 1024;

/**
 * A write's session and serial number. The store uses them to apply the write only once (Raft
 * dissertation §6.3).
 */
export interface Slot {
  readonly session: Session;
  readonly serial: number;
}

/** Sends an OpenSession request, without retrying, and passes the reply to the callback. */
type SendOpenSession = (reply: (reply: ClientReply) => void) => void;

type Waiter = (result: Slot | ErrorReply | null) => void;

/**
 * The sessions that this node opens on behalf of one etcd user, so that it can retry the user's
 * writes without applying them twice. Sessions are opened on demand. They are never closed or kept
 * alive: the store expires those that are no longer used.
 */
export class SessionPool {
  readonly #clock: Pick<Clock, "nowMs">;
  readonly #sendOpenSession: SendOpenSession;
  readonly #waiters = new Set<Waiter>();
  #sessions: Session[] = [];
  #inFlightCount = 0;
  #isOpening = false;

  constructor(clock: Pick<Clock, "nowMs">, sendOpenSession: SendOpenSession) {
    this.#clock = clock;
    this.#sendOpenSession = sendOpenSession;
  }

  /** Whether the pool has no usable session. */
  get isEmpty(): boolean {
    const nowMs = this.#clock.nowMs();
    return this.#sessions.every((session) => session.isNearExpiry(nowMs));
  }

  /** Null if no session has a free slot. */
  tryTakeSlot(): Slot | null {
    if (this.#inFlightCount >= IN_FLIGHT_MAX) return null;
    const nowMs = this.#clock.nowMs();
    for (const session of this.#sessions) {
      if (session.isNearExpiry(nowMs)) {
        this.forget(session);
      } else if (session.hasFreeSlot) {
        this.#inFlightCount += 1;
        return session.takeSlot();
      }
    }
    return null;
  }

  /**
   * Waits for a free slot, after {@link tryTakeSlot} has returned null. `call` is the etcd request
   * that needs the slot. Resolves to null if that request ends first, and to an error if no session
   * can be opened.
   */
  waitForSlot(call: Pick<Call, "onEnd">): Promise<Slot | ErrorReply | null> {
    const { promise, resolve } = Promise.withResolvers<Slot | ErrorReply | null>();
    this.#waiters.add(resolve);
    const stopListening = call.onEnd(() => {
      if (this.#waiters.delete(resolve)) resolve(null);
    });
    this.#serveWaiters();
    return promise.finally(stopListening);
  }

  /**
   * Frees the slot of a write that will not be sent again. `wasProcessed` means that the store
   * processed the write in this session, which also renewed the session.
   */
  releaseSlot({ session, serial }: Slot, wasProcessed: boolean): void {
    session.releaseSerial(serial);
    this.#inFlightCount -= 1;
    if (wasProcessed) session.renewedAtMs = this.#clock.nowMs();
    if (this.#waiters.size > 0) this.#serveWaiters();
  }

  /** No further write gets a slot in `session`. */
  forget(session: Session): void {
    this.#sessions = this.#sessions.filter((other) => other !== session);
  }

  #serveWaiters(): void {
    for (const waiter of this.#waiters) {
      const slot = this.tryTakeSlot();
      if (slot === null) break;
      this.#waiters.delete(waiter);
      waiter(slot);
    }
    if (this.#waiters.size === 0 || this.#isOpening) return;
    if (this.#inFlightCount + LIMITS.sessionWrites.value > IN_FLIGHT_MAX) return;
    this.#isOpening = true;
    // Handle the reply in a microtask: it may arrive while the Raft driver is applying entries,
    // when no write may be proposed.
    void new Promise<ClientReply>(this.#sendOpenSession).then((reply) => this.#onOpenReply(reply));
  }

  #onOpenReply(reply: ClientReply): void {
    this.#isOpening = false;
    if (reply.type === "SessionReply") {
      this.#sessions.push(new Session(reply.sessionId, reply.ttlMs, this.#clock.nowMs()));
      this.#serveWaiters();
    } else if (reply.type === "ErrorReply") {
      // Report `notApplied` even if the outcome of OpenSession is unknown: none of the waiting
      // writes was sent.
      for (const waiter of this.#waiters) waiter({ ...reply, outcome: "notApplied" });
      this.#waiters.clear();
    }
  }
}

/**
 * A client session. It gives each write a serial number, from a fixed-size window that starts at
 * the oldest unfinished write.
 */
class Session {
  /** When the store was last known to have renewed this session. */
  renewedAtMs: number;
  readonly #id: number;
  readonly #ttlMs: number;
  /** Indexed by the serial, modulo the window's size. */
  readonly #isInFlight = new Uint8Array(LIMITS.sessionWrites.value);
  #nextSerial = 1;
  /** Every write with a lower serial has finished, and will not be sent again. */
  #ackedBelow = 1;

  constructor(id: number, ttlMs: number, nowMs: number) {
    this.#id = id;
    this.#ttlMs = ttlMs;
    this.renewedAtMs = nowMs;
  }

  get hasFreeSlot(): boolean {
    return this.#nextSerial < this.#ackedBelow + LIMITS.sessionWrites.value;
  }

  /**
   * Whether the session may expire soon. No write starts in such a session, because it could not be
   * retried after the expiry.
   */
  isNearExpiry(nowMs: number): boolean {
    return nowMs - this.renewedAtMs > this.#ttlMs / 2;
  }

  takeSlot(): Slot {
    const serial = this.#nextSerial++;
    this.#isInFlight[serial % LIMITS.sessionWrites.value] = 1;
    return { session: this, serial };
  }

  operation(serial: number): SessionOperation {
    return { sessionId: this.#id, serial, ackedBelow: this.#ackedBelow };
  }

  releaseSerial(serial: number): void {
    this.#isInFlight[serial % LIMITS.sessionWrites.value] = 0;
    while (
      this.#ackedBelow < this.#nextSerial &&
      this.#isInFlight[this.#ackedBelow % LIMITS.sessionWrites.value] === 0
    ) {
      this.#ackedBelow += 1;
    }
  }
}
