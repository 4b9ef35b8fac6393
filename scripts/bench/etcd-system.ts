import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { startRealEtcd } from "../etcd/real-etcd.ts";
import { Stage } from "../etcd/stage.ts";
import { buildGoLoad, goLoadCommand, whyNoGoLoad } from "./go-load.ts";
import type { RunningSystem, System } from "./system.ts";
import type { Workload } from "./workloads.ts";
import { requireFreePorts } from "../terminal/own-ports.ts";

interface EtcdStatus {
  readonly Status: { readonly leader: number; readonly header: { readonly member_id: number } };
}

/** Three members of etcd, under the load of its official client. */
export class EtcdSystem implements System {
  readonly name = "etcd";
  readonly #basePort: number;

  constructor(basePort: number) {
    this.#basePort = basePort;
  }

  whyMissing(): string | null {
    return whyNoGoLoad("etcd", "etcdctl");
  }

  takes({ operation }: Workload): boolean {
    return operation !== "failover";
  }

  async start(): Promise<RunningSystem> {
    buildGoLoad();
    const folder = mkdtempSync(join(tmpdir(), "quorate-bench-etcd-"));
    await requireFreePorts(this.#basePort, 6);
    const stage = new Stage(folder, this.#basePort);
    const urls = await startRealEtcd(stage, { size: 3, flags: "--log-level error" });
    const endpoints = urls.map((url) => new URL(url).host).join(",");
    return {
      pids: () => {
        const pids = urls.map((_, at) => stage.servers.pid(`etcd${at + 1}`));
        return [...pids.splice(leaderIndex(stage, endpoints), 1), ...pids];
      },
      loadCommand: (workload) => goLoadCommand(endpoints, workload),
      stop: async () => {
        await stage[Symbol.asyncDispose]();
        rmSync(folder, { recursive: true, force: true });
      },
    };
  }
}

function leaderIndex({ terminal }: Stage, endpoints: string): number {
  const args = ["--endpoints", endpoints, "endpoint", "status", "-w", "json"];
  const printed = execFileSync("etcdctl", args, { env: terminal.environment, encoding: "utf8" });
  const statuses = JSON.parse(printed) as readonly EtcdStatus[];
  const index = statuses.findIndex(({ Status }) => Status.leader === Status.header.member_id);
  if (index < 0) throw new Error("etcd has no leader");
  return index;
}
