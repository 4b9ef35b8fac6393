import type { NodeId, NodeStatus } from "@quorate/wire";
import { RequestError } from "@quorate/client/lib";
import { setTimeout as sleep } from "node:timers/promises";

import { cutsIn, describeCuts, type LinkCut, setCuts } from "../../cluster/health/link-cuts.ts";
import type { FaultContext, FaultEvent, FaultKind, FaultTarget } from "./fault-kind.ts";
import type { ClusterToPartition, PartitionShape } from "./partition-shapes.ts";
import { PARTITION_SHAPES, partitionOf } from "./partition-shapes.ts";
import { Rotation } from "./rotation.ts";
import { scaleIfSlow } from "../../connection/connection-settings.ts";

/**
 * An injected partition expires automatically after this time. The test normally heals it much
 * sooner.
 */
const PARTITION_TTL_MS = 60_000;
/** How long to wait for the nodes' statuses to show that the partition has taken effect. */
const PROOF_TIMEOUT_MS = 3_000;
const POLL_MS = 20;
const HEAL_ATTEMPTS = 20;
const HEAL_RETRY_MS = 100;

/** Contact counts as lost after this many missed heartbeats. */
const MISSED_HEARTBEATS_THRESHOLD = 3;

/** Partitions the network by making the nodes drop messages. See {@link PartitionShape}. */
export class PartitionFault implements FaultKind {
  readonly name = "partition";
  readonly durationRangeMs = { min: 500, max: 5_000 };
  readonly #shapes = new Rotation<PartitionShape>(PARTITION_SHAPES);
  #needsHealing = false;

  checkSupported({ allowsNetworkFaults, nodes }: FaultTarget): true | string {
    if (nodes.length < 2) return "a single node cannot be partitioned";
    return allowsNetworkFaults || "not all of its nodes were started with --allow-faults";
  }

  /**
   * Cuts network links. The result is `happened` if the partition was seen to take effect, and
   * `missed` if it could not be injected or had no visible effect.
   */
  async inject(context: FaultContext): Promise<FaultEvent> {
    const { target, random } = context;
    const leader = target.monitor.report().leader?.id ?? null;
    const ids = target.nodes.map(({ id }) => id);
    if (leader === null || !ids.includes(leader)) {
      return { kind: "missed", shape: "any", why: "there is currently no leader" };
    }
    const { shape, cuts } = this.#chooseShape({ leader, ids, dice: random });
    const missedFaultEvent = (why: string): FaultEvent => ({ kind: "missed", shape, why });
    this.#needsHealing = true;
    const outcomes = await setCuts(
      target.client,
      target.nodes,
      cuts,
      scaleIfSlow(PARTITION_TTL_MS),
    );
    const acceptedCount = outcomes.filter(({ error }) => error === null).length;
    if (acceptedCount === 0) return missedFaultEvent("no node accepted the fault");
    const proof = await awaitProofOfPartition(context, leader, cuts);
    if (proof === null) return missedFaultEvent("no node has reported that it lost contact");
    return {
      kind: "happened",
      shape,
      nodes: [...new Set(cuts.flatMap(({ from, to }) => [from, to]))].toSorted(),
      text: `cut ${describeCuts(ids, cuts)}`,
      proof,
    };
  }

  /**
   * Picks the next shape (the pattern of links to cut) that is possible with this many nodes.
   * `cluster.dice` is the random number generator. The loop ends, because isolating the leader is
   * always possible.
   */
  #chooseShape(cluster: ClusterToPartition): { shape: PartitionShape; cuts: readonly LinkCut[] } {
    for (;;) {
      const shape = this.#shapes.next(cluster.dice);
      const cuts = partitionOf(shape, cluster);
      if (cuts !== null) return { shape, cuts };
    }
  }

  async heal({ client, nodes }: FaultTarget): Promise<void> {
    if (!this.#needsHealing) return;
    let unhealedNodes = nodes;
    for (let attempt = 0; attempt < HEAL_ATTEMPTS && unhealedNodes.length > 0; attempt += 1) {
      if (attempt > 0) await sleep(HEAL_RETRY_MS);
      const outcomes = await setCuts(client, unhealedNodes, [], 0);
      // A process that has exited has no faults left to heal.
      unhealedNodes = outcomes.filter(
        ({ error }) => error !== null && error.code !== "unreachable",
      );
    }
    this.#needsHealing = false;
  }
}

/**
 * Waits until the nodes' statuses prove that the partition has taken effect, and returns a
 * description of that proof. Returns null on a timeout or abort. The nodes must report every cut
 * link. In addition, heartbeats must have been missed on one of the leader's links, or the leader
 * must have changed.
 */
async function awaitProofOfPartition(
  { target, signal }: FaultContext,
  leader: NodeId,
  cuts: readonly LinkCut[],
): Promise<string | null> {
  const deadline = performance.now() + scaleIfSlow(PROOF_TIMEOUT_MS);
  while (performance.now() < deadline && !signal.aborted) {
    const statuses = await fetchStatuses(target);
    const reported = cutsIn(statuses);
    const activeCuts = cuts.filter((cut) =>
      reported.some(({ from, to }) => from === cut.from && to === cut.to),
    );
    const proof =
      activeCuts.length < cuts.length ? null : describeLostContact(statuses, leader, activeCuts);
    if (proof !== null) return proof;
    await sleep(POLL_MS);
  }
  return null;
}

async function fetchStatuses({ client, nodes }: FaultTarget): Promise<NodeStatus[]> {
  const answers = await Promise.all(
    nodes.map(({ address }) =>
      client.status(address).catch((error: unknown) => {
        if (error instanceof RequestError) return null;
        throw error;
      }),
    ),
  );
  return answers.filter((status) => status !== null);
}

function describeLostContact(
  statuses: readonly NodeStatus[],
  leader: NodeId,
  cuts: readonly LinkCut[],
): string | null {
  const leaderStatus = statuses.find(({ nodeId }) => nodeId === leader);
  if (leaderStatus !== undefined && leaderStatus.role !== "leader") {
    return `${leader} is no longer leader`;
  }
  for (const { from, to } of cuts) {
    if (from !== leader && to !== leader) continue;
    const receiver = statuses.find(({ nodeId }) => nodeId === to);
    if (receiver === undefined) continue;
    if (from === leader && receiver.leaderId !== leader) return `${to} no longer follows ${leader}`;
    const silentMs = receiver.peers.find(({ id }) => id === from)?.lastContactMs ?? 0;
    if (silentMs > MISSED_HEARTBEATS_THRESHOLD * receiver.heartbeatIntervalMs) {
      return `${to} has not heard from ${from} for ${Math.round(silentMs)} ms`;
    }
  }
  return null;
}
