import { describeFault, LOST_FILES_REMEDY, type NodeId, shrinkRemedy } from "@quorate/wire";

import type { ClusterReport, NodeReport } from "./report-types.ts";
import { describeCuts, sidesOf } from "./link-cuts.ts";
import { lateVolumeCauses } from "./late-volumes.ts";
import { withoutRemedy } from "./lost-quorum.ts";
import { hasInjectedFaults, type NodeHealth, statusOf } from "./node-health.ts";
import { stateSplits } from "./state-splits.ts";

/** A cluster report before its health is assessed. */
type Facts = Omit<ClusterReport, "health" | "reasons">;

/** How to describe nodes that do not reply, by health. */
export const MISSING_DESCRIPTIONS: readonly (readonly [NodeHealth, string])[] = [
  ["starting", "starting"],
  ["waiting", "waiting without data"],
  ["down", "down (connection refused)"],
  ["lost data", "down (data deleted)"],
  ["replaced", "left with data from before a restore or recovery"],
  ["paused", "paused"],
  ["silent", "silent (connected, no answer)"],
  ["unreachable", "unreachable"],
];

/**
 * Describes everything that keeps the cluster from being healthy, without final punctuation. Empty
 * for a healthy cluster.
 */
export function reasonsOf(facts: Facts): string[] {
  return [...faultsOf(facts), ...warningsOf(facts)];
}

/** The reasons that do not make a restart unsafe, and so must not block maintenance. */
function warningsOf(facts: Facts): string[] {
  return [
    ...memberNodes(facts).flatMap(snapshotFailure),
    ...fullStore(facts),
    ...roomAdvice(facts),
  ];
}

function memberNodes({ members, nodes }: Facts): readonly NodeReport[] {
  const ids = new Set(members.map(({ id }) => id));
  return members.length === 0 ? nodes : nodes.filter(({ id }) => ids.has(id));
}

/**
 * The reasons that make a restart unsafe. Non-members are ignored, unless they could serve clients from
 * other data.
 */
export function faultsOf(facts: Facts): string[] {
  const nodes = memberNodes(facts);
  return [
    ...(facts.mixedClusters === undefined ? [] : [facts.mixedClusters]),
    ...formerMembers(facts.nodes),
    ...missing(nodes.filter(({ replaced }) => replaced !== "running")),
    ...lateVolumeCauses(facts).map(({ text }) => text),
    ...nodes.flatMap((node) => problemsOf(node)),
    ...notFollowing(nodes, facts),
    ...wrongAddresses(nodes, facts),
    ...facts.brokenLinks.map(({ from, to }) => `${from} has no connection to ${to}`),
    ...linkFaults(nodes, facts),
    ...nodes.flatMap((node) =>
      (statusOf(node)?.aimedFaults ?? []).map(
        (fault) => `${node.id} ${describeFault(fault)}, on purpose`,
      ),
    ),
    ...stateMismatches(nodes, facts),
  ];
}

function formerMembers(nodes: readonly NodeReport[]): string[] {
  const former = nodes.filter(({ replaced }) => replaced === "running");
  const running = describeNodesAs(
    former,
    "still running with data from before a restore or recovery",
  );
  return former.length === 0 ? [] : [`${running}, and whatever clients write there is lost`];
}

function snapshotFailure(node: NodeReport): string[] {
  const failure = statusOf(node)?.snapshotFailure ?? null;
  if (failure === null) return [];
  const runbook = "docs/guides/runbooks.md#quoratesnapshotcheckfailed";
  return [`${node.id} keeps its log, because ${failure}: see ${runbook}`];
}

function roomAdvice({ nodes, leader }: Facts): string[] {
  const leading = leader === null ? null : statusOf(leader);
  const isFull = nodes.some((node) => node.health === "disk full" && !hasInjectedFaults(node));
  return isFull && leading !== null
    ? [`Free disk space, or ${shrinkRemedy(leading.revision)}`]
    : [];
}

/** The fraction of its quota at which the store counts as nearly full. */
const STORE_WARNING_FRACTION = 0.8;

function fullStore({ leader }: Facts): string[] {
  const { storeBytes = 0, storeMaxBytes = 0 } = (leader === null ? null : statusOf(leader)) ?? {};
  if (storeMaxBytes === 0 || storeBytes < STORE_WARNING_FRACTION * storeMaxBytes) return [];
  const percent = Math.floor((100 * storeBytes) / storeMaxBytes);
  const effect =
    storeBytes < storeMaxBytes ? "puts will be rejected at 100 %" : "puts are rejected";
  return [`the store is ${percent} % full; ${effect}: delete keys, or raise --store-max-bytes`];
}

/**
 * Replacing a member deletes its data, so it is advised only if a majority of all members agree on
 * another state.
 */
function stateMismatches(nodes: readonly NodeReport[], facts: Facts): string[] {
  const reasons = stateSplits(nodes).map((sides) => {
    const majority = sides.find((side) => side.length > nodes.length / 2);
    if (majority === undefined) {
      const names = sides.map(namesOf).join(" versus ");
      return `the states differ (${names}), and no majority shows which is right`;
    }
    const wrong = sides.filter((side) => side !== majority).flat();
    const fact = `the state of ${namesOf(wrong)} differs from the majority's`;
    if (facts.isQuorumLost || facts.mixedClusters !== undefined) return fact;
    return `${fact}: quorate member replace ${wrong[0]?.id}`;
  });
  return [...new Set(reasons)];
}

