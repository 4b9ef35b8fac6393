/**
 * The cluster counts as stalled when no entry was applied for this multiple of the average interval
 * between applies.
 */
const STALL_GAP_FACTOR = 2;

/**
 * A pause longer than this no longer counts as a stall: more likely, clients have simply stopped
 * writing.
 */
const STALL_MAX_MS = 60;

/**
 * Detects that a busy cluster has stalled, from an unusually long gap between applied entries. The
 * cause may be a garbage collection, a checkpoint or a slow sync. Background work should then yield
 * the CPU and the disk.
 */
export class ApplyStallDetector {
  readonly #startedMs: number;
  #lastAppliedMs: number;
  #iterations = 0;

  constructor(nowMs: number) {
    this.#startedMs = nowMs;
    this.#lastAppliedMs = nowMs;
  }

  /** Call after each event loop iteration that applied entries. */
  onBatchApplied(nowMs: number): void {
    this.#iterations += 1;
    this.#lastAppliedMs = nowMs;
  }

  /**
   * How much longer the cluster counts as stalled unless an entry is applied; 0 if it is not
   * stalled.
   */
  stallRemainingMs(nowMs: number): number {
    if (this.#iterations === 0) return 0;
    const usualGapMs = (this.#lastAppliedMs - this.#startedMs) / this.#iterations;
    const gapMs = nowMs - this.#lastAppliedMs;
    return gapMs > STALL_GAP_FACTOR * usualGapMs ? Math.max(0, Math.ceil(STALL_MAX_MS - gapMs)) : 0;
  }
}
