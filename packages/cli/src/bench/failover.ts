import type { NodeId } from "@quorate/wire";
import type { QuorateClient } from "@quorate/client/lib";

import { connect } from "../connection/connect.ts";
import type { ClusterReport } from "../cluster/health/report-types.ts";
import { ClusterMonitor } from "../cluster/observation/cluster-monitor.ts";
import { acquireClusterLock, targetOf } from "../target/local-nodes.ts";
import type { CommandContext } from "../input/context.ts";
import { CommandError } from "../shell/errors.ts";
import { launchNodes } from "../local-cluster/launch.ts";
import type { LocalCluster } from "../local-cluster/local-cluster.ts";
import type { ProcessIdentity } from "../process/process-identity.ts";
import type { Latencies } from "./load-generator.ts";
import { scaleIfSlow } from "../connection/connection-settings.ts";

/** The signal that kills, pauses or gracefully stops the node. */
export type FailoverSignal = "SIGKILL" | "SIGSTOP" | "SIGTERM";

export interface FailoverPlan {
  readonly rounds: number;
  /** `cut` drops all messages between the node and its peers, without closing any connection. */
  readonly kind: FailoverSignal | "cut";
  readonly victim: "leader" | "follower";
  readonly key: string;
  readonly signal: AbortSignal;
}

/** Warm-up writes before each fault, so that the client is active when the node fails. */
const WARM_UP_WRITES = 20;
const CLIENT_TIMEOUT_MS = 30_000;
/** How long the cluster may take to elect a leader and catch up. */
const SETTLE_TIMEOUT_MS = 60_000;

/**
 * Fails a node repeatedly. Each round measures how long after the fault the next write completes,
 * and records that in `outageDurations`.
 */
export async function measureFailover(
  context: CommandContext,
  cluster: LocalCluster,
  plan: FailoverPlan,
  outageDurations: Latencies,
): Promise<void> {
  while (outageDurations.count < plan.rounds) {
    const { leader, nodes } = await waitUntilStable(cluster, plan.signal);
    const victim = nodes.find(({ id }) => (id === leader) === (plan.victim === "leader"));
    if (victim === undefined) continue;
    const peers = nodes.filter((node) => node !== victim).map(({ id }) => id);
    const client = connect({
      endpoints: [...targetOf(cluster).endpoints],
      timeoutMs: scaleIfSlow(CLIENT_TIMEOUT_MS),
      clientName: "quorate-bench",
    });
    const warmUpWrites = WARM_UP_WRITES / scaleIfSlow(1);
    try {
      for (let write = 0; write < warmUpWrites; write++) await client.put(plan.key, "before");
      const beganMs = performance.now();
      const undo =
        plan.kind === "cut"
          ? await cutOff(client, victim.address, peers)
          : sendSignal(context, cluster, victim.id, plan.kind);
      if (undo === null) continue;
      try {
        await client.put(plan.key, "after");
        outageDurations.add(performance.now() - beganMs);
      } finally {
        await undo();
      }
    } finally {
      await client.close();
    }
  }
}

type UndoFault = () => Promise<unknown>;

/** Isolates a node from its peers. The partition expires by itself if this command is killed. */
async function cutOff(
  client: QuorateClient,
  address: string,
  peers: readonly NodeId[],
): Promise<UndoFault> {
  const rules = peers.flatMap((peer) =>
    (["to", "from"] as const).map((direction) => ({ peer, direction, dropRate: 1, delayMs: 0 })),
  );
  await client.setFaults(address, rules, scaleIfSlow(CLIENT_TIMEOUT_MS));
  return () => client.setFaults(address, [], scaleIfSlow(CLIENT_TIMEOUT_MS));
}

/** Returns null if the node's process has already exited. */
function sendSignal(
  context: CommandContext,
  cluster: LocalCluster,
  id: NodeId,
  kind: FailoverSignal,
): UndoFault | null {
  const nodeProcess = cluster.signal(id, kind);
  return nodeProcess === null
    ? null
    : () => restoreNode(context, cluster, { id, nodeProcess, kind });
}

/**
 * Waits until there is a leader and every node has caught up with it. Stops monitoring afterwards,
 * because status reports would take CPU from the election being measured.
 */
async function waitUntilStable(
  cluster: LocalCluster,
  signal: AbortSignal,
): Promise<{ leader: NodeId; nodes: ClusterReport["nodes"] }> {
  const stableLeaderOf = (report: ClusterReport): NodeId | null => {
    const { leader, nodes } = report;
    const isCaughtUp = nodes.every(
      (node) => node.role !== null && (node.commitIndex ?? 0) >= (leader?.commitIndex ?? 0),
    );
    // A node that has just come back may not count towards the quorum yet, so wait until the
    // cluster can survive the loss of a node. Skip this wait for a cluster of fewer than three
    // nodes, which never can.
    const isReadyForFault = nodes.length < 3 || (report.failureTolerance ?? 0) > 0;
    return isCaughtUp && isReadyForFault ? (leader?.id ?? null) : null;
  };
  const monitor = new ClusterMonitor(targetOf(cluster));
  let leader: NodeId | null;
  try {
    leader = await monitor.until(stableLeaderOf, SETTLE_TIMEOUT_MS, signal);
    const { nodes } = monitor.report();
    if (leader !== null && nodes.length >= 3) return { leader, nodes };
  } finally {
    await monitor.close();
  }
  if (leader !== null) {
    throw new CommandError(
      "failed",
      "this cluster would have no majority without its leader: the benchmark needs at least 3 nodes",
      {
        try: ["quorate up -n 3 --name three", "quorate add-node"],
      },
    );
  }
  throw new CommandError("checkFailed", "the cluster did not fully recover", {
    try: ["quorate status", "quorate start"],
  });
}

interface FailedNode {
  readonly id: NodeId;
  readonly nodeProcess: ProcessIdentity;
  readonly kind: FailoverSignal;
}

/**
 * Resumes or restarts the failed node. This also runs after Ctrl-C, so that the command never
 * leaves a node down.
 */
async function restoreNode(
  context: CommandContext,
  cluster: LocalCluster,
  { id, nodeProcess, kind }: FailedNode,
): Promise<void> {
  if (kind === "SIGSTOP") {
    cluster.signal(id, "SIGCONT");
    return;
  }
  await cluster.waitForExit(nodeProcess, SETTLE_TIMEOUT_MS);
  cluster.recordExit(id, nodeProcess, `${kind} by quorate bench`);
  using clusterLock = await acquireClusterLock(context, cluster.name, null);
  const rollbackReason = "quorate bench";
  await launchNodes(cluster, [id], {
    signal: null,
    rollbackReason,
    onSpawned: () => clusterLock.release(),
  });
}
