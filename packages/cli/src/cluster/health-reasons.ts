import { describeFault, type NodeId } from "@quorate/wire";

import type { ClusterReport, NodeReport } from "./cluster-report.ts";
import { describeCuts } from "./line-cuts.ts";
import type { NodeHealth } from "./node-health.ts";
import { refusalOf, statusOf } from "./node-health.ts";
import { stateSplits } from "./state-splits.ts";

/** What is known of a cluster before it is judged. */
type Facts = Omit<ClusterReport, "health" | "reasons">;

/** What to call nodes that do not answer. */
export const MISSING_WORDS: readonly (readonly [NodeHealth, string])[] = [
  ["starting", "starting"],
  ["down", "down (connection refused)"],
  ["lost data", "down, with all data deleted"],
  ["paused", "paused"],
  ["silent", "silent (connected, no answer)"],
  ["unreachable", "unreachable"],
];

/**
 * Each fault of the cluster in words, without an end mark. Everything that keeps it from being
 * healthy is listed, and a healthy cluster has none. Nodes that are no members do not count.
 */
export function reasonsOf(facts: Facts): string[] {
  const ids = new Set(facts.members.map(({ id }) => id));
  const nodes =
    facts.members.length === 0 ? facts.nodes : facts.nodes.filter(({ id }) => ids.has(id));
  return [
    ...missing(nodes),
    ...nodes.flatMap((node) => troubleOf(node, facts)),
    ...misunderstandings(nodes, facts),
    ...wrongPlaces(nodes, facts),
    ...facts.brokenLinks.map(({ from, to }) => `${from} has no connection to ${to}`),
    ...lineFaults(nodes, facts),
    ...nodes.flatMap((node) =>
      (statusOf(node)?.aimedFaults ?? []).map(
        (fault) => `${node.id} ${describeFault(fault)}, on purpose`,
      ),
    ),
    ...differences(nodes),
    ...fullStore(facts),
  ];
}

/** With this part of its bytes used, the store is nearly full. */
const STORE_WARNING_PART = 0.8;

function fullStore({ leader }: Facts): string[] {
  const { storeBytes = 0, storeMaxBytes = 0 } = (leader === null ? null : statusOf(leader)) ?? {};
  if (storeMaxBytes === 0 || storeBytes < STORE_WARNING_PART * storeMaxBytes) return [];
  const percent = Math.floor((100 * storeBytes) / storeMaxBytes);
  const then = storeBytes < storeMaxBytes ? "then puts are refused" : "puts are refused";
  return [`the store is ${percent} % full; ${then}: delete keys, or quorate compact`];
}

/** Replacing a member deletes its data, so that is advised only against a majority of all members. */
function differences(nodes: readonly NodeReport[]): string[] {
  const reasons = stateSplits(nodes).map((sides) => {
    const majority = sides.find((side) => side.length > nodes.length / 2);
    if (majority === undefined) {
      const names = sides.map(namesOf).join(" against ");
      return `the states differ (${names}), and no majority shows which is right`;
    }
    const wrong = sides.filter((side) => side !== majority).flat();
    return `the state of ${namesOf(wrong)} is not that of the others: quorate member replace ${wrong[0]?.id}`;
  });
  return [...new Set(reasons)];
}

function missing(nodes: readonly NodeReport[]): string[] {
  return MISSING_WORDS.flatMap(([health, words]) => {
    const found = nodes.filter((node) => node.health === health);
    if (found.length === 0) return [];
    if (health !== "unreachable") return [`${areWhat(found, words)}`];
    return found.map(({ id, answer }) =>
      answer.kind === "unreachable" ? `${id} is ${words}: ${answer.detail}` : `${id} is ${words}`,
    );
  });
}

/** What a node that answers says of itself. */
function troubleOf(node: NodeReport, { leader }: Facts): string[] {
  const { id, health, term } = node;
  const leading = leader === null ? null : statusOf(leader);
  switch (health) {
    case "refused":
      return [`${id} is refused by others: ${refusalOf(node, leading)}`];
    case "disk full":
      return [`${id} cannot write: ${statusOf(node)?.storageShortage ?? "no space on its disk"}`];
    case "disk stalled":
      return [`the disk of ${id} is stalled`];
    case "lagging":
      return [`${id} is not keeping up with the leader`];
    case "stale leader":
      return [`${id} still calls itself leader of term ${term}`];
    default:
      return [];
  }
}

const TOLD_OTHERWISE: ReadonlySet<NodeHealth> = new Set(["refused", "stale leader", "minority"]);

/**
 * Nodes that answer but do not follow the leader. A cut line that causes this is listed separately.
 */
function misunderstandings(nodes: readonly NodeReport[], { leader }: Facts): string[] {
  const open = nodes.filter(
    (node) => statusOf(node) !== null && node.role !== "leader" && !TOLD_OTHERWISE.has(node.health),
  );
  // A node that asks for votes has given up its leader, although it may still name it.
  const isLost = ({ role, leaderId }: NodeReport): boolean =>
    role !== "follower" || leaderId === null;
  const late = open.filter(
    (node) => !isLost(node) && (node.leaderId !== leader?.id || node.term !== leader.term),
  );
  const lost = open.filter(isLost);
  const follows = late.length === 1 ? "follows" : "follow";
  const whom = leader === null ? "a leader that is gone" : `another leader than ${leader.id}`;
  return [
    ...(lost.length === 0
      ? []
      : [`${namesOf(lost)} ${lost.length === 1 ? "hears" : "hear"} no leader`]),
    ...(late.length === 0 ? [] : [`${namesOf(late)} ${follows} ${whom}`]),
  ];
}

/** Members whose address leads to a node that refuses the leader. */
function wrongPlaces(nodes: readonly NodeReport[], { leader }: Facts): string[] {
  const peers = (leader === null ? null : statusOf(leader))?.peers ?? [];
  return peers.flatMap(({ id, refusal }) => {
    const isMissing = nodes.some((node) => node.id === id && statusOf(node) === null);
    return refusal === null || !isMissing ? [] : [`${leader?.id} does not reach ${id}: ${refusal}`];
  });
}

function lineFaults(nodes: readonly NodeReport[], facts: Facts): string[] {
  const weak = nodes.filter((node) => {
    const { faults = [], aimedFaults = [] } = statusOf(node) ?? {};
    // Aimed ones are told one by one.
    return (
      faults.some(({ dropRate }) => dropRate < 1) &&
      !aimedFaults.some(({ kind }) => kind === "link")
    );
  });
  return [
    ...(facts.cuts.length === 0 ? [] : [describePartition(facts)]),
    ...(weak.length === 0 ? [] : [`lines of ${namesOf(weak)} lose or delay messages on purpose`]),
  ];
}

/** `Partitioned: {n1} | {n2 n3}`. */
function describePartition({ cuts, nodes }: Facts): string {
  const there = nodes.filter((node) => node.memberRole !== null || node.role !== null);
  const ids: NodeId[] = there.map(({ id }) => id);
  return `Partitioned: ${describeCuts(ids, cuts)}`;
}

/** `n2 and n3 are paused`. */
export function areWhat(nodes: readonly NodeReport[], words: string): string {
  return `${namesOf(nodes)} ${nodes.length === 1 ? "is" : "are"} ${words}`;
}

/** `n1`, `n1 and n2`, `n1, n2 and n3`. */
function namesOf(nodes: readonly NodeReport[]): string {
  const names = nodes.map(({ id }) => id);
  const last = names.at(-1) ?? "";
  return names.length <= 1 ? last : `${names.slice(0, -1).join(", ")} and ${last}`;
}
