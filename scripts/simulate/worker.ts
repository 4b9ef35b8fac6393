/** Runs seeds one at a time on a worker thread, so that the main thread stays responsive. */
import { parentPort } from "node:worker_threads";
import { CANARY, simulate } from "@quorate/sim";
import type { SeedJob } from "./seed-pool.ts";

parentPort?.on("message", ({ seed, overrides, canary }: SeedJob) => {
  void run(seed, { overrides, ...(canary ? { parts: CANARY } : {}) });
});

async function run(...args: Parameters<typeof simulate>): Promise<void> {
  const result = await simulate(...args);
  parentPort?.postMessage({ ...result, coverage: result.coverage.toJSON() });
}
