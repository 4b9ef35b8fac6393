import type { LinkFault, MemberStatus, NodeId, NodeStatus } from "@quorate/wire";
import { type LinkCut, partitionSides } from "../../cluster/health/link-cuts.ts";
import { tolerableFailures, votingGroups } from "../../cluster/health/safe-losses.ts";
import { compactDuration } from "../text/format.ts";
import type { ClusterView, NodeCondition, NodeRow } from "../../dash-state/select.ts";
import type { Scene, SceneLink, SceneNode, SceneSide } from "./scene.ts";

/**
 * Builds the content of the cluster diagram from the nodes' latest statuses. A `Scene` holds the
 * nodes, links and messages to draw. Here the list of messages is empty, because statuses do not
 * report individual messages.
 */
export function liveScene(view: ClusterView, selectedId: NodeId | null): Scene {
  const { rows } = view;
  return {
    nodes: rows.map((row) => toSceneNode(row, view, row.id === selectedId)),
    links: rows.flatMap((from) =>
      rows.flatMap((to) => (from === to ? [] : toSceneLink(from, to, view.report.cuts))),
    ),
    partitionSides: sceneSides(
      rows.map(({ id }) => id),
      rows.filter((row) => currentStatus(row) !== null).map(({ id }) => id),
      view.report.cuts,
      (side) => votingGroups(membersKnownTo(side, view)),
    ),
    messages: [],
    hasClient: false,
  };
}

/** The node's status, or null if contact with the node was lost after that status arrived. */
function currentStatus({ isStale, status }: NodeRow): NodeStatus | null {
  return isStale ? null : status;
}

/** The members according to the latest leader among these nodes, or else their most up-to-date log. */
function membersKnownTo(
  ids: readonly NodeId[],
  { rows, report }: ClusterView,
): readonly MemberStatus[] {
  const termLed = ({ role, currentTerm }: NodeStatus): number =>
    role === "leader" ? currentTerm : 0;
  const [best] = rows
    .flatMap((row) => (ids.includes(row.id) ? (currentStatus(row) ?? []) : []))
    .filter(({ members }) => members.length > 0)
    .toSorted((a, b) => b.lastLogIndex - a.lastLogIndex)
    .toSorted((a, b) => b.lastLogTerm - a.lastLogTerm)
    .toSorted((a, b) => termLed(b) - termLed(a));
  return (best ?? report).members;
}

const NOTE_BY_CONDITION: Partial<Readonly<Record<NodeCondition, string>>> = {
  staging: "catching up",
  retired: "not a member",
  starting: "starting",
  waiting: "no data yet",
  silent: "no reply",
  lost: "unreachable",
  refused: "refused",
  connecting: "connecting",
};

function toSceneNode(row: NodeRow, view: ClusterView, isFocused: boolean): SceneNode {
  const status = currentStatus(row);
  const role = roleOf(row, view);
  const baseNode = {
    id: row.id,
    role,
    membership: membershipOf(row, view),
    term: row.status?.currentTerm ?? null,
    lastIndex: row.status?.lastLogIndex ?? null,
    commitIndex: row.status?.commitIndex ?? null,
    note: NOTE_BY_CONDITION[row.condition] ?? noteOf(row, role),
    isFocused,
  };
  if (status === null) return { ...baseNode, votedFor: null, votes: null, electionTimer: null };
  // Show the election timer only for voters: a non-voter does nothing when its timer expires.
  const canCampaign = status.members.some(({ id, voter }) => voter && id === row.id);
  return {
    ...baseNode,
    votedFor: status.votedFor,
    votes: votesOf(status, view),
    electionTimer: canCampaign ? status.electionTimerLeft : null,
  };
}

function roleOf(row: NodeRow, { rows }: ClusterView): SceneNode["role"] {
  const status = currentStatus(row);
  if (status === null) {
    return row.condition === "down" || row.condition === "paused" ? row.condition : "unknown";
  }
  const isSuperseded = rows
    .map(currentStatus)
    .some(
      (other) =>
        other !== null && other.leaderId !== null && other.currentTerm > status.currentTerm,
    );
  return status.role === "leader" && isSuperseded ? "deposedLeader" : status.role;
}

function noteOf(row: NodeRow, role: SceneNode["role"]): string | null {
  if (role === "deposedLeader") return "cannot commit";
  const status = currentStatus(row);
  if (status === null) {
    return row.unavailableForMs === null ? null : `for ${compactDuration(row.unavailableForMs)}`;
  }
  if (typeof status.storageLoss === "string") return "lost files";
  return status.storageState === "ok" ? null : `disk ${status.storageState}`;
}

