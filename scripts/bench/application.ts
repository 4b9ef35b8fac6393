import { fileURLToPath } from "node:url";
import { LocalNodes } from "../measure/local-nodes.ts";
import { nativeLoadCommand, fetchPids } from "./quorate-system.ts";
import { describe } from "./report.ts";
import { runBench } from "./run.ts";
import type { RunningSystem } from "./system.ts";
import { APPLICATION_WORKLOADS } from "./workloads.ts";

const MODULE = fileURLToPath(import.meta.resolve("./register-application.ts"));

export interface ApplicationPlan {
  readonly clone: string;
  readonly basePort: number;
  readonly rounds: number;
}

/** Measures commands and queries beside puts and gets, all on one cluster. Returns the report. */
export async function benchApplication({
  clone,
  basePort,
  rounds,
}: ApplicationPlan): Promise<string> {
  const nodes = new LocalNodes(clone, basePort, false, ["--app", MODULE]);
  const start = async (): Promise<RunningSystem> => {
    const pids = await fetchPids(nodes);
    return {
      pids: () => pids,
      loadCommand: (workload) => nativeLoadCommand(clone, nodes.endpoints, workload),
      stop: () => Promise.resolve(),
    };
  };
  try {
    const measured = await runBench({
      systems: [{ name: "quorate", unavailableReason: () => null, start }],
      workloads: APPLICATION_WORKLOADS,
      rounds,
      onProgress: (text) => void process.stderr.write(`${text}\n`),
    });
    return describe(measured, ["quorate"]);
  } finally {
    await nodes.remove();
  }
}
