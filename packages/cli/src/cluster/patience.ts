/** How long to wait for something that takes as long as it takes. */
export interface PatienceLimits {
  /** Longest time in which nothing moves. */
  readonly stillMs: number;
  /** Longest time in all, however much moves; null: there is no end. */
  readonly longestMs: number | null;
}

/** `still`: nothing has moved for too long. `late`: it moves, and the time that was given is over. */
export type Verdict = "wait" | "still" | "late";

/**
 * The time between two looks counts for at most this much. After a longer gap this process was held
 * up itself, by a pause or a busy machine, and cannot know that nothing moved.
 */
const LOOK_MAX_MS = 1_500;

/** Waits for what makes progress, and notices what does not. */
export class Patience {
  readonly #limits: PatienceLimits;
  readonly #nowMs: () => number;
  readonly #beganMs: number;
  #lookedMs: number;
  #stillMs = 0;
  #seen: string | null = null;

  constructor(limits: PatienceLimits, nowMs: () => number = () => performance.now()) {
    this.#limits = limits;
    this.#nowMs = nowMs;
    this.#beganMs = nowMs();
    this.#lookedMs = this.#beganMs;
  }

  /**
   * Decides what to do now that things look like `picture`. A different text than before means
   * progress.
   */
  judge(picture: string): Verdict {
    const nowMs = this.#nowMs();
    this.#stillMs += Math.min(nowMs - this.#lookedMs, LOOK_MAX_MS);
    this.#lookedMs = nowMs;
    if (picture !== this.#seen) this.#stillMs = 0;
    this.#seen = picture;
    const { stillMs, longestMs } = this.#limits;
    if (longestMs !== null && nowMs - this.#beganMs >= longestMs) return "late";
    return this.#stillMs >= stillMs ? "still" : "wait";
  }
}
