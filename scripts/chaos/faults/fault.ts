import type { SeededRandom } from "@quorate/wire/random";
import { setTimeout as pause } from "node:timers/promises";
import type { ChaosCluster } from "../chaos-cluster.ts";
import type { ChaosNode } from "../chaos-node.ts";

/** What a fault has to work with. */
export interface FaultContext {
  readonly cluster: ChaosCluster;
  /** Used by this fault only. */
  readonly random: SeededRandom;
  /** Aborted when all faults are to end early. */
  readonly healing: AbortSignal;
  /** Records that the fault begins, and its targets. */
  readonly recordOnset: (targets: readonly string[], text: string) => void;
}

/**
 * - `fired`: it took effect; `effect` describes what was observed.
 * - `postponed`: no node could be its target, so nothing was injected.
 * - `idle`: it was injected, but no effect was observed.
 */
export type FaultOutcome =
  | { readonly kind: "fired"; readonly effect: string }
  | { readonly kind: "postponed" }
  | { readonly kind: "idle"; readonly why: string };

/** One kind and shape (variant) of fault, which is one row of the report. */
export interface Fault {
  /** `--faults` selects kinds. In `kill leader`, the kind is `kill` and the shape `leader`. */
  readonly kind: FaultKindName;
  readonly shape: string;
  /** Why it is impossible on this machine, or null. Absent if it is always possible. */
  impossible?(cluster: Pick<ChaosCluster, "network" | "tools">): string | null;
  /** Injects the fault, heals it, and waits until the affected nodes are back. @throws ChaosProblem */
  run(context: FaultContext): Promise<FaultOutcome>;
}

export const FAULT_KINDS = [
  "kill",
  "pause",
  "partition",
  "loss",
  "delay",
  "slow-disk",
  "disk-error",
  "disk-full",
  "corrupt",
  "clock",
  "members",
] as const;
export type FaultKindName = (typeof FAULT_KINDS)[number];

export const POSTPONED: FaultOutcome = { kind: "postponed" };

/** Waits for a random time in the range, or only `minMs` once all faults are healing. */
export async function holdFault(
  { random, healing }: FaultContext,
  minMs: number,
  maxMs: number,
): Promise<void> {
  const ms = random.between(minMs, maxMs);
  await pause(minMs);
  await sleepUnlessAborted(healing, ms - minMs);
}

/** Sleeps for `ms`, or until `signal` aborts. */
export async function sleepUnlessAborted(signal: AbortSignal, ms: number): Promise<void> {
  await pause(ms, undefined, { signal }).catch(() => undefined);
}

/** Keeps other faults away from `nodes` while `run` runs. */
export async function withClaimedNodes<T>(
  { cluster }: FaultContext,
  nodes: readonly ChaosNode[],
  run: () => Promise<T>,
): Promise<T> {
  cluster.claim(nodes);
  try {
    return await run();
  } finally {
    cluster.release(nodes);
  }
}

/** A random node that can fail without costing the cluster its majority, or null. */
export function pickNode({ cluster, random }: FaultContext): ChaosNode | null {
  const free = cluster.unclaimedNodes();
  return cluster.faultBudget === 0 || free.length === 0 ? null : random.pick(free);
}

/** The leader if it can fail without costing the cluster its majority, or null. */
export async function pickLeader({ cluster }: FaultContext): Promise<ChaosNode | null> {
  const leader = await cluster.currentLeaderStatus();
  const node = cluster.unclaimedNodes().find(({ id }) => id === leader?.nodeId) ?? null;
  return cluster.faultBudget === 0 ? null : node;
}

/** {@link pickLeader} with probability `leaderChance`, and otherwise {@link pickNode}. */
export async function pickTarget(
  context: FaultContext,
  leaderChance: number,
): Promise<ChaosNode | null> {
  const leader = context.random.chance(leaderChance) ? await pickLeader(context) : null;
  return leader ?? pickNode(context);
}
