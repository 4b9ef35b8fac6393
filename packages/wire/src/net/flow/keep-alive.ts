import type { NetworkStack, StackTimer } from "../network-stack.ts";

/** Timing of the liveness check. Both values are positive, in ms. */
export interface KeepAliveOptions {
  /** Interval between Pings. None is sent while one is outstanding. */
  readonly intervalMs: number;
  /** The other side is considered dead after this long without any data from it. */
  readonly silenceMs: number;
}

/**
 * A measured round trip is an outlier if it takes longer than twice the previous round trip, plus
 * this margin. The measurement is then repeated.
 */
const OUTLIER_MARGIN_MS = 10;

/** What a {@link KeepAlive} needs from its connection. */
export interface KeepAliveConnection {
  /** Sends a Ping, and returns its nonce. Nonces increase. */
  ping(): number;
  /** Whether data is queued that the other side is not reading. */
  isWriteBlocked(): boolean;
  /**
   * Called when the other side has sent nothing, or has read none of the queued data, for
   * `silenceMs`.
   */
  onUnresponsive(): void;
}

/**
 * Sends Pings, measures round-trip times and detects silence. This process may stall, for example
 * in a long garbage collection or after SIGSTOP. Its timers then fire before its sockets are read,
 * so a healthy peer would look silent. To avoid that, stalls do not count as silence, and the
 * sockets are read once more before a timeout is reported.
 */
export class KeepAlive {
  roundTripMs: number | null = null;
  readonly #options: KeepAliveOptions;
  readonly #stack: NetworkStack;
  readonly #connection: KeepAliveConnection;
  #timer: StackTimer;
  #lastTickAt: number;
  #lastReceivedAt: number;
  /** Null while writes are not blocked. */
  #blockedSince: number | null = null;
  #awaitedNonce = 0;
  #pingSentAt: number | null = null;
  /** Whether the outstanding Ping rechecks an unexpectedly long round trip. */
  #isRemeasuring = false;
  #stopped = false;

  constructor(options: KeepAliveOptions, stack: NetworkStack, connection: KeepAliveConnection) {
    this.#options = options;
    this.#stack = stack;
    this.#lastTickAt = stack.nowMs();
    this.#lastReceivedAt = this.#lastTickAt;
    this.#connection = connection;
    this.#timer = stack.after(options.intervalMs, () => this.#tick());
    this.#pingUnlessOutstanding();
  }

  /** Time since the last sign of life, excluding stalls of this process. */
  get silentMs(): number {
    return this.#stack.nowMs() - this.#lastReceivedAt;
  }

  /** How long writes have been blocked; 0 if they are not. */
  get writeBlockedMs(): number {
    return this.#blockedSince === null ? 0 : this.#stack.nowMs() - this.#blockedSince;
  }

  /** Call when data arrives. */
  dataReceived(): void {
    this.#lastReceivedAt = this.#stack.nowMs();
  }

  /**
   * Call when the other side has read queued data, or has announced that it is pausing its reads.
   * Either shows that it is alive.
   */
  drained(): void {
    this.#blockedSince = null;
    this.dataReceived();
  }

  /**
   * Completes the round-trip measurement. Pongs arrive in order, so a Pong with a higher nonce also
   * counts: it means that the awaited Pong was lost. Returns the time since the Ping, or null if the
   * Pong completes no measurement.
   */
  pongReceived(nonce: number): number | null {
    if (this.#pingSentAt === null || nonce < this.#awaitedNonce) return null;
    const sampleMs = this.#stack.nowMs() - this.#pingSentAt;
    this.#pingSentAt = null;
    const expectedMaxMs =
      this.roundTripMs === null
        ? this.#options.intervalMs
        : 2 * this.roundTripMs + OUTLIER_MARGIN_MS;
    // Measure an outlier again: a Pong delayed by a partition or a process pause reflects the
    // outage, not the link.
    this.#isRemeasuring = !this.#isRemeasuring && sampleMs > expectedMaxMs;
    if (this.#isRemeasuring) this.#pingUnlessOutstanding();
    else this.roundTripMs = sampleMs;
    return sampleMs;
  }

  /**
   * Sends a Ping now, even if one is outstanding. Call it after a network partition has healed,
   * because the outstanding Ping may have been lost.
   */
  pingNow(): void {
    this.#isRemeasuring = false;
    this.#pingSentAt = null;
    this.#pingUnlessOutstanding();
  }

  stop(): void {
    this.#stopped = true;
    this.#timer.cancel();
  }

  #tick(): void {
    this.#timer = this.#stack.after(this.#options.intervalMs, () => this.#tick());
    const now = this.#stack.nowMs();
    const stalledMs = now - this.#lastTickAt - this.#options.intervalMs;
    if (stalledMs > 0) {
      this.#lastReceivedAt = Math.min(now, this.#lastReceivedAt + stalledMs);
      if (this.#blockedSince !== null) {
        this.#blockedSince = Math.min(now, this.#blockedSince + stalledMs);
      }
    }
    this.#lastTickAt = now;
    this.#blockedSince = this.#connection.isWriteBlocked() ? (this.#blockedSince ?? now) : null;
    if (this.#isOverdue()) {
      // Data may be waiting unread, so check again after two event loop turns. The first finishes
      // the current poll phase, and the second polls every socket again.
      this.#stack.soon(() => this.#stack.soon(() => this.#notifyIfOverdue()));
    } else {
      this.#pingUnlessOutstanding();
    }
  }

  #notifyIfOverdue(): void {
    if (!this.#stopped && this.#isOverdue()) this.#connection.onUnresponsive();
  }

  #isOverdue(): boolean {
    return Math.max(this.silentMs, this.writeBlockedMs) >= this.#options.silenceMs;
  }

  #pingUnlessOutstanding(): void {
    if (this.#pingSentAt !== null) return;
    this.#pingSentAt = this.#stack.nowMs();
    this.#awaitedNonce = this.#connection.ping();
  }
}
