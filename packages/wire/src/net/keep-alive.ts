import type { NetworkStack, StackTimer } from "./network-stack.ts";

/** When to ask whether the other side is alive, and when to give it up. In ms, all above 0. */
export interface KeepAliveOptions {
  /** A Ping goes out this often, unless one is still unanswered. */
  readonly intervalMs: number;
  /** Nothing at all was received for this long: the other side counts as gone. */
  readonly silenceMs: number;
}

/** What a {@link KeepAlive} asks of its connection, and tells it. */
export interface KeepAliveLine {
  /** Sends a Ping, and returns its nonce. Nonces increase. */
  ping(): number;
  /** Something waits to be written, and the other side does not read. */
  isBlocked(): boolean;
  /** It was silent, or has not read, for `silenceMs`. */
  onOverdue(): void;
}

/**
 * Pings, round-trip times and silence. A loop that stalled (a pause, a long collection, SIGSTOP)
 * finds its timers due before it has read what waits in its sockets: so silence counts only
 * time in which this process ran, and only after the sockets have been read once more.
 */
export class KeepAlive {
  roundTripMs: number | null = null;
  readonly #options: KeepAliveOptions;
  readonly #stack: NetworkStack;
  readonly #line: KeepAliveLine;
  #timer: StackTimer;
  #lastTickAt: number;
  #lastHeardAt: number;
  /** Null: what was written last has been taken. */
  #blockedSince: number | null = null;
  #nonce = 0;
  #pingSentAt: number | null = null;
  #stopped = false;

  constructor(options: KeepAliveOptions, stack: NetworkStack, line: KeepAliveLine) {
    this.#options = options;
    this.#stack = stack;
    this.#lastTickAt = stack.nowMs();
    this.#lastHeardAt = this.#lastTickAt;
    this.#line = line;
    this.#timer = stack.after(options.intervalMs, () => this.#tick());
    this.#ping();
  }

  /** For how long nothing was received or read, without the stalls of this process. */
  get silentMs(): number {
    return this.#stack.nowMs() - this.#lastHeardAt;
  }

  /** For how long the other side has read nothing of what waits for it; 0: nothing does. */
  get unreadMs(): number {
    return this.#blockedSince === null ? 0 : this.#stack.nowMs() - this.#blockedSince;
  }

  /** Something was received. */
  heard(): void {
    this.#lastHeardAt = this.#stack.nowMs();
  }

  /** The other side has read of what waited for it, or says that it will: as good as a word. */
  taken(): void {
    this.#blockedSince = null;
    this.heard();
  }

  /** Pongs come in order, so the reply to a later Ping of the connection stands in for a lost one. */
  pongReceived(nonce: number): void {
    if (this.#pingSentAt === null || nonce < this.#nonce) return;
    this.roundTripMs = this.#stack.nowMs() - this.#pingSentAt;
    this.#pingSentAt = null;
  }

  /** What was under way was lost, and the line is well again: asks at once. */
  renew(): void {
    this.#pingSentAt = null;
    this.#ping();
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
      this.#lastHeardAt = Math.min(now, this.#lastHeardAt + stalledMs);
      if (this.#blockedSince !== null) {
        this.#blockedSince = Math.min(now, this.#blockedSince + stalledMs);
      }
    }
    this.#lastTickAt = now;
    this.#blockedSince = this.#line.isBlocked() ? (this.#blockedSince ?? now) : null;
    if (this.#isOverdue()) {
      // Two turns: one finishes the present poll, the next has polled every socket again.
      this.#stack.soon(() => this.#stack.soon(() => this.#tellIfOverdue()));
    } else {
      this.#ping();
    }
  }

  #tellIfOverdue(): void {
    if (!this.#stopped && this.#isOverdue()) this.#line.onOverdue();
  }

  #isOverdue(): boolean {
    return Math.max(this.silentMs, this.unreadMs) >= this.#options.silenceMs;
  }

  #ping(): void {
    if (this.#pingSentAt !== null) return;
    this.#pingSentAt = this.#stack.nowMs();
    this.#nonce = this.#line.ping();
  }
}
