import type { NodeId } from "@quorate/wire";
import type { QuorateClient } from "@quorate/wire/client";

import { connect } from "../connect.ts";
import type { ClusterReport } from "../cluster/cluster-report.ts";
import { ClusterWatch } from "../cluster/cluster-watch.ts";
import { lock, targetOf } from "../commands/local/lifecycle.ts";
import type { CommandContext } from "../shell/context.ts";
import { CommandError } from "../shell/errors.ts";
import { launchNodes } from "../local-cluster/launch.ts";
import type { LocalCluster } from "../local-cluster/local-cluster.ts";
import type { NotedProcess } from "../local-cluster/process-identity.ts";
import type { Latencies } from "./latencies.ts";

/** What happens to the node: its process ends at once, freezes, or is asked to end. */
export type FailoverSignal = "SIGKILL" | "SIGSTOP" | "SIGTERM";

export interface FailoverPlan {
  readonly rounds: number;
  /** `cut`: what it and the other nodes send to each other is lost, and no connection closes. */
  readonly kind: FailoverSignal | "cut";
  readonly victim: "leader" | "follower";
  readonly key: string;
  readonly signal: AbortSignal;
}

/** Writes before each signal, so that the client is at work when the leader fails. */
const WRITES_BEFORE = 20;
const CLIENT_TIMEOUT_MS = 30_000;
/** So long a cluster may take to be whole again. */
const WHOLE_TIMEOUT_MS = 60_000;

/**
 * Takes a node away again and again. Adds to `gaps` how long each time the next write took, from the
 * fault to its answer.
 */
export async function measureFailover(
  context: CommandContext,
  cluster: LocalCluster,
  plan: FailoverPlan,
  gaps: Latencies,
): Promise<void> {
  while (gaps.count < plan.rounds) {
    const { leader, nodes } = await whenWhole(cluster, plan.signal);
    const victim = nodes.find(({ id }) => (id === leader) === (plan.victim === "leader"));
    if (victim === undefined) continue;
    const peers = nodes.filter((node) => node !== victim).map(({ id }) => id);
    const client = connect({
      endpoints: [...targetOf(cluster).endpoints],
      timeoutMs: CLIENT_TIMEOUT_MS,
      clientName: "quorate-bench",
    });
    try {
      for (let write = 0; write < WRITES_BEFORE; write++) await client.put(plan.key, "before");
      const beganMs = performance.now();
      const undo =
        plan.kind === "cut"
          ? await cutOff(client, victim.address, peers)
          : sendSignal(context, cluster, victim.id, plan.kind);
      if (undo === null) continue;
      try {
        await client.put(plan.key, "after");
        gaps.add(performance.now() - beganMs);
      } finally {
        await undo();
      }
    } finally {
      await client.close();
    }
  }
}

type Undo = () => Promise<unknown>;

/** The cut ends by itself, should this command be killed. */
async function cutOff(
  client: QuorateClient,
  address: string,
  peers: readonly NodeId[],
): Promise<Undo> {
  const rules = peers.flatMap((peer) =>
    (["to", "from"] as const).map((direction) => ({ peer, direction, dropRate: 1, delayMs: 0 })),
  );
  await client.setFaults(address, rules, CLIENT_TIMEOUT_MS);
  return () => client.setFaults(address, [], CLIENT_TIMEOUT_MS);
}

/** Null: its process is gone already. */
function sendSignal(
  context: CommandContext,
  cluster: LocalCluster,
  id: NodeId,
  kind: FailoverSignal,
): Undo | null {
  const noted = cluster.signal(id, kind);
  return noted === null ? null : () => bringBack(context, cluster, { id, noted, kind });
}

/**
 * The leader and all nodes, once every member follows it and has what it has. They are watched no longer than
 * that: their reports would take the processors from the election that is measured.
 */
async function whenWhole(
  cluster: LocalCluster,
  signal: AbortSignal,
): Promise<{ leader: NodeId; nodes: ClusterReport["nodes"] }> {
  const look = (report: ClusterReport): NodeId | null => {
    const { leader, nodes } = report;
    const isWhole = nodes.every(
      (node) => node.role !== null && (node.commitIndex ?? 0) >= (leader?.commitIndex ?? 0),
    );
    // A node that was just away may not count yet. Fewer than three never bear a loss.
    const isSettled = nodes.length < 3 || (report.lossesSafe ?? 0) > 0;
    return isWhole && isSettled ? (leader?.id ?? null) : null;
  };
  const watch = new ClusterWatch(targetOf(cluster));
  let leader: NodeId | null;
  try {
    leader = await watch.until(look, WHOLE_TIMEOUT_MS, signal);
    const { nodes } = watch.report();
    if (leader !== null && nodes.length >= 3) return { leader, nodes };
  } finally {
    await watch.close();
  }
  if (leader !== null) {
    throw new CommandError("failed", "without its leader this cluster has no majority", {
      try: ["quorate up -n 3 --name three", "quorate add-node"],
    });
  }
  throw new CommandError("checkFailed", "the cluster did not become whole again", {
    try: ["quorate status", "quorate start"],
  });
}

interface TakenAway {
  readonly id: NodeId;
  readonly noted: NotedProcess;
  readonly kind: FailoverSignal;
}

/** Also after Ctrl-C: no node stays away because of this command. */
async function bringBack(
  context: CommandContext,
  cluster: LocalCluster,
  { id, noted, kind }: TakenAway,
): Promise<void> {
  if (kind === "SIGSTOP") {
    cluster.signal(id, "SIGCONT");
    return;
  }
  await cluster.waitUntilGone(noted, WHOLE_TIMEOUT_MS);
  cluster.noteExit(id, noted, `${kind} by quorate bench`);
  const held = await lock(context, cluster.name, null);
  try {
    const reason = "quorate bench";
    await launchNodes(cluster, [id], { signal: null, reason, onSpawned: () => held.release() });
  } finally {
    held.release();
  }
}
