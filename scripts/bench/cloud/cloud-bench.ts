/** Compares this clone with etcd on emulated network disks and links. */
import { execFileSync } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";
import {
  disconnectFromParent,
  findIsolation,
  isIsolated,
  onParentStop,
  runIsolated,
  setUpNamespaces,
} from "../../chaos/isolation.ts";
import { INTERRUPTED } from "../../terminal/read-options.ts";
import { EtcdSystem } from "../etcd-system.ts";
import { buildGoLoad } from "../go-load.ts";
import { runLoad } from "../run.ts";
import type { HostedCluster, LoadFigures } from "../system.ts";
import { LEGEND } from "../tables.ts";
import { deployQuorate } from "./deployed-quorate.ts";
import { buildCloudHardware, EmulatedCloud, findMissingForCloud } from "./emulated-cloud.ts";
import {
  CLOUD_ROWS,
  type CloudMeasurement,
  type CloudRow,
  DISK_PAUSE_MS,
  formatCloudTable,
  formatFigure,
} from "./rows.ts";

export interface CloudPlan {
  /** The program that runs again inside the namespaces. */
  readonly script: string;
  readonly basePort: number;
  readonly rounds: number;
}

const SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;
const FAULT_AFTER_MS = 300;
/** The namespaces have their own, in memory, so no file outlives them. */
const FOLDER = "/run";

function report(text: string): void {
  process.stderr.write(`${text}\n`);
}

/** Returns the exit code. */
export async function benchCloud(plan: CloudPlan): Promise<number> {
  if (!isIsolated()) return await startIsolated(plan);
  const interrupt = (): never => process.exit(INTERRUPTED);
  for (const signal of SIGNALS) process.on(signal, interrupt);
  onParentStop(interrupt);
  await setUpNamespaces();
  process.env["TMPDIR"] = FOLDER;
  await using cloud = await EmulatedCloud.create(FOLDER);
  const table = formatCloudTable(await measureRounds(cloud, plan));
  const [version] = execFileSync("etcd", ["--version"], { encoding: "utf8" }).split("\n");
  const precision = `The emulator was late by ${cloud.lateMs} ms at most.`;
  process.stdout.write(`${version}\n${table}\n\n${LEGEND}\n${precision}\n`);
  disconnectFromParent();
  return 0;
}

async function startIsolated({ script, basePort }: CloudPlan): Promise<number> {
  const { found, why } = await findIsolation();
  const missing = [
    ...findMissingForCloud(),
    new EtcdSystem(basePort).unavailableReason(),
    found === null ? why : null,
    found?.isolation === "mounts" ? "there are no network namespaces" : null,
  ].filter((reason) => reason !== null);
  for (const reason of missing) report(`error: ${reason}`);
  if (found === null || missing.length > 0) return 1;
  report("building the emulator and etcd's load, and formatting the disks");
  buildCloudHardware();
  buildGoLoad();
  const run = runIsolated(found, script);
  for (const signal of SIGNALS) process.on(signal, run.stop);
  return await run.exitCode;
}

async function measureRounds(
  cloud: EmulatedCloud,
  { basePort, rounds }: CloudPlan,
): Promise<CloudMeasurement[]> {
  const systems = [
    ["Quorate", () => deployQuorate(cloud.hosts)],
    ["etcd", () => new EtcdSystem(basePort).startOn(cloud.hosts)],
  ] as const;
  const measured: CloudMeasurement[] = [];
  for (let round = 1; round <= rounds; round += 1) {
    for (const [system, start] of systems) {
      report(`round ${round} of ${rounds}: ${system}`);
      const cluster = await start();
      try {
        for (const row of CLOUD_ROWS) {
          const figures = await measureRow(cloud, cluster, row);
          report(`  ${row.title}: ${formatFigure(row, [figures])}`);
          measured.push({ row, system, figures });
        }
      } finally {
        await cluster.stop();
      }
      await cloud.removeData();
    }
  }
  return measured;
}

async function measureRow(
  cloud: EmulatedCloud,
  cluster: HostedCluster,
  row: CloudRow,
): Promise<LoadFigures> {
  await cloud.setDelays(row.delays);
  const injectFault = await prepareFault(cloud, cluster, row);
  const load: [string, ...string[]] = [
    ...cluster.loadCommand({ name: row.title, title: row.title, ...row.load }),
  ];
  if (row.isClientDistant === true) load.unshift(...cloud.distantPrefix);
  const { figures, spent: injected } = await runLoad(load, () => {
    const injecting = sleep(FAULT_AFTER_MS).then(injectFault);
    return () => injecting;
  });
  await injected;
  return figures;
}

/** Looks for the leader before the load begins, because that takes processor time. */
async function prepareFault(
  cloud: EmulatedCloud,
  cluster: HostedCluster,
  { fault }: CloudRow,
): Promise<() => unknown> {
  if (fault === undefined) return () => undefined;
  const leader = await cluster.findLeader();
  if (fault === "leaderFreezes") return () => process.kill(leader.pid, "SIGSTOP");
  const paused = fault === "allDisksPause" ? [...cloud.hosts.keys()] : [leader.at];
  return () => Promise.all(paused.map((at) => cloud.pauseDisk(at, DISK_PAUSE_MS)));
}
