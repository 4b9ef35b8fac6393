import type { Clock } from "./clock.ts";

const SLICE_MS = 4;

/**
 * Yields to the event loop periodically during work of unknown cost. Awaiting a settled promise
 * would not yield.
 */
export class TimeSlice {
  readonly #clock: Clock;
  #beganMs: number;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#beganMs = clock.nowMs();
  }

  async yieldIfExpired(): Promise<void> {
    if (this.#clock.nowMs() - this.#beganMs < SLICE_MS) return;
    await new Promise<void>((resolve) => this.#clock.soon(resolve));
    this.#beganMs = this.#clock.nowMs();
  }
}