function membershipOf(row: NodeRow, { report }: ClusterView): SceneNode["membership"] {
  if (row.condition === "retired") return "removed";
  const member = report.members.find(({ id }) => id === row.id);
  if (member === undefined) {
    return report.members.length > 0 && row.status?.members.length === 0 ? "spare" : "voter";
  }
  if (member.incoming === true) return "joining";
  if (member.role === "voter") return "voter";
  return member.voter ? "leaving" : "learner";
}

/**
 * The votes that a candidate has received. The count comes from the candidate's status. The ids of
 * the nodes that voted for it come from each node's `votedFor`.
 */
function votesOf(candidate: NodeStatus, { rows }: ClusterView): SceneNode["votes"] {
  const { votesGranted, nodeId, currentTerm, role, members } = candidate;
  if (votesGranted === null) return null;
  // Granting a pre-vote does not set `votedFor`, so only real votes can be attributed to other
  // nodes.
  const hasVotedForCandidate = (row: NodeRow): boolean =>
    row.id === nodeId ||
    (role === "candidate" &&
      row.status?.votedFor === nodeId &&
      row.status.currentTerm === currentTerm);
  const needed = Math.floor((votingGroups(members)[0]?.length ?? 0) / 2) + 1;
  return {
    from: rows.filter(hasVotedForCandidate).map(({ id }) => id),
    needed,
    granted: votesGranted,
  };
}

function toSceneLink(from: NodeRow, to: NodeRow, cuts: readonly LinkCut[]): SceneLink[] {
  const [sender, receiver] = [currentStatus(from), currentStatus(to)];
  const peer = sender?.peers.find(({ id }) => id === to.id);
  const isCut = cuts.some((cut) => cut.from === from.id && cut.to === to.id);
  if (peer === undefined && !isCut) return [];
  const faults = [...faultsAt(sender, "to", to.id), ...faultsAt(receiver, "from", from.id)];
  return [
    {
      from: from.id,
      to: to.id,
      state: isCut ? "cut" : peer?.connected === true ? "up" : "down",
      delayMs: faults.length === 0 ? null : faults.reduce((sum, one) => sum + one.delayMs, 0),
      lossRate: 1 - faults.reduce((deliveryRate, { dropRate }) => deliveryRate * (1 - dropRate), 1),
      messagesPerSecond:
        receiver?.peers.find(({ id }) => id === from.id)?.receivedPerSecond ?? null,
      roundTripMs: peer?.roundTripMs ?? null,
      isReplicating: isLeaderOf(sender, receiver),
    },
  ];
}

function faultsAt(
  node: NodeStatus | null,
  direction: LinkFault["direction"],
  peer: NodeId,
): LinkFault[] {
  return node?.faults.filter((fault) => fault.peer === peer && fault.direction === direction) ?? [];
}

/** Whether both nodes agree that the first leads the second. */
function isLeaderOf(leader: NodeStatus | null, follower: NodeStatus | null): boolean {
  if (leader?.role !== "leader" || follower === null) return false;
  return follower.leaderId === leader.nodeId && follower.currentTerm === leader.currentTerm;
}

/**
 * The groups of nodes into which a network partition splits the cluster, and whether each group has
 * a quorum. Empty if there is no partition. A quorum needs a majority in each of the side's own
 * voter sets, of which there are two during joint consensus.
 */
export function sceneSides(
  ids: readonly NodeId[],
  liveIds: readonly NodeId[],
  cuts: readonly LinkCut[],
  voterSetsOf: (side: readonly NodeId[]) => readonly (readonly NodeId[])[],
): SceneSide[] {
  if (cuts.length === 0) return [];
  // Divide the live nodes into sides first, and then add the unresponsive nodes one by one. An
  // unresponsive node cannot report its cut links. If all nodes were grouped at once, the link
  // between two unresponsive nodes would look intact, and would merge their two sides.
  const sides = partitionSides(liveIds, cuts);
  for (const id of ids.filter((one) => !liveIds.includes(one))) {
    const side = sides.find((nodes) => partitionSides([nodes[0] ?? id, id], cuts).length === 1);
    if (side === undefined) sides.push([id]);
    else side.push(id);
  }
  if (sides.length < 2) return [];
  const hasQuorum = (nodes: readonly NodeId[]): boolean =>
    tolerableFailures(
      voterSetsOf(nodes),
      nodes.filter((id) => liveIds.includes(id)),
      cuts,
    ) >= 0;
  return sides
    .map((side) => ids.filter((id) => side.includes(id)))
    .toSorted((left, right) => ids.indexOf(left[0] ?? "") - ids.indexOf(right[0] ?? ""))
    .map((nodes) => ({ nodes, hasQuorum: hasQuorum(nodes) }));
}
