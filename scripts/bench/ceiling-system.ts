import type { ChildProcess } from "node:child_process";
import { fork } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { RunningSystem, System } from "./system.ts";
import type { Workload } from "./workloads.ts";

const PROGRAM = join(import.meta.dirname, "ceiling-program.ts");
/**
 * The program keeps only one copy of an entry in memory and has no flow control, so results for
 * larger values are meaningless.
 */
const VALUE_MAX_BYTES = 4096;

/** An upper bound on performance: the same sockets and disk writes, without Raft. */
export class CeilingSystem implements System {
  readonly name = "ceiling";

  unavailableReason(): string | null {
    return null;
  }

  supports({ operation, valueBytes, rate }: Workload): boolean {
    return operation === "put" && valueBytes <= VALUE_MAX_BYTES && rate === undefined;
  }

  async start(): Promise<RunningSystem> {
    const folder = mkdtempSync(join(tmpdir(), "quorate-bench-ceiling-"));
    const processes: ChildProcess[] = [];
    const startProcess = async (role: string, ports: readonly string[]): Promise<string> => {
      const child = fork(PROGRAM, [role, folder, ...ports]);
      processes.push(child);
      const [port] = (await once(child, "message")) as [number];
      return String(port);
    };
    const killAll = (): void => {
      process.off("exit", killAll);
      for (const child of processes) child.kill("SIGKILL");
    };
    process.once("exit", killAll);
    const followers = [await startProcess("follower", []), await startProcess("follower", [])];
    const port = await startProcess("leader", followers);
    const [one, other, leader] = processes.map(({ pid }) => pid ?? 0) as [number, number, number];
    return {
      pids: () => [leader, one, other],
      loadCommand: (workload) => [
        process.execPath,
        PROGRAM,
        "client",
        JSON.stringify(workload),
        port,
      ],
      stop: async () => {
        const ended = processes.map((child) => once(child, "exit"));
        killAll();
        await Promise.all(ended);
        rmSync(folder, { recursive: true, force: true });
      },
    };
  }
}
