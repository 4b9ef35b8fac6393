import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type MemberHost, startRealEtcd } from "../etcd/real-etcd.ts";
import { Testbed } from "../etcd/testbed.ts";
import { buildGoLoad, goLoadCommand, checkGoLoadTools } from "./go-load.ts";
import type { HostedCluster, RunningSystem, System } from "./system.ts";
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

  unavailableReason(): string | null {
    return checkGoLoadTools("etcd", "etcdctl");
  }

  supports({ operation }: Workload): boolean {
    return operation !== "failover";
  }

  start(): Promise<RunningSystem> {
    return this.startOn([]);
  }

  async startOn(hosts: readonly MemberHost[]): Promise<RunningSystem & HostedCluster> {
    buildGoLoad();
    const folder = mkdtempSync(join(tmpdir(), "quorate-bench-etcd-"));
    await requireFreePorts(this.#basePort, 6);
    const testbed = new Testbed(folder, this.#basePort);
    const urls = await startRealEtcd(testbed, { size: 3, flags: "--log-level error", hosts });
    const endpoints = urls.map((url) => new URL(url).host).join(",");
    return {
      pids: () => {
        const pids = urls.map((_, at) => testbed.servers.pid(`etcd${at + 1}`));
        return [...pids.splice(leaderIndex(testbed, endpoints), 1), ...pids];
      },
      findLeader: () => {
        const at = leaderIndex(testbed, endpoints);
        return Promise.resolve({ at, pid: testbed.servers.pid(`etcd${at + 1}`) });
      },
      loadCommand: (workload) => goLoadCommand(endpoints, workload),
      stop: async () => {
        await testbed[Symbol.asyncDispose]();
        rmSync(folder, { recursive: true, force: true });
      },
    };
  }
}

function leaderIndex({ terminal }: Testbed, endpoints: string): number {
  const args = ["--endpoints", endpoints, "endpoint", "status", "-w", "json"];
  const printed = execFileSync("etcdctl", args, { env: terminal.environment, encoding: "utf8" });
  const statuses = JSON.parse(printed) as readonly EtcdStatus[];
  const index = statuses.findIndex(({ Status }) => Status.leader === Status.header.member_id);
  if (index < 0) throw new Error("etcd has no leader");
  return index;
}
