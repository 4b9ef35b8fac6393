/** The clients that try to exhaust the nodes. It runs as a process of its own until it is killed. */
import { setTimeout as sleep } from "node:timers/promises";
import { SeededRandom } from "@quorate/wire/random";
import { ETCD_WORKLOADS } from "./etcd-workloads.ts";
import type { GreedyPlan, Workload, WorkloadContext } from "./greedy-plan.ts";
import { NATIVE_WORKLOADS } from "./native-workloads.ts";

/** A workload starts over after this long, so that its memory is freed and allocated again. */
const ROUND_MS = 8000;

const plan = JSON.parse(process.argv[2] ?? "") as GreedyPlan;
const counts: Record<string, number> = {};

async function repeat(
  name: string,
  workload: Workload,
  context: Omit<WorkloadContext, "signal" | "count">,
) {
  const count = (what: string): void => {
    counts[what] = (counts[what] ?? 0) + 1;
  };
  await sleep(context.random.below(ROUND_MS / 4));
  for (;;) {
    const round = new AbortController();
    const ended = workload({ ...context, signal: round.signal, count }).catch(() =>
      count(`${name} cut`),
    );
    await Promise.all([sleep(ROUND_MS), Promise.race([ended, sleep(4 * ROUND_MS)])]);
    round.abort();
  }
}

const workloads = Object.entries({ ...ETCD_WORKLOADS, ...NATIVE_WORKLOADS });
for (const [at, node] of plan.nodes.entries()) {
  // Every node is loaded by one user and one anonymous client, and the leader by a second user.
  const users = Object.entries(plan.users).filter((_, index) => at === 0 || index % 2 === 0);
  for (const [user, tls] of users) {
    for (const [name, workload] of workloads) {
      if (plan.only.length > 0 && !plan.only.includes(name)) continue;
      const random = new SeededRandom(`${plan.seed} ${at} ${user} ${name}`);
      void repeat(name, workload, { node, tls, random, revision: plan.revision });
    }
  }
}
setInterval(() => process.send?.(counts), 1000);
process.on("disconnect", () => process.exit());
