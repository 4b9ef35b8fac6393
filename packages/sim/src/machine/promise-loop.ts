import { setImmediate as nextTurn } from "node:timers/promises";

/**
 * The real `queueMicrotask`. A test replaces the global function to prove that simulated code never
 * calls it, so this module keeps its own reference.
 */
const { queueMicrotask } = globalThis;

/**
 * Lets promises settle between simulated events: the microtask queue drains before time advances.
 * JavaScript specifies the order of microtasks, so runs stay deterministic.
 */
export class PromiseLoop {
  #rejection: { readonly reason: unknown } | null = null;
  readonly #onRejection = (reason: unknown): void => this.fail(reason);

  /** From now on, an unhandled rejection fails this simulation. */
  start(): void {
    process.on("unhandledRejection", this.#onRejection);
  }

  async stop(): Promise<void> {
    await nextTurn();
    process.off("unhandledRejection", this.#onRejection);
  }

  /** Fails the run with `reason`. */
  fail(reason: unknown): void {
    this.#rejection ??= { reason };
  }

  /** Resolves once the microtask queue is empty. Rejects with the reason given to {@link fail}. */
  settle(): Promise<void> {
    return new Promise((resolve, reject) => {
      process.nextTick(() => {
        if (this.#rejection === null) resolve();
        else reject(this.#rejection.reason);
      });
    });
  }

  /**
   * Calls `step` until it returns false, and lets promises settle after each call. Equivalent to
   * awaiting {@link settle} in a loop, but avoids creating a promise per step, which is slow under
   * node:test.
   */
  async repeat(step: () => boolean): Promise<void> {
    await new Promise<void>((resolve, reject) => {
      const settled = (shouldContinue: boolean): void => {
        if (shouldContinue && this.#rejection === null) queueMicrotask(next);
        else resolve();
      };
      const next = (): void => {
        try {
          process.nextTick(settled, step());
        } catch (error) {
          reject(error);
        }
      };
      next();
    });
    await this.throwIfRejected();
  }

  /** Throws any unhandled rejection. Node.js reports those only after a turn of its event loop. */
  async throwIfRejected(): Promise<void> {
    await nextTurn();
    if (this.#rejection !== null) throw this.#rejection.reason;
  }
}
