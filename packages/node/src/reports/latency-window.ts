/**
 * How long the sorted samples are cached. Sorting a full window costs more than building the rest
 * of a node's status.
 */
const SORTED_MAX_AGE_MS = 500;

/** A sliding window of the most recent durations, for computing percentiles. */
export class LatencyWindow {
  readonly #samples: Float64Array;
  #count = 0;
  #sorted = new Float64Array(0);
  #sortedCount = 0;
  #sortedAtMs = Number.NEGATIVE_INFINITY;

  /** @param capacity - how many durations to keep, at least 1 */
  constructor(capacity = 1000) {
    this.#samples = new Float64Array(capacity);
  }

  add(durationMs: number): void {
    this.#samples[this.#count % this.#samples.length] = durationMs;
    this.#count += 1;
  }

  /** The nearest-rank percentiles, in the order requested; nulls if the window is empty. */
  percentiles(percents: readonly number[], nowMs: number): (number | null)[] {
    const filled = Math.min(this.#count, this.#samples.length);
    if (filled === 0) return percents.map(() => null);
    const isCacheStale =
      this.#sortedCount < this.#count && nowMs - this.#sortedAtMs >= SORTED_MAX_AGE_MS;
    if (isCacheStale || this.#sorted.length < filled) {
      this.#sorted = this.#samples.slice(0, filled).sort();
      this.#sortedCount = this.#count;
      this.#sortedAtMs = nowMs;
    }
    return percents.map((percent) => {
      const rank = Math.max(1, Math.ceil((percent / 100) * filled));
      return roundMs(this.#sorted[rank - 1] ?? 0);
    });
  }
}

/** Rounds to the microsecond. More digits are noise, and cost bytes on the wire. */
export function roundMs(durationMs: number): number {
  return Math.round(durationMs * 1000) / 1000;
}
