import assert from "node:assert/strict";
import { fork } from "node:child_process";
import { once } from "node:events";
import { setPriority } from "node:os";
import { join } from "node:path";
import type { NodeStatus } from "@quorate/wire";
import { report } from "../deploy/terminal.ts";
import { type GreedyPlan, INTERNAL_ERRORS } from "./greedy-plan.ts";
import type { LimitedCluster } from "./limited-cluster.ts";

const GREEDY_RIGHTS = "--read data/ --readwrite key-";

interface Flood extends Pick<GreedyPlan, "nodes">, AsyncDisposable {
  /** Ends the greedy clients, and checks what they saw. */
  stop(): Promise<void>;
}

export async function addGreedyUsers(cluster: LimitedCluster): Promise<GreedyPlan["users"]> {
  const { tls: first } = await cluster.addUser("first", GREEDY_RIGHTS);
  const { tls: second } = await cluster.addUser("second", GREEDY_RIGHTS);
  return { first, second, stranger: { ca: first.ca } };
}

/** Starts the greedy clients, in a process of their own. */
export function startFlood(
  cluster: LimitedCluster,
  { leaderId, revision }: NodeStatus,
  { seed, only, users }: Pick<GreedyPlan, "seed" | "only" | "users">,
): Flood {
  const nodes = cluster.nodes
    .toSorted((a, b) => Number(b.daemon.id === leaderId) - Number(a.daemon.id === leaderId))
    .map(({ native, etcd }) => ({ native, etcd }));
  const plan: GreedyPlan = { seed, only, nodes, users, revision };
  const greedy = fork(join(import.meta.dirname, "greedy-clients.ts"), [JSON.stringify(plan)]);
  const exited = once(greedy, "exit");
  // On hosts of their own, they would not compete with the nodes for a processor.
  setPriority(greedy.pid ?? 0, 10);
  let counts: object = {};
  greedy.on("message", (message: object) => (counts = message));
  return {
    nodes,
    async stop() {
      greedy.kill("SIGKILL");
      assert.deepEqual(await exited, [null, "SIGKILL"], "the greedy clients ended by themselves");
      report("ok", `the greedy clients: ${JSON.stringify(counts)}`);
      assert.ok(!(INTERNAL_ERRORS in counts), "a generated request got an internal error");
    },
    async [Symbol.asyncDispose]() {
      greedy.kill("SIGKILL");
      await exited;
    },
  };
}
