import type { ChildProcess } from "node:child_process";
import { fork } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { RunningSystem, System } from "./system.ts";
import type { Workload } from "./workloads.ts";

const PROGRAM = join(import.meta.dirname, "ceiling-program.ts");
/** It has entries in memory only once, and no flow control: large ones say nothing. */
const VALUE_MAX_BYTES = 4096;

/** The same sockets and disk writes without any Raft: what is left to gain. */
export class CeilingSystem implements System {
  readonly name = "ceiling";

  whyMissing(): string | null {
    return null;
  }

  takes({ operation, valueBytes, rate }: Workload): boolean {
    return operation === "put" && valueBytes <= VALUE_MAX_BYTES && rate === undefined;
  }

  async start(): Promise<RunningSystem> {
    const folder = mkdtempSync(join(tmpdir(), "quorate-bench-ceiling-"));
    const processes: ChildProcess[] = [];
    const begin = async (role: string, ports: readonly string[]): Promise<string> => {
      const child = fork(PROGRAM, [role, folder, ...ports]);
      processes.push(child);
      const [port] = (await once(child, "message")) as [number];
      return String(port);
    };
    const endAll = (): void => {
      process.off("exit", endAll);
      for (const child of processes) child.kill("SIGKILL");
    };
    process.once("exit", endAll);
    const followers = [await begin("follower", []), await begin("follower", [])];
    const port = await begin("leader", followers);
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
        endAll();
        await Promise.all(ended);
        rmSync(folder, { recursive: true, force: true });
      },
    };
  }
}
