import { createHistogram, type RecordableHistogram } from "node:perf_hooks";

/** The largest recordable latency: one hour, in microseconds. */
const LONGEST_US: number = 3_600 * 1e6;

/** A compact latency histogram with an error below 0.1%. */
export class Latencies {
  readonly #histogram: RecordableHistogram = createHistogram({ highest: LONGEST_US, figures: 3 });

  get count(): number {
    return this.#histogram.count;
  }

  add(tookMs: number): void {
    this.#histogram.record(Math.min(LONGEST_US, Math.max(1, Math.round(tookMs * 1_000))));
  }

  /** The latency at quantile `share` (0 to 1), in ms, or 0 if there are no samples. */
  at(share: number): number {
    if (this.count === 0) return 0;
    return (share === 1 ? this.#histogram.max : this.#histogram.percentile(share * 100)) / 1_000;
  }
}
