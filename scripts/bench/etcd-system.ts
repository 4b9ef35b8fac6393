import type { ChildProcess } from "node:child_process";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { buildGoLoad, goLoadCommand, whyNoGoLoad } from "./go-load.ts";
import type { RunningSystem, System } from "./system.ts";
import type { Workload } from "./workloads.ts";

const MEMBERS = 3;
const START_MS = 20_000;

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
    const members = new EtcdMembers(folder, this.#basePort);
    await members.start();
    return members;
  }
}

class EtcdMembers implements RunningSystem {
  readonly #folder: string;
  readonly #clientPorts: readonly number[];
  readonly #processes: ChildProcess[] = [];

  constructor(folder: string, basePort: number) {
    this.#folder = folder;
    this.#clientPorts = Array.from({ length: MEMBERS }, (_, at) => basePort + 2 * at);
  }

  async start(): Promise<void> {
    process.once("exit", this.#kill);
    const cluster = this.#clientPorts.map((port) => `m${port}=http://127.0.0.1:${port + 1}`);
    for (const port of this.#clientPorts) {
      const [client, peer] = [port, port + 1].map((one) => `http://127.0.0.1:${one}`) as [
        string,
        string,
      ];
      this.#processes.push(
        spawn(
          "etcd",
          [
            "--name",
            `m${port}`,
            "--data-dir",
            join(this.#folder, `m${port}`),
            "--listen-client-urls",
            client,
            "--advertise-client-urls",
            client,
            "--listen-peer-urls",
            peer,
            "--initial-advertise-peer-urls",
            peer,
            "--initial-cluster",
            cluster.join(","),
            "--initial-cluster-state",
            "new",
            "--log-level",
            "error",
          ],
          { stdio: "ignore" },
        ),
      );
    }
    const untilMs = performance.now() + START_MS;
    while (this.#leaderPort() === null) {
      if (performance.now() > untilMs) throw new Error("etcd has elected no leader in 20 s");
      await sleep(200);
    }
  }

  pids(): readonly number[] {
    const leader = this.#clientPorts.indexOf(this.#leaderPort() ?? 0);
    const pids = this.#processes.map(({ pid }) => pid ?? 0);
    return [...pids.splice(Math.max(0, leader), 1), ...pids];
  }

  loadCommand(workload: Workload): readonly [string, ...string[]] {
    return goLoadCommand(this.#endpoints(), workload);
  }

  async stop(): Promise<void> {
    const running = this.#processes.filter(({ exitCode }) => exitCode === null);
    const ended = running.map((one) => once(one, "exit"));
    this.#kill();
    await Promise.all(ended);
    rmSync(this.#folder, { recursive: true, force: true });
  }

  readonly #kill = (): void => {
    process.off("exit", this.#kill);
    for (const one of this.#processes) one.kill("SIGKILL");
  };

  #endpoints(): string {
    return this.#clientPorts.map((port) => `127.0.0.1:${port}`).join(",");
  }

  #leaderPort(): number | null {
    const { stdout } = spawnSync(
      "etcdctl",
      ["--endpoints", this.#endpoints(), "endpoint", "status", "-w", "json"],
      { env: { ...process.env, ETCDCTL_API: "3" }, encoding: "utf8" },
    );
    if (stdout === "") return null;
    const statuses = JSON.parse(stdout) as readonly EtcdStatus[];
    const found = statuses.find(({ Status }) => Status.leader === Status.header.member_id);
    if (found === undefined || statuses.length < MEMBERS) return null;
    return Number(found.Endpoint.split(":").at(-1));
  }
}

interface EtcdStatus {
  readonly Endpoint: string;
  readonly Status: { readonly leader: number; readonly header: { readonly member_id: number } };
}
