/** The cluster counts as stalled when nothing was applied for this many times the average gap. */
const HELD_UP_GAPS = 2;

/** After this long, it is more likely that the writes have simply stopped. */
const HELD_UP_MAX_MS = 60;

/**
 * Detects from the timing of applied entries that a busy cluster has stalled, on a garbage
 * collection, a checkpoint or a slow sync. Background work should then yield the CPU and the disk.
 */
export class ApplyRhythm {
  readonly #sinceMs: number;
  #lastMs: number;
  #turns = 0;

  constructor(nowMs: number) {
    this.#sinceMs = nowMs;
    this.#lastMs = nowMs;
  }

  /** Call after each event loop iteration that applied entries. */
  applied(nowMs: number): void {
    this.#turns += 1;
    this.#lastMs = nowMs;
  }

  /**
   * How much longer the cluster counts as stalled unless an entry is applied; 0 if it is not
   * stalled.
   */
  heldUpMs(nowMs: number): number {
    if (this.#turns === 0) return 0;
    const usualGapMs = (this.#lastMs - this.#sinceMs) / this.#turns;
    const gapMs = nowMs - this.#lastMs;
    return gapMs > HELD_UP_GAPS * usualGapMs ? Math.max(0, Math.ceil(HELD_UP_MAX_MS - gapMs)) : 0;
  }
}
