import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { freemem } from "node:os";
import { createInterface } from "node:readline";
import type { Costs } from "./costs.ts";
import { costsSince, readCostCounters } from "./costs.ts";
import type { LoadFigures, RunningSystem, System } from "./system.ts";
import type { Workload } from "./workloads.ts";

/** One workload on one system in one round. */
export interface Measurement {
  readonly system: string;
  readonly workload: string;
  readonly round: number;
  readonly figures: LoadFigures;
  /** Null if nodes were replaced during the measurement. */
  readonly costs: Costs | null;
}

export interface BenchPlan {
  readonly systems: readonly System[];
  readonly workloads: readonly Workload[];
  readonly rounds: number;
  readonly onProgress: (text: string) => void;
}

/**
 * Measures each workload on one system at a time, so that all run under the same machine
 * conditions. Every measurement has a fresh cluster, so earlier writes do not affect it.
 */
export async function runBench(plan: BenchPlan): Promise<Measurement[]> {
  const measured: Measurement[] = [];
  for (let round = 1; round <= plan.rounds; round += 1) {
    for (const workload of plan.workloads) {
      const eligible = plan.systems.filter((one) => one.supports?.(workload) ?? true);
      // Skip a workload that the first system cannot run: the others are measured only for
      // comparison with it.
      for (const system of eligible[0] === plan.systems[0] ? eligible : []) {
        plan.onProgress(`round ${round} of ${plan.rounds}: ${workload.name}, ${system.name}`);
        const running = await system.start(workload);
        try {
          warmMemory(workload);
          const result = await measure(running, workload);
          measured.push({ system: system.name, workload: workload.name, round, ...result });
        } finally {
          await running.stop();
        }
      }
    }
  }
  return measured;
}

/** The approximate number of copies of a value in the memory and page cache of three nodes. */
const COPIES = 9;

/**
 * A virtual machine returns idle memory to its host, and is slow to get it back. That made a system
 * that ran right after another a third faster with large values. So the memory is touched before
 * each measurement.
 */
function warmMemory({ operation, warmUp, total, valueBytes }: Workload): void {
  if (operation !== "put" && operation !== "overwrite") return;
  const bytes = Math.min(COPIES * (warmUp + total) * valueBytes, freemem() / 2);
  execFileSync(process.execPath, ["--eval", `Buffer.alloc(${bytes}, 1)`]);
}

type Result = Pick<Measurement, "figures" | "costs">;

async function measure(running: RunningSystem, workload: Workload): Promise<Result> {
  if (workload.operation === "failover" && running.failOver !== undefined) {
    return { figures: running.failOver(workload.total), costs: null };
  }
  const pids = running.pids();
  const { figures, spent } = await runLoad(running.loadCommand(workload), () => {
    const before = readCostCounters(pids);
    return () => costsSince(before, pids, workload.total);
  });
  return { figures, costs: spent };
}

/** Calls `startMeter` after the warm-up, and the function that it returns after the last request. */
export async function runLoad<Spent>(
  [program, ...args]: readonly [string, ...string[]],
  startMeter: () => () => Spent,
): Promise<{ figures: LoadFigures; spent: Spent }> {
  const child = spawn(program, args, { stdio: ["ignore", "pipe", "inherit"] });
  const kill = (): void => void child.kill();
  process.once("exit", kill);
  const ended = once(child, "exit").finally(() => process.off("exit", kill));
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  await lines.next();
  const readMeter = startMeter();
  const last = await lines.next();
  const spent = readMeter();
  await ended;
  if (last.done === true) throw new Error("the load ended without a result");
  return { figures: JSON.parse(last.value) as LoadFigures, spent };
}
