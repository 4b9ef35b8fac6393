/** The clock and the turns of the loop that is kept awake. */
export interface PolledLoop {
  nowMs(): number;
  soon(fn: () => void): unknown;
}

/** About what it costs both sides, on a virtual machine, to fall asleep and be woken. */
const POLL_MS = 0.1;
/** Ends a poll where the clock stands still, as under a test's fake timers. */
const TURNS_MAX = 1000;
/** So many misses cost nothing: the other side has its ticks and collections. */
const MISSES_FREE = 3;
/** A miss costs as much as this many hits gain. */
const HITS_PER_MISS = 8;
/** At the worst, one of 2 to this power of waits is polled for, to find out whether that pays again. */
const MISSES_MAX = 10;

/**
 * Keeps the loop turning for a moment while one connection waits for a quick answer, which then needs no
 * wake-up. Timers and other sockets are served meanwhile. Where the answers come later than that, as over a
 * network or from a process on the same processor, it polls ever more rarely.
 */
export class BusyPoll {
  readonly #loop: PolledLoop;
  #heardMs: number = -Infinity;
  /** Null: it does not poll. */
  #untilMs: number | null = null;
  #turnsLeft = 0;
  #isScheduled = false;
  #misses = 0;
  #waitsToSkip = 0;

  constructor(loop: PolledLoop) {
    this.#loop = loop;
  }

  /** This side has had its turn, and waits for the other. */
  wait(): void {
    if (this.#waitsToSkip > 0) {
      this.#waitsToSkip -= 1;
      return;
    }
    const nowMs = this.#loop.nowMs();
    // Who took its own time, as between heartbeats, is in no hurry.
    if (nowMs - this.#heardMs > POLL_MS) return;
    this.#untilMs = nowMs + POLL_MS;
    this.#turnsLeft = TURNS_MAX;
    this.#schedule();
  }

  /** Something came from the other side. */
  heard(): void {
    if (this.#untilMs !== null) this.#misses = Math.max(0, this.#misses - 1 / HITS_PER_MISS);
    this.#untilMs = null;
    if (this.#waitsToSkip === 0) this.#heardMs = this.#loop.nowMs();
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
    if (this.#misses > MISSES_FREE) this.#waitsToSkip = Math.round(2 ** this.#misses);
  };
}
