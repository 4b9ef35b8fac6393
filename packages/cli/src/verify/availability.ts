/** Tracks how long clients wait for an acknowledged write. Times are in ms. */
export class Availability {
  readonly #waiters = new Set<{ sinceMs: number; resolve: (tookMs: number) => void }>();
  #lastAcknowledgedMs: number;
  #longestGapMs = 0;

  constructor(startedMs: number) {
    this.#lastAcknowledgedMs = startedMs;
  }

  /** A write that was called at `callMs` was acknowledged at `returnMs`. */
  acknowledged(callMs: number, returnMs: number): void {
    this.#longestGapMs = Math.max(this.#longestGapMs, returnMs - this.#lastAcknowledgedMs);
    this.#lastAcknowledgedMs = Math.max(this.#lastAcknowledgedMs, returnMs);
    for (const waiter of this.#waiters) {
      if (waiter.sinceMs > callMs) continue;
      this.#waiters.delete(waiter);
      waiter.resolve(returnMs - waiter.sinceMs);
    }
  }

  /**
   * Waits until a write that was called at or after `sinceMs` is acknowledged. `served` then
   * resolves with the time that has passed since `sinceMs`.
   */
  nextFrom(sinceMs: number): { readonly served: Promise<number>; cancel(): void } {
    const { promise, resolve } = Promise.withResolvers<number>();
    const waiter = { sinceMs, resolve };
    this.#waiters.add(waiter);
    return { served: promise, cancel: () => this.#waiters.delete(waiter) };
  }

  /** The longest time without an acknowledged write, from the start to `untilMs`. */
  longestGapMs(untilMs: number): number {
    return Math.max(this.#longestGapMs, untilMs - this.#lastAcknowledgedMs);
  }
}
