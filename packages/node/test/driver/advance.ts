import type { SimScheduler } from "../../../sim/src/machine/sim-scheduler.ts";

/** Runs the events of the next `forUs` simulated microseconds. */
export function advance(scheduler: SimScheduler, forUs: number): void {
  const end = { isReached: false };
  scheduler.schedule(forUs, () => {
    end.isReached = true;
  });
  while (!end.isReached) scheduler.runNext();
}
