import type { Clock } from "../ports/clock.ts";

/** A wall clock shows a time between these two, in ms since 1970. */
export interface WallClockBounds {
  readonly earliestMs: number;
  readonly latestMs: number;
}

/** Wall clocks are read in whole ms. */
const RESOLUTION_MS = 1;

/**
 * A peer's wall clock, as its last Pong gave it. The reading is advanced by this node's monotonic
 * clock, so it stays good while the peer is down, and if this node's own wall clock is changed.
 */
export class PeerClock {
  readonly #clock: Pick<Clock, "nowMs">;
  /** The peer's wall clock minus this node's monotonic one, when the Pong arrived. */
  #offsetMs: number | null = null;
  #roundTripMs = 0;

  constructor(clock: Pick<Clock, "nowMs">) {
    this.#clock = clock;
  }

  /** The peer read `wallMs` at some moment of a round trip that has just ended. */
  record(wallMs: number, roundTripMs: number): void {
    this.#offsetMs = wallMs - this.#clock.nowMs();
    this.#roundTripMs = roundTripMs;
  }

  forget(): void {
    this.#offsetMs = null;
  }

  read(): WallClockBounds | null {
    if (this.#offsetMs === null) return null;
    const timeMs = this.#clock.nowMs() + this.#offsetMs;
    return {
      earliestMs: timeMs - RESOLUTION_MS,
      latestMs: timeMs + this.#roundTripMs + RESOLUTION_MS,
    };
  }
}
