import type { Clock } from "../../../../ports/clock.ts";
import { WORK_BUDGET_PER_TURN } from "../../../../ports/work.ts";
import { TurnQueue } from "../../../../service/turn-queue.ts";

/**
 * Long reads run in steps of up to about five milliseconds. This many steps run per event loop
 * iteration.
 */
const STEPS_PER_ITERATION = 4;

/**
 * Limits how many steps of long reads run in each event loop iteration. Connections are served
 * round-robin.
 */
export class StepQueue {
  /** How many steps have been taken. */
  stepsTaken = 0;
  readonly #turns: TurnQueue;

  constructor(clock: Clock) {
    this.#turns = new TurnQueue(clock);
  }

  /**
   * Resolves in a later event loop iteration, when the caller may run one step. Each step is
   * charged an equal share of `WORK_BUDGET_PER_TURN`, the work budget of one iteration.
   */
  awaitTurn(connection: object): Promise<void> {
    return new Promise((resolve) => {
      this.#turns.add(connection, () => {
        this.#turns.charge(WORK_BUDGET_PER_TURN / STEPS_PER_ITERATION);
        this.stepsTaken += 1;
        resolve();
      });
    });
  }
}