function missing(nodes: readonly NodeReport[]): string[] {
  return MISSING_DESCRIPTIONS.flatMap(([health, words]) => {
    const found = nodes.filter((node) => node.health === health);
    if (found.length === 0) return [];
    if (health !== "unreachable") return [describeNodesAs(found, words)];
    return found.map(({ id, answer }) =>
      answer.kind === "unreachable" ? `${id} is ${words}: ${answer.detail}` : `${id} is ${words}`,
    );
  });
}

/** Problems of a node that replies. */
function problemsOf(node: NodeReport): string[] {
  const { id, health, term } = node;
  switch (health) {
    case "refused":
      return [`${id} is refused by its peers: ${node.note}`];
    case "disk full":
      return [`${id} cannot write: ${statusOf(node)?.storageShortage ?? "its disk is full"}`];
    case "lost files":
      return [`${id} has lost its files: ${statusOf(node)?.storageLoss}; ${LOST_FILES_REMEDY}`];
    case "disk stalled":
      return [`${id}'s disk is stalled`];
    case "lagging":
      return [`${id} is not keeping up with the leader`];
    case "stale leader":
      return [`${id} is a stale leader from term ${term}`];
    default:
      return [];
  }
}

const REPORTED_ELSEWHERE: ReadonlySet<NodeHealth> = new Set([
  "refused",
  "lost files",
  "stale leader",
  "minority",
]);

/**
 * Nodes that reply but do not follow the leader. A cut link that causes this is listed separately.
 */
function notFollowing(nodes: readonly NodeReport[], { leader }: Facts): string[] {
  const open = nodes.filter(
    (node) =>
      statusOf(node) !== null && node.role !== "leader" && !REPORTED_ELSEWHERE.has(node.health),
  );
  // A node that is campaigning has given up on its leader, although it may still name it.
  const isLost = ({ role, leaderId }: NodeReport): boolean =>
    role !== "follower" || leaderId === null;
  const late = open.filter(
    (node) => !isLost(node) && (node.leaderId !== leader?.id || node.term !== leader.term),
  );
  const lost = open.filter(isLost);
  const follows = late.length === 1 ? "follows" : "follow";
  const isGone = late.every(({ leaderId }) =>
    nodes.every(
      ({ id, health }) => id !== leaderId || (health !== "unreachable" && health !== "silent"),
    ),
  );
  const missingLeader = isGone ? "a leader that is gone" : "a leader that does not reply";
  const whom = leader === null ? missingLeader : `a leader other than ${leader.id}`;
  return [
    ...(lost.length === 0
      ? []
      : [`${namesOf(lost)} ${lost.length === 1 ? "has" : "have"} no leader`]),
    ...(late.length === 0 ? [] : [`${namesOf(late)} ${follows} ${whom}`]),
  ];
}

/** Members whose address leads to a node that rejects the leader. */
function wrongAddresses(nodes: readonly NodeReport[], { leader, mixedClusters }: Facts): string[] {
  const peers = (leader === null ? null : statusOf(leader))?.peers ?? [];
  return peers.flatMap(({ id, refusal }) => {
    const isMissing = nodes.some((node) => node.id === id && statusOf(node) === null);
    if (refusal === null || !isMissing) return [];
    const why = mixedClusters === undefined ? refusal : withoutRemedy(refusal);
    return [`${leader?.id} cannot reach ${id}: ${why}`];
  });
}

function linkFaults(nodes: readonly NodeReport[], facts: Facts): string[] {
  const weak = nodes.filter((node) => {
    const { faults = [], aimedFaults = [] } = statusOf(node) ?? {};
    // Faults in `aimedFaults` are listed individually.
    return (
      faults.some(({ dropRate }) => dropRate < 1) &&
      !aimedFaults.some(({ kind }) => kind === "link")
    );
  });
  return [
    ...(facts.cuts.length === 0 ? [] : [describePartition(facts)]),
    ...(weak.length === 0
      ? []
      : [`injected faults drop or delay messages on the links of ${namesOf(weak)}`]),
  ];
}

/** `Partitioned: {n1} | {n2 n3}` or, if the known cuts form no separate sides, `Cut links: n1-n3`. */
function describePartition({ cuts, nodes, members }: Facts): string {
  const present = nodes.filter(
    ({ id, role }) => role !== null || members.some((one) => one.id === id),
  );
  const ids: NodeId[] = present.map(({ id }) => id);
  return `${sidesOf(ids, cuts).length > 1 ? "Partitioned" : "Cut links"}: ${describeCuts(ids, cuts)}`;
}

/** `n2 and n3 are paused`. */
export function describeNodesAs(nodes: readonly NodeReport[], words: string): string {
  return `${namesOf(nodes)} ${nodes.length === 1 ? "is" : "are"} ${words}`;
}

/** `n1`, `n1 and n2`, `n1, n2 and n3`. */
function namesOf(nodes: readonly NodeReport[]): string {
  const names = nodes.map(({ id }) => id);
  const last = names.at(-1) ?? "";
  return names.length <= 1 ? last : `${names.slice(0, -1).join(", ")} and ${last}`;
}
