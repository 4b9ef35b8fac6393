/** Nothing was applied for this many times the usual gap: something holds the cluster up. */
const HELD_UP_GAPS = 2;

/** After so long it is more likely that the writes have ended. */
const HELD_UP_MAX_MS = 60;

/**
 * Tells from the times at which entries are applied whether a busy cluster is held up: by a collection of
 * garbage, a checkpoint or a slow sync. Work that can wait should then leave the processors and the disk to that.
 */
export class ApplyRhythm {
  readonly #sinceMs: number;
  #lastMs: number;
  #turns = 0;

  constructor(nowMs: number) {
    this.#sinceMs = nowMs;
    this.#lastMs = nowMs;
  }

  /** A turn of the loop has applied entries. */
  applied(nowMs: number): void {
    this.#turns += 1;
    this.#lastMs = nowMs;
  }

  /** For how many more milliseconds the cluster counts as held up, unless something is applied; 0: it is not. */
  heldUpMs(nowMs: number): number {
    if (this.#turns === 0) return 0;
    const usualGapMs = (this.#lastMs - this.#sinceMs) / this.#turns;
    const gapMs = nowMs - this.#lastMs;
    return gapMs > HELD_UP_GAPS * usualGapMs ? Math.max(0, Math.ceil(HELD_UP_MAX_MS - gapMs)) : 0;
  }
}
