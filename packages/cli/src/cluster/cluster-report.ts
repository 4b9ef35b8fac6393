import type {
  ClusterId,
  LogIndex,
  MemberRole,
  MemberStatus,
  NodeId,
  NodeStatus,
  Role,
  Term,
} from "@quorate/wire";

import { reasonsOf } from "./health-reasons.ts";
import { identifyNodes } from "./identify-nodes.ts";
import type { NodeHealth, NodeObservation } from "./node-health.ts";
import { healthOf, isStuck, noteOf, statusOf, viaOf } from "./node-health.ts";
import type { LineCut } from "./line-cuts.ts";
import { cutsIn, sidesOf } from "./line-cuts.ts";
import { laggingVoters, missingLinks } from "./replication-faults.ts";
import { safeLosses, votingGroups } from "./safe-losses.ts";

/** One row of the status table. What an unreachable node would say is null. */
export interface NodeReport extends NodeObservation {
  readonly health: NodeHealth;
  readonly role: Role | null;
  readonly term: Term | null;
  readonly commitIndex: LogIndex | null;
  readonly lastLogIndex: LogIndex | null;
  /** Committed entries, as far as any node knows of them, that this one does not know of yet. */
  readonly behind: number | null;
  /** Last index of its newest snapshot; 0: it has none. */
  readonly snapshotIndex: LogIndex | null;
  readonly leaderId: NodeId | null;
  /** Its role in the cluster, as the leader reports it; null: no member, or no leader says. */
  readonly memberRole: MemberRole | null;
  readonly note: string;
  /** Nodes that it was cut off from, in either direction or both. */
  readonly cutFrom: readonly NodeId[];
}

export type ClusterHealth = "healthy" | "degraded" | "noLeader" | "noQuorum" | "unreachable";

/** The cluster as its nodes report it at one moment. */
export interface ClusterReport {
  readonly clusterId: ClusterId | null;
  readonly health: ClusterHealth;
  /** Each fault in words, the worst first; empty: it is healthy. */
  readonly reasons: readonly string[];
  readonly nodes: readonly NodeReport[];
  /**
   * As the leader knows them. Without a leader, as the node in the newest term does. Empty: nobody
   * answers.
   */
  readonly members: readonly MemberStatus[];
  /**
   * The leader of the newest term that has one; null: there is no leader. A node that is cut off
   * from a majority does not count as a leader.
   */
  readonly leader: NodeReport | null;
  /** The newest term that any node reports. */
  readonly term: Term | null;
  /** Voters, those that answer, and how many a majority needs (Raft §5.1). */
  readonly size: number;
  readonly up: number;
  readonly quorum: number;
  /**
   * How many of the voters that answer can reach each other, on the larger side. All of them if no
   * line is cut.
   */
  readonly together: number;
  /** Lines that were cut on purpose. */
  readonly cuts: readonly LineCut[];
  /** Voters that are not keeping up with the leader's log, whether they answer or not. */
  readonly lagging: readonly NodeId[];
  /** Connections that are missing between otherwise working voters, and were not cut on purpose. */
  readonly brokenLinks: readonly LineCut[];
  /**
   * How many more nodes may fail, whichever they are, before the cluster stops; negative: it has. Nodes that
   * are stuck or lagging count as failed, and during a change of members the old voters count too.
   */
  readonly lossesSafe: number;
}

const NO_FIGURES = {
  role: null,
  term: null,
  commitIndex: null,
  lastLogIndex: null,
  behind: null,
  snapshotIndex: null,
  leaderId: null,
} as const;

/** What all nodes together tell of each. */
interface Whole {
  readonly leader: NodeStatus | null;
  readonly highestCommit: LogIndex;
  readonly cuts: readonly LineCut[];
  /** Nodes on a side that is too small to commit. */
  readonly minority: ReadonlySet<NodeId>;
  readonly lagging: readonly NodeId[];
}

function reportNode(node: NodeObservation, whole: Whole): NodeReport {
  const { leader, highestCommit } = whole;
  const status = statusOf(node);
  const health = healthAmong(node, whole);
  const member = leader?.members.find(({ id }) => id === node.id);
  const cutFrom = cutFromOf(node.id, whole.cuts);
  const words = [
    noteOf(node, health, leader),
    viaOf(node) === null ? "" : `asked through ${viaOf(node)}`,
    cutFrom.length > 0 ? `cut off from ${cutFrom.join(" ")}` : "",
  ];
  const note = words.filter((text) => text !== "").join("; ");
  const known = { health, memberRole: member?.role ?? null, note, cutFrom };
  if (status === null) return { ...node, ...NO_FIGURES, ...known };
  return {
    ...node,
    ...known,
    role: status.role,
    term: status.currentTerm,
    commitIndex: status.commitIndex,
    lastLogIndex: status.lastLogIndex,
    behind: highestCommit - status.commitIndex,
    snapshotIndex: status.snapshotIndex,
    leaderId: status.leaderId,
  };
}

