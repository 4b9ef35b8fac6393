/** The clients that try to exhaust the nodes. It runs as a process of its own until it is killed. */
import { setTimeout as sleep } from "node:timers/promises";
import { SeededRandom } from "@quorate/wire/random";
import { ETCD_HABITS } from "./etcd-habits.ts";
import type { GreedyPlan, Habit, Scene } from "./greedy-plan.ts";
import { NATIVE_HABITS } from "./native-habits.ts";

/** A habit starts over after this long, so that its memory is freed and taken again. */
const ROUND_MS = 8000;

const plan = JSON.parse(process.argv[2] ?? "") as GreedyPlan;
const counts: Record<string, number> = {};

async function repeat(name: string, habit: Habit, scene: Omit<Scene, "signal" | "count">) {
  const count = (what: string): void => {
    counts[what] = (counts[what] ?? 0) + 1;
  };
  await sleep(scene.random.below(ROUND_MS / 4));
  for (;;) {
    const round = new AbortController();
    const ended = habit({ ...scene, signal: round.signal, count }).catch(() =>
      count(`${name} cut`),
    );
    await Promise.all([sleep(ROUND_MS), Promise.race([ended, sleep(4 * ROUND_MS)])]);
    round.abort();
  }
}

const habits = Object.entries({ ...ETCD_HABITS, ...NATIVE_HABITS });
for (const [at, node] of plan.nodes.entries()) {
  // Every node has a user and a stranger, and the leader has a second user.
  const users = Object.entries(plan.users).filter((_, index) => at === 0 || index % 2 === 0);
  for (const [user, tls] of users) {
    for (const [name, habit] of habits) {
      if (plan.only.length > 0 && !plan.only.includes(name)) continue;
      const random = new SeededRandom(`${plan.seed} ${at} ${user} ${name}`);
      void repeat(name, habit, { node, tls, random, revision: plan.revision });
    }
  }
}
setInterval(() => process.send?.(counts), 1000);
process.on("disconnect", () => process.exit());
