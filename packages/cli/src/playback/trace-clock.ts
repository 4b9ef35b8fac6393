const DEFAULT_TICK_MS = 10;

/** The time of a trace's current row: its last `time` row, advanced by the ticks since. */
export class TraceClock {
  /** Null until the first `time` row. */
  nowMs: number | null = null;
  tickMs: number = DEFAULT_TICK_MS;
  #tickAtMs: number | null = null;
  #ticks = 0;

  set(atMs: number, isBeforeTick: boolean): void {
    this.nowMs = atMs;
    if (!isBeforeTick) return;
    if (this.#tickAtMs !== null && this.#ticks >= 10) {
      // A pause of the process stretches one interval, and says nothing about the tick.
      const measured = (atMs - this.#tickAtMs) / this.#ticks;
      if (measured > 0) this.tickMs = Math.min(measured, 1.25 * this.tickMs);
    }
    this.#tickAtMs = atMs;
    this.#ticks = 0;
  }

  tick(): void {
    if (this.#tickAtMs !== null) {
      this.nowMs = Math.max(this.nowMs ?? 0, this.#tickAtMs + this.#ticks * this.tickMs);
    }
    this.#ticks += 1;
  }
}
