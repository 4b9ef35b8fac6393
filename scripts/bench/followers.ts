/*
 * Compares two builds by running them as followers of one leader. They do the same work at the same
 * time, so the ratio of their CPU times is reproducible even on a machine that is too noisy to
 * compare throughput.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { QuorateClient } from "@quorate/client/lib";
import { eventually } from "@quorate/testkit/eventually";
import { processorUs } from "./costs.ts";
import { nativeLoadCommand } from "./quorate-system.ts";
import type { FollowerRound } from "./report.ts";
import { runLoad } from "./run.ts";
import type { Workload } from "./workloads.ts";
import { requireFreePorts } from "../terminal/own-ports.ts";

const SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;
const FLAGS = [
  "--bootstrap",
  "--cluster-id=bench",
  // A busy machine must not cause an election.
  "--election-timeout-ms=1500",
  // Avoid snapshots: nodes take them at different times, so only one follower might pay for one
  // during the measurement.
  `--snapshot-log-bytes=${2 ** 30}`,
];

export interface FollowerPlan {
  /** The folders of two built clones. Ours also provides the leader and the clients. */
  readonly ours: string;
  readonly theirs: string;
  readonly basePort: number;
  readonly rounds: number;
}

export function isReplicated({ operation }: Workload): boolean {
  return ["put", "txn", "counter", "lock"].includes(operation);
}

/** The builds swap places after each round, because a leader always sends to the same follower first. */
export async function compareFollowers(
  { ours, theirs, basePort, rounds }: FollowerPlan,
  workload: Workload,
): Promise<FollowerRound[]> {
  const measured: FollowerRound[] = [];
  for (let round = 1; round <= rounds; round += 1) {
    const swapOnEvenRound = <T>(pair: T[]): T[] => (round % 2 === 0 ? pair.toReversed() : pair);
    const spent = await withNodes(
      [ours, ...swapOnEvenRound([ours, theirs])],
      basePort,
      (endpoints) => measureFollowers(ours, endpoints, workload),
    );
    const [oursUs = Number.NaN, theirsUs = Number.NaN] = swapOnEvenRound(spent);
    measured.push({ oursUs, theirsUs });
    process.stderr.write(
      `round ${round} of ${rounds}: ${workload.name}, ${(theirsUs / oursUs).toFixed(2)}\n`,
    );
  }
  return measured;
}

/** Runs a fresh cluster with one node of each clone. */
async function withNodes<T>(
  clones: readonly string[],
  basePort: number,
  use: (endpoints: readonly string[]) => Promise<T>,
): Promise<T> {
  const folder = mkdtempSync(join(tmpdir(), "quorate-followers-"));
  await requireFreePorts(basePort, clones.length);
  const endpoints = clones.map((_, at) => `127.0.0.1:${basePort + at}`);
  const members = endpoints.map((endpoint, at) => `n${at + 1}=${endpoint}`).join(",");
  const nodes = clones.map((clone, at) => {
    const nodeFlags = [`--name=n${at + 1}`, `--data-dir=${join(folder, String(at))}`];
    const flags = [...nodeFlags, `--initial-cluster=${members}`, ...FLAGS, "--log-level=error"];
    // As under `quorate up`, each node gets its own process session, which Linux schedules as one
    // group.
    return spawn(join(clone, "node_modules/.bin/quorated"), flags, {
      detached: true,
      stdio: ["ignore", 2, 2],
    });
  });
  const exits = nodes.map((node) => once(node, "exit"));
  const kill = (): void => nodes.forEach((node) => node.kill("SIGKILL"));
  for (const signal of SIGNALS) process.on(signal, kill);
  try {
    const stopped = Promise.race(exits).then(() => {
      throw new Error(nodes.some(({ killed }) => killed) ? "interrupted" : "a node has stopped");
    });
    return await Promise.race([use(endpoints), stopped]);
  } finally {
    kill();
    await Promise.allSettled(exits);
    rmSync(folder, { recursive: true, force: true });
    for (const signal of SIGNALS) process.off(signal, kill);
  }
}

/** Makes the first node the leader, and returns the CPU time per request of each other one. */
async function measureFollowers(
  clone: string,
  endpoints: readonly string[],
  workload: Workload,
): Promise<number[]> {
  await using client = new QuorateClient({ endpoints, timeoutMs: 30_000 });
  const statuses = () => Promise.all(endpoints.map((endpoint) => client.status(endpoint)));
  await client.put("ready", "");
  const before = await eventually("n1 to lead", async () => {
    const all = await statuses();
    if (all.every(({ leaderId }) => leaderId === "n1")) return all;
    await client.moveLeader("n1");
    return undefined;
  });
  const { figures, spent } = await runLoad(nativeLoadCommand(clone, endpoints, workload), () => {
    const started = before.slice(1).map(({ pid }) => ({ pid, us: processorUs(pid) }));
    return () => started.map(({ pid, us }) => (processorUs(pid) - us) / workload.total);
  });
  const hadElection = (await statuses()).some((one) => one.currentTerm !== before[0]?.currentTerm);
  if (figures.failed > 0 || hadElection) {
    throw new Error("requests failed or the leader changed; try again on a quieter machine");
  }
  return spent;
}
