/** The event loop that is kept awake, and its clock. */
export interface PolledLoop {
  nowMs(): number;
  soon(fn: () => void): unknown;
}

/**
 * How long to poll for a reply. It is roughly the time that both sides lose by sleeping and waking
 * up on a virtual machine.
 */
const POLL_MS = 0.1;
/**
 * A poll ends after this many event loop turns, even if the clock does not advance, as with a
 * test's fake timers.
 */
const TURNS_MAX = 1000;
/**
 * A miss is a poll that ends without a reply. Polling backs off only after more than this many
 * misses. Occasional misses are normal, because the other side pauses for timer ticks and garbage
 * collection.
 */
const MISSES_TOLERATED = 3;
/** This many successful polls cancel one miss. */
const HITS_PER_MISS = 8;
/**
 * Caps the backoff. After n misses, polling is skipped for the next 2^n sends. The cap ensures that
 * a poll is still tried now and then, to notice when replies are fast again.
 */
const MISSES_MAX = 10;

/**
 * Keeps the event loop running briefly while a connection waits for a fast reply, which saves a
 * wake-up. Timers and other sockets are still served. It backs off exponentially if replies take
 * longer, as they do over a network or from a process on the same core.
 */
export class BusyPoll {
  readonly #loop: PolledLoop;
  #lastReceivedMs: number = -Infinity;
  /** Null while not polling. */
  #untilMs: number | null = null;
  #turnsLeft = 0;
  #isScheduled = false;
  #misses = 0;
  #waitsToSkip = 0;

  constructor(loop: PolledLoop) {
    this.#loop = loop;
  }

  /** Call after sending a frame, to poll for the other side's next one. */
  startPolling(): void {
    if (this.#waitsToSkip > 0) {
      this.#waitsToSkip -= 1;
      return;
    }
    const nowMs = this.#loop.nowMs();
    // Poll only in a rapid exchange. After an idle period, as between heartbeats, latency does not
    // matter.
    if (nowMs - this.#lastReceivedMs > POLL_MS) return;
    this.#untilMs = nowMs + POLL_MS;
    this.#turnsLeft = TURNS_MAX;
    this.#schedule();
  }

  /** Call when data arrives. */
  dataReceived(): void {
    if (this.#untilMs !== null) this.#misses = Math.max(0, this.#misses - 1 / HITS_PER_MISS);
    this.#untilMs = null;
    if (this.#waitsToSkip === 0) this.#lastReceivedMs = this.#loop.nowMs();
  }

  #schedule(): void {
    if (!this.#isScheduled) this.#loop.soon(this.#turn);
    this.#isScheduled = true;
  }

  readonly #turn = (): void => {
    this.#isScheduled = false;
    if (this.#untilMs === null) return;
    this.#turnsLeft -= 1;
    if (this.#turnsLeft > 0 && this.#loop.nowMs() < this.#untilMs) {
      this.#schedule();
      return;
    }
    this.#untilMs = null;
    this.#misses = Math.min(this.#misses + 1, MISSES_MAX);
    if (this.#misses > MISSES_TOLERATED) this.#waitsToSkip = Math.round(2 ** this.#misses);
  };
}
