import { SimProcess } from "../../../sim/src/machine/sim-process.ts";
import { SimScheduler } from "../../../sim/src/machine/sim-scheduler.ts";
import { SuspendAwareClock } from "../../src/server/suspend-aware-clock.ts";

/** The clock of a process on a machine that can be suspended. */
export class Machine {
  readonly process: SimProcess;
  readonly clock: SuspendAwareClock;
  readonly #scheduler = new SimScheduler();

  constructor() {
    this.process = new SimProcess(this.#scheduler, 1, () => undefined);
    this.clock = new SuspendAwareClock(this.process, () => this.process.uptimeMs());
  }

  pass(durationMs: number): void {
    let reached = false;
    this.#scheduler.schedule(durationMs * 1000, () => {
      reached = true;
    });
    while (!reached) this.#scheduler.runNext();
  }

  sleep(durationMs: number): void {
    this.process.pause(true);
    this.pass(durationMs);
    this.process.resume();
  }
}
