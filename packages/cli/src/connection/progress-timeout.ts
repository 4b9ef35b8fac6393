/** Limits on waiting for an operation whose duration is unknown. */
export interface ProgressLimits {
  /** The longest time without progress. */
  readonly stallMs: number;
  /** The longest time overall, regardless of progress; null for no limit. */
  readonly totalMs: number | null;
}

/** `stalled`: there was no progress for `stallMs`. `expired`: `totalMs` has passed. */
export type ProgressState = "wait" | "stalled" | "expired";

/**
 * The most that the interval between two checks counts towards a stall. A longer gap means that
 * this process was itself paused or starved, and may have missed progress.
 */
const CHECK_INTERVAL_MAX_MS = 1_500;

/** A timeout that restarts whenever the operation makes progress. */
export class ProgressTimeout {
  readonly #limits: ProgressLimits;
  readonly #nowMs: () => number;
  readonly #beganMs: number;
  #checkedMs: number;
  #stalledMs = 0;
  #fingerprint: string | null = null;

  constructor(limits: ProgressLimits, nowMs: () => number = () => performance.now()) {
    this.#limits = limits;
    this.#nowMs = nowMs;
    this.#beganMs = nowMs();
    this.#checkedMs = this.#beganMs;
  }

  /**
   * Decides whether to keep waiting. A `fingerprint` that differs from the last one means progress.
   */
  check(fingerprint: string): ProgressState {
    const nowMs = this.#nowMs();
    this.#stalledMs += Math.min(nowMs - this.#checkedMs, CHECK_INTERVAL_MAX_MS);
    this.#checkedMs = nowMs;
    if (fingerprint !== this.#fingerprint) this.#stalledMs = 0;
    this.#fingerprint = fingerprint;
    const { stallMs, totalMs } = this.#limits;
    if (totalMs !== null && nowMs - this.#beganMs >= totalMs) return "expired";
    return this.#stalledMs >= stallMs ? "stalled" : "wait";
  }
}
