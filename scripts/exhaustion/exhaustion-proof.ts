import assert from "node:assert/strict";
import { eventually } from "@quorate/testkit/eventually";
import { scrape } from "../../packages/node/test/monitoring/scrape.ts";
import { memoryBytes } from "../bench/costs.ts";
import { report } from "../deploy/terminal.ts";
import { addGreedyUsers, startFlood } from "./flood.ts";
import type { GreedyPlan } from "./greedy-plan.ts";
import type { LimitedCluster, LimitedNode } from "./limited-cluster.ts";
import { runSteadyClient } from "./steady-client.ts";

const MIB = 1024 * 1024;

export interface ProofOptions extends Pick<GreedyPlan, "seed" | "only"> {
  readonly durationMs: number;
}

export async function proveExhaustion(
  cluster: LimitedCluster,
  options: ProofOptions,
): Promise<void> {
  await cluster.start();
  const { admin, clusterKey } = cluster;
  const app = await cluster.addUser("app", "--read data/ --readwrite app/");
  const users = await addGreedyUsers(cluster);
  await cluster.fill();
  const before = await cluster.leaderStatus();
  report("ok", `${cluster.nodes.length} secure nodes hold ${mib(before.storeBytes ?? 0)} each`);
  await using flood = startFlood(cluster, before, { ...options, users });
  const { nodes } = flood;
  const steady = await runSteadyClient({
    ...options,
    ...app,
    nodes,
    clusterKey,
    credentials: app.path,
  });
  await flood.stop();
  for (const node of cluster.nodes) await checkNode(node, options.only.length === 0);
  for (const { native } of nodes) {
    assert.equal(
      (await admin.status(native)).currentTerm,
      before.currentTerm,
      "there was an election",
    );
  }
  report("ok", "no node was killed, and there was no election");
  assert.deepEqual(steady.failures, [], "requests of the well-behaved client failed");
  const slowest = `the slowest took ${Math.round(steady.slowestMs)} ms`;
  report("ok", `all ${steady.requests} steps of the well-behaved client succeeded; ${slowest}`);
}

export async function checkNode(
  { daemon, http }: LimitedNode,
  mustExhaustBudget: boolean,
): Promise<void> {
  assert.ok(daemon.isRunning, `${daemon.id} ended with ${daemon.lastExit}\n${daemon.outputTail}`);
  const samples = await eventually(`${daemon.id} to get its budget back`, async () => {
    const all = await scrape(http);
    return sumMetric(all, "memory_budget_used_bytes") < MIB ? all : null;
  });
  const refusals = sumMetric(samples, "memory_budget_refusals_total");
  const disconnects = sumMetric(samples, "memory_budget_disconnects_total");
  const facts = [
    `peak ${mib(memoryBytes(daemon.pid, "VmHWM"))}`,
    `budget ${mib(sumMetric(samples, "memory_budget_bytes"))}`,
    `${refusals} refusals`,
    `${disconnects} disconnects`,
    `${daemon.log.length} log lines`,
    formatLoopDelay(samples),
  ];
  report("ok", `${daemon.id}: ${facts.join(", ")}`);
  assert.ok(!mustExhaustBudget || refusals > 0, `the load did not fill the budget of ${daemon.id}`);
}

function formatLoopDelay(samples: ReadonlyMap<string, number>): string {
  const count = samples.get("event_loop_delay_seconds_count") ?? 0;
  const [bound] = [...samples]
    .filter(
      ([name, within]) => name.startsWith("event_loop_delay_seconds_bucket") && within === count,
    )
    .map(([name]) => /le="(?<seconds>[^"]+)"/u.exec(name)?.groups?.["seconds"]);
  return `event loop delays up to ${bound} s`;
}

function sumMetric(samples: ReadonlyMap<string, number>, metric: string): number {
  return [...samples].reduce(
    (sum, [name, value]) => sum + (name.startsWith(metric) ? value : 0),
    0,
  );
}

function mib(bytes: number): string {
  return `${Math.round(bytes / MIB)} MiB`;
}