const CUT_TELLS_MORE: ReadonlySet<NodeHealth> = new Set(["ok", "no leader", "stale leader"]);

function healthAmong(node: NodeObservation, { leader, minority, lagging }: Whole): NodeHealth {
  const health = healthOf(node, leader);
  if (minority.has(node.id) && CUT_TELLS_MORE.has(health)) return "minority";
  return health === "ok" && lagging.includes(node.id) ? "lagging" : health;
}

function cutFromOf(id: NodeId, cuts: readonly LineCut[]): NodeId[] {
  const others = cuts.flatMap(({ from, to }) => (from === id ? [to] : to === id ? [from] : []));
  return [...new Set(others)].toSorted((a, b) => a.localeCompare(b, "en", { numeric: true }));
}

/** Of these nodes, the one in the newest term. */
function newestOf(statuses: readonly NodeStatus[]): NodeStatus | null {
  return statuses.toSorted((left, right) => right.currentTerm - left.currentTerm)[0] ?? null;
}

/** The voters, and those of them that answer and hear a majority. */
function countVoters(
  ids: ReadonlySet<NodeId>,
  statuses: readonly NodeStatus[],
  cuts: readonly LineCut[],
) {
  const size = ids.size;
  const upIds = statuses.map(({ nodeId }) => nodeId).filter((id) => ids.has(id));
  const quorum = Math.floor(size / 2) + 1;
  const sides = sidesOf(upIds, cuts);
  const together = sides[0]?.length ?? 0;
  const small = cuts.length === 0 ? [] : sides.filter((side) => side.length < quorum);
  const counts = { size, up: upIds.length, quorum, together };
  return { counts, minority: new Set(small.flat()) };
}

/** Those that answer, and are neither stuck nor lagging. */
export function workingIds({ nodes, lagging }: Pick<ClusterReport, "nodes" | "lagging">): NodeId[] {
  return nodes
    .filter((node) => node.role !== null && !isStuck(node) && !lagging.includes(node.id))
    .map(({ id }) => id);
}

function clusterHealth({
  members,
  nodes,
  cuts,
  leader,
  reasons,
}: Omit<ClusterReport, "health">): ClusterHealth {
  if (members.length === 0) return "unreachable";
  const answering = nodes.filter(({ role }) => role !== null).map(({ id }) => id);
  if (safeLosses(votingGroups(members), answering, cuts) < 0) return "noQuorum";
  if (leader === null) return "noLeader";
  return reasons.length === 0 ? "healthy" : "degraded";
}

/**
 * Judges the cluster only by what its nodes said, not by what was planned. Everything that shows a
 * cluster's health takes it from here.
 *
 * @param knownLagging Replaces what the leader reports, for a forecast in which the leader is gone.
 */
export function reportCluster(
  observations: readonly NodeObservation[],
  knownLagging?: readonly NodeId[],
): ClusterReport {
  const { members, nodes: known } = identifyNodes(observations);
  const statuses = known.map(statusOf).filter((status) => status !== null);
  const leaders = statuses.filter((status) => status.role === "leader");
  const newest = newestOf(statuses);
  const voters = members.filter(({ role }) => role === "voter").map(({ id }) => id);
  const voterIds = new Set(members.length === 0 ? known.map(({ id }) => id) : voters);
  const groups = members.length === 0 ? [[...voterIds]] : votingGroups(members);
  const cuts = cutsIn(statuses);
  const { counts, minority } = countVoters(voterIds, statuses, cuts);
  const leader = newestOf(leaders.filter(({ nodeId }) => !minority.has(nodeId)));
  const highestCommit = Math.max(0, ...statuses.map((status) => status.commitIndex));
  const lagging = knownLagging ?? laggingVoters(leader);
  const whole = { leader, highestCommit, cuts, minority, lagging };
  const nodes = known.map((node) => reportNode(node, whole));
  const working = workingIds({ nodes, lagging });
  const brokenLinks = missingLinks(
    statuses.filter(({ nodeId }) => working.includes(nodeId) && groups.flat().includes(nodeId)),
  ).filter(({ from, to }) => !cutFromOf(from, cuts).includes(to));
  const found = {
    clusterId: newest?.clusterId ?? null,
    nodes,
    members,
    leader: nodes.find((node) => node.id === leader?.nodeId) ?? null,
    term: newest?.currentTerm ?? null,
    ...counts,
    lossesSafe: safeLosses(groups, working, [...cuts, ...brokenLinks]),
    lagging,
    brokenLinks,
    cuts,
  };
  const judged = { ...found, reasons: reasonsOf(found) };
  return { ...judged, health: clusterHealth(judged) };
}
