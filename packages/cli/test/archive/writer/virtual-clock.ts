import { setImmediate as settle } from "node:timers/promises";

/** Time for promises: it jumps to the next timer once all continuations have run. */
export class VirtualClock {
  #nowMs = 0;
  /** Sorted, with the next one last. */
  readonly #timers: { dueMs: number; fire: () => void }[] = [];

  nowMs(): number {
    return this.#nowMs;
  }

  sleep(durationMs: number, signal?: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      const onAbort = (): void => reject(signal?.reason as Error);
      signal?.addEventListener("abort", onAbort);
      const dueMs = this.#nowMs + durationMs;
      const fire = (): void => {
        signal?.removeEventListener("abort", onAbort);
        resolve();
      };
      const at = this.#timers.findLastIndex((timer) => timer.dueMs > dueMs) + 1;
      this.#timers.splice(at, 0, { dueMs, fire });
    });
  }

  async pass(durationMs: number): Promise<void> {
    const untilMs = this.#nowMs + durationMs;
    for (;;) {
      await settle();
      const next = this.#timers.at(-1);
      if (next === undefined || next.dueMs > untilMs) break;
      this.#timers.pop();
      this.#nowMs = next.dueMs;
      next.fire();
    }
    this.#nowMs = untilMs;
  }
}
