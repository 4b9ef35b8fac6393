/** A batch begins no call after this long, so that other callers get their turn. */
const BATCH_MAX_MS = 10;
/** Enough for a batch that looks ahead. Calls that need more trips are slow ones. */
const FREE_TRIPS_MAX = 12;
/** The rest of a wait for keys is the node's delay, and does not make a handler a slow one. */
const CHARGED_TRIP_MAX_MS = 5;

/**
 * Decides when a batch has run long enough. Looking ahead has a time of its own, and the first waits
 * for Raft's thread are free. Otherwise a batch on a busy node would end before it had used its keys.
 */
export class BatchTime {
  isLookingAhead = false;
  #endMs = Infinity;
  #lookBeganAtMs = 0;
  #callBeganAtMs = Infinity;
  #tripCount = 0;

  mayRun(isDry: boolean, nowMs: number): boolean {
    if (this.#endMs === Infinity) this.#endMs = nowMs + BATCH_MAX_MS;
    if (this.isLookingAhead) {
      if (isDry) return nowMs <= this.#lookBeganAtMs + BATCH_MAX_MS;
      this.#endMs += nowMs - this.#lookBeganAtMs;
    }
    const mayRun = nowMs <= this.#endMs;
    this.isLookingAhead = mayRun && isDry;
    if (isDry) this.#lookBeganAtMs = nowMs;
    else if (mayRun) this.#callBeganAtMs = nowMs;
    return mayRun;
  }

  noteTrip(durationMs: number): void {
    if (this.isLookingAhead) return;
    this.#tripCount += 1;
    if (this.#tripCount <= FREE_TRIPS_MAX) this.#endMs += durationMs;
    this.#callBeganAtMs += Math.max(0, durationMs - CHARGED_TRIP_MAX_MS);
  }

  /** A slow call is the last of its batch. */
  lastCallMs(nowMs: number): number {
    return Math.max(0, Math.round(nowMs - this.#callBeganAtMs));
  }
}
