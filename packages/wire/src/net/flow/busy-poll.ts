/** The event loop that is kept awake, and its clock. */
export interface PolledLoop {
  nowMs(): number;
  soon(fn: () => void): unknown;
}

/**
 * How long to poll for a reply. Without polling, the processes at both ends of the connection would
 * sleep and have to be woken up. On a virtual machine, those wake-ups take about this long.
 */
const POLL_DURATION_MS = 0.1;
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
const SUCCESSES_TO_CANCEL_MISS = 8;
/**
 * Caps the backoff. After n misses, polling is skipped for the next 2^n sends. The cap ensures that
 * a poll is still tried now and then, to notice when replies are fast again.
 */
const MISSES_MAX = 10;

/**
 * Keeps the event loop spinning briefly while a connection waits for a fast reply. This avoids the
 * delay of putting the process to sleep and waking it up. Timers and other sockets are still
 * served. Polling backs off exponentially if replies are too slow, as they are over a network or
 * from a process on the same CPU core.
 */
export class BusyPoll {
  readonly #loop: PolledLoop;
  #lastReceivedMs: number = -Infinity;
  /** Null while not polling. */
  #pollDeadlineMs: number | null = null;
  #turnsLeft = 0;
  #isScheduled = false;
  #misses = 0;
  #pollsToSkip = 0;

  constructor(loop: PolledLoop) {
    this.#loop = loop;
  }

  /** Call after sending a frame, to poll for the next frame from the other side. */
  startPolling(): void {
    if (this.#pollsToSkip > 0) {
      this.#pollsToSkip -= 1;
      return;
    }
    const nowMs = this.#loop.nowMs();
    // Poll only in a rapid exchange. After an idle period, as between heartbeats, latency does not
    // matter.
    if (nowMs - this.#lastReceivedMs > POLL_DURATION_MS) return;
    this.#pollDeadlineMs = nowMs + POLL_DURATION_MS;
    this.#turnsLeft = TURNS_MAX;
    this.#schedule();
  }

  /** Call when data arrives. */
  dataReceived(): void {
    if (this.#pollDeadlineMs !== null) {
      this.#misses = Math.max(0, this.#misses - 1 / SUCCESSES_TO_CANCEL_MISS);
    }
    this.#pollDeadlineMs = null;
    if (this.#pollsToSkip === 0) this.#lastReceivedMs = this.#loop.nowMs();
  }

  #schedule(): void {
    if (!this.#isScheduled) this.#loop.soon(this.#onLoopTurn);
    this.#isScheduled = true;
  }

  readonly #onLoopTurn = (): void => {
    this.#isScheduled = false;
    if (this.#pollDeadlineMs === null) return;
    this.#turnsLeft -= 1;
    if (this.#turnsLeft > 0 && this.#loop.nowMs() < this.#pollDeadlineMs) {
      this.#schedule();
      return;
    }
    this.#pollDeadlineMs = null;
    this.#misses = Math.min(this.#misses + 1, MISSES_MAX);
    if (this.#misses > MISSES_TOLERATED) this.#pollsToSkip = Math.round(2 ** this.#misses);
  };
}
