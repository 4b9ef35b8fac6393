import type { Clock } from "../../../../ports/clock.ts";

/** A step takes up to about five milliseconds. */
const STEPS_PER_ITERATION = 4;

/** Bounds the steps of long reads in each event loop iteration. Connections take turns. */
export class StepQueue {
  /** How many steps have been taken. */
  count = 0;
  readonly #clock: Clock;
  readonly #waiting = new Map<object, Set<() => void>>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Resolves in a later iteration, when the caller may take one step. */
  turn(connection: object): Promise<void> {
    return new Promise((resolve) => {
      if (this.#waiting.size === 0) this.#clock.soon(() => this.#run());
      this.#waiting.set(connection, (this.#waiting.get(connection) ?? new Set()).add(resolve));
    });
  }

  #run(): void {
    let left = STEPS_PER_ITERATION;
    for (const [connection, steps] of this.#waiting) {
      if (left-- === 0) return this.#clock.soon(() => this.#run());
      const [step] = steps as Set<() => void> & [() => void];
      steps.delete(step);
      this.#waiting.delete(connection);
      if (steps.size > 0) this.#waiting.set(connection, steps);
      this.count += 1;
      step();
    }
  }
}
