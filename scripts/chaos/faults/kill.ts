import { setTimeout as pause } from "node:timers/promises";
import type { ChaosNode } from "../chaos-node.ts";
import type { Fault, FaultContext, FaultOutcome } from "./fault.ts";
import { withClaimedNodes, holdFault, POSTPONED, pickLeader, pickNode } from "./fault.ts";

/** SIGKILL, and a start some time later. */
export const KILLS: readonly Fault[] = [
  { kind: "kill", shape: "one", run: killOne },
  { kind: "kill", shape: "leader", run: killLeader },
  { kind: "kill", shape: "majority", run: (context) => killMany(context, 0.5) },
  { kind: "kill", shape: "all", run: (context) => killMany(context, 1) },
  { kind: "kill", shape: "while starting", run: killWhileStarting },
];

async function killOne(context: FaultContext): Promise<FaultOutcome> {
  const node = pickNode(context);
  return node === null ? POSTPONED : kill(context, [node], 6000);
}

async function killLeader(context: FaultContext): Promise<FaultOutcome> {
  const node = await pickLeader(context);
  return node === null ? POSTPONED : kill(context, [node], 6000);
}

/**
 * Kills a majority, or every node that no other fault is using. They restart soon, because the
 * cluster cannot serve meanwhile.
 */
async function killMany(context: FaultContext, share: number): Promise<FaultOutcome> {
  const { cluster, random } = context;
  const majority = Math.floor(cluster.nodes.length / 2) + 1;
  const free = random.shuffle(cluster.unclaimedNodes());
  const count = share === 1 ? free.length : majority;
  if (free.length < majority) return POSTPONED;
  return kill(context, free.slice(0, count), 2000);
}

async function kill(
  context: FaultContext,
  nodes: readonly ChaosNode[],
  downMaxMs: number,
): Promise<FaultOutcome> {
  return await withClaimedNodes(context, nodes, async () => {
    const ids = nodes.map(({ id }) => id);
    context.recordOnset(ids, `SIGKILL to ${ids.join(" ")}`);
    const pids = nodes.map(({ pid }) => pid);
    const exits = await Promise.all(nodes.map((node) => node.terminate("SIGKILL")));
    await holdFault(context, 0, downMaxMs);
    for (const node of nodes) node.launch();
    for (const node of nodes) await context.cluster.waitForStatus(node);
    const killedPids = pids.filter((_pid, at) => exits[at] === "SIGKILL");
    if (killedPids.length < nodes.length) {
      return { kind: "idle", why: `ended by ${exits.join(" ")}` };
    }
    return { kind: "fired", effect: `process ${killedPids.join(" ")} gone by SIGKILL` };
  });
}

const STARTS_MAX = 4;
const START_MAX_MS = 400;

/** Kills a node during several starts in a row: every step of a start must be repeatable. */
async function killWhileStarting(context: FaultContext): Promise<FaultOutcome> {
  const node = pickNode(context);
  if (node === null) return POSTPONED;
  return await withClaimedNodes(context, [node], async () => {
    context.recordOnset([node.id], `SIGKILL to ${node.id} whenever it starts`);
    await node.terminate("SIGKILL");
    const logLength = node.logLength();
    const starts = context.random.between(2, STARTS_MAX);
    let killed = 0;
    for (let start = 0; start < starts && !context.healing.aborted; start += 1) {
      node.launch();
      await pause(context.random.between(20, START_MAX_MS));
      if ((await node.terminate("SIGKILL")) === "SIGKILL") killed += 1;
    }
    const ready = node.loggedSince(logLength).filter(({ msg }) => msg === "ready").length;
    node.launch();
    await context.cluster.waitForStatus(node);
    const early = killed - ready;
    return early > 0
      ? { kind: "fired", effect: `${early} of ${starts} starts killed before they were ready` }
      : { kind: "idle", why: "every start was over before it was killed" };
  });
}
