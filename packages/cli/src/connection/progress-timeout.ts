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
 * Each check adds at most this much to the time without progress. A longer gap between checks means
 * that this process was itself paused or starved of CPU, and may have missed progress.
 */
const CHECK_INTERVAL_MAX_MS = 1_500;

/** A timeout that restarts whenever the operation makes progress. */
export class ProgressTimeout {
  readonly #limits: ProgressLimits;
  readonly #nowMs: () => number;
  readonly #beganMs: number;
  #lastCheckMs: number;
  #stalledMs = 0;
  #fingerprint: string | null = null;

  constructor(limits: ProgressLimits, nowMs: () => number = () => performance.now()) {
    this.#limits = limits;
    this.#nowMs = nowMs;
    this.#beganMs = nowMs();
    this.#lastCheckMs = this.#beganMs;
  }

  /**
   * Decides whether to keep waiting. `fingerprint` summarizes the operation's current state: any
   * change since the last call counts as progress.
   */
  check(fingerprint: string): ProgressState {
    const nowMs = this.#nowMs();
    this.#stalledMs += Math.min(nowMs - this.#lastCheckMs, CHECK_INTERVAL_MAX_MS);
    this.#lastCheckMs = nowMs;
    if (fingerprint !== this.#fingerprint) this.#stalledMs = 0;
    this.#fingerprint = fingerprint;
    const { stallMs, totalMs } = this.#limits;
    if (totalMs !== null && nowMs - this.#beganMs >= totalMs) return "expired";
    return this.#stalledMs >= stallMs ? "stalled" : "wait";
  }
}
