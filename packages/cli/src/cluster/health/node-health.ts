import type { LogIndex, NodeId, NodeStatus, Term, WaitingStatus } from "@quorate/wire";
import type { RequestError } from "@quorate/client/lib";
import { formatBytes } from "@quorate/wire/text";

import type { LocalNodeState } from "../../local-cluster/local-cluster.ts";
import type { StartProgress } from "../../local-cluster/processes/start-progress.ts";
import { quoteForShell } from "../../shell/shell-word.ts";

/** The outcome of a status request to a node. */
export type NodeAnswer =
  /**
   * The node's status arrived. `via` is present if the node is not directly reachable: it is the
   * endpoint of another node that relayed the request.
   */
  | { readonly kind: "answered"; readonly status: NodeStatus; readonly via?: string }
  /** Nothing is listening at its address. */
  | { readonly kind: "refused" }
  /** A connection may be open, but no reply arrives. */
  | { readonly kind: "silent" }
  /** Something else is listening there, or the network failed; `detail` says which. */
  | {
      readonly kind: "unreachable";
      readonly detail: string;
      /** Present if no connection was made in time. */
      readonly hasConnectTimedOut?: true;
      /** The load balancer through which it was queried, if members are not directly reachable. */
      readonly via?: string;
      /**
       * Present if authentication failed: the node rejected the command's credentials, or the
       * node's certificate could not be verified.
       */
      readonly authError?: RequestError;
    };

/** A node's reply and, for a local node, the state of its process. */
export interface NodeObservation {
  readonly id: NodeId;
  readonly address: string;
  readonly answer: NodeAnswer;
  /** Null if the node is not part of a local cluster. */
  readonly localState: LocalNodeState | null;
  /** Whether the node has run before and its local data has since been deleted. */
  readonly dataLost: boolean;
  /**
   * The node's startup progress, until it accepts connections. Null or absent if it has reported
   * none.
   */
  readonly startProgress?: StartProgress | null;
  /**
   * Present if the node replies, but has no data and is waiting to create or join a cluster. Such a
   * node is not a member, so `answer` has no status.
   */
  readonly waiting?: WaitingStatus;
  /**
   * Present if the node's data is from before a restore or recovery of the cluster. The value says
   * whether the node's process is still running. Such a node is not a member, so `answer` has no
   * status.
   */
  readonly supersededProcessState?: "running" | "stopped";
  /** The path of the node's data directory. Present only for a local node whose last start failed. */
  readonly failedStartDataDirectory?: string;
  /** Present if a local node is stopped, and a node of another cluster replies on its port. */
  readonly isPortTaken?: true;
}

/**
 * A node's health. The values that are not self-explanatory:
 * - `starting`: its process is running, but still loading its data.
 * - `waiting`: it has no data, and waits for `quorate init` or to be added to a cluster.
 * - `silent`: a connection to it may be open, but no reply arrives.
 * - `minority`: it is on the minority side of a partition, or it is a leader that does not hear
 * from a majority.
 * - `stale leader`: it acts as leader, but a leader of a higher term exists.
 * - `retired`: it knows that it was removed from the cluster.
 * - `refused`: its peers reject it, because its data directory is not the one they have on record
 * for it. This is unrelated to the `refused` kind of {@link NodeAnswer}.
 * - `lost data`: it has run before and its data is gone, so it cannot rejoin under its id.
 * - `lost files`: its files were deleted or replaced while it was running.
 * - `replaced`: its data is from before a restore or recovery of the cluster.
 * - `lagging`: a voter that follows the leader, but is not keeping up with the leader's log.
 * - `damaged log`: there is no leader, and it votes for no other node, because none has the entries
 * that its disk lost.
 * - `app failing`: it serves the store, but cannot run the custom state machine.
 */
export type NodeHealth =
  | "ok"
  | "lagging"
  | "no leader"
  | "stale leader"
  | "minority"
  | "starting"
  | "waiting"
  | "down"
  | "paused"
  | "silent"
  | "unreachable"
  | "retired"
  | "lost data"
  | "lost files"
  | "replaced"
  | "refused"
  | "disk stalled"
  | "disk full"
  | "damaged log"
  | "app failing";

/** Whether the node replies but can neither vote nor store entries. */
export function cannotParticipate({ health }: { readonly health: NodeHealth }): boolean {
  return ["disk full", "disk stalled", "lost files", "refused", "damaged log"].includes(health);
}

/** The node's status; null if it did not reply. */
export function statusOf(node: NodeObservation): NodeStatus | null {
  return node.answer.kind === "answered" ? node.answer.status : null;
}

/** The leader's status; null if there is no leader. */
export function leaderStatus({ leader }: { leader: NodeObservation | null }): NodeStatus | null {
  return leader === null ? null : statusOf(leader);
}

/**
 * Whether the status is redacted because the user lacks the `monitor` role. It then has only the
 * node's Raft role, term, applied index and members. The other fields are empty or zero.
 */
export function isRedacted({ dataDirectory, pid }: NodeStatus): boolean {
  return dataDirectory === "" && pid === 0;
}

/**
 * Describes the progress of a restarted node in replaying its log, which it does before connecting
 * to its peers. Null if it is not replaying.
 */
export function describeReplay(status: NodeStatus | null): string | null {
  if (status === null || status.leaderId !== null) return null;
  const unappliedCount = status.commitIndex - status.lastApplied;
  if (unappliedCount <= 0 || status.peers.some(({ connected }) => connected)) return null;
  return `replaying its log (entry ${status.lastApplied} of ${status.commitIndex})`;
}

/** The endpoint through which the node was queried; null if it was queried directly. */
export function relayEndpoint({ answer }: NodeObservation): string | null {
  return answer.kind === "answered" ? (answer.via ?? null) : null;
}

/**
 * Whether the node reports an injected fault. The status field `aimedFaults` lists the faults
 * injected into the node's links, its disk, or selected messages.
 */
export function hasInjectedFaults(node: NodeObservation): boolean {
  return (statusOf(node)?.aimedFaults ?? []).length > 0;
}

/**
 * Why this node's peers refuse its connections, with the remedy; null if they do not.
 * When one node refuses another, both report the same message, without saying who refused whom.
 * This function assumes that the leader and its followers are never the refused side. If there is
 * no leader, a node counts as refused when most of its connections report a refusal.
 */
function refusalReason(node: NodeObservation, leader: NodeStatus | null): string | null {
  const status = statusOf(node);
  if (typeof status?.exclusion === "string") return status.exclusion;
  if (status === null || (leader !== null && isLeaderOrItsFollower(status, leader))) return null;
  const refusals = status.peers.flatMap(({ refusal }) => refusal ?? []);
  const isRefusedSide = leader !== null || refusals.length > status.peers.length / 2;
  return isRefusedSide ? (refusals[0] ?? null) : null;
}

function isLeaderOrItsFollower({ nodeId, leaderId }: NodeStatus, leader: NodeStatus): boolean {
  return nodeId === leader.nodeId || leaderId === leader.nodeId;
}

/** A node's health, relative to the leader with the highest term. */
export function healthOf(node: NodeObservation, leader: NodeStatus | null): NodeHealth {
  const status = statusOf(node);
  if (status !== null) {
    if (status.retired) return "retired";
    if (typeof status.storageLoss === "string") return "lost files";
    if (refusalReason(node, leader) !== null) return "refused";
    if (status.storageState !== "ok") return `disk ${status.storageState}`;
    if (status.role === "leader") return healthOfLeader(status, leader);
    return status.leaderId === null ? "no leader" : "ok";
  }
  if (node.supersededProcessState !== undefined) return "replaced";
  return node.waiting === undefined ? healthWithoutReply(node) : "waiting";
}

/**
 * Whether a leader has lost contact with the majority. With `--slow`, which runs Raft slowly enough
 * for a person to follow, such a leader does not step down. It reports a null `leaderId` instead.
 */
export function isCutOffLeader(status: NodeStatus): boolean {
  return status.role === "leader" && status.leaderId === null && !isRedacted(status);
}

function healthOfLeader(status: NodeStatus, newestLeader: NodeStatus | null): NodeHealth {
  if (newestLeader?.nodeId !== status.nodeId) return "stale leader";
  return isCutOffLeader(status) ? "minority" : "ok";
}

/** The health of a node that did not reply, from its process state and its files. */
function healthWithoutReply({
  localState,
  dataLost,
  startProgress,
  answer,
  isPortTaken,
}: NodeObservation): NodeHealth {
  // "down" would come with advice to start the node, which must fail.
  if (isPortTaken === true) return "unreachable";
  if (localState === "paused") return "paused";
  if (localState === "down") return dataLost ? "lost data" : "down";
  if (startProgress !== undefined && startProgress !== null) return "starting";
  if (answer.kind === "refused") return "down";
  return answer.kind === "silent" ? "silent" : "unreachable";
}

/**
 * The text for the NOTE column of `quorate status`: details about the node, and the command that
 * fixes its problem.
 */
export function nodeNote(
  node: NodeObservation,
  health: NodeHealth,
  leader: NodeStatus | null,
): string {
  switch (health) {
    case "refused":
      return refusalReason(node, leader) ?? "";
    case "lost data":
      return `its data is gone: quorate member replace ${node.id}`;
    case "lost files":
      return "before you stop it: quorate snapshot save rescue.snap --stale";
    case "replaced":
      return replacedNote(node);
    case "retired":
      return node.localState === null
        ? "removed: safe to stop"
        : `removed: quorate remove-node ${node.id}`;
    case "disk stalled":
      return "a write is taking longer than four election timeouts";
    case "disk full":
      return `cannot write: ${statusOf(node)?.storageShortage ?? "its disk is full"}`;
    case "damaged log":
      return `votes only for a log that reaches entry ${statusOf(node)?.voteFloor?.index}`;
    case "app failing":
      return "cannot run the state machine";
    case "down":
      return downNote(node);
    case "waiting":
    case "starting":
      return describeStart(node);
    case "paused":
      return `resume it: quorate resume ${node.id}`;
    case "silent":
      return "connected, no answer: paused or stuck";
    case "unreachable":
      return node.answer.kind === "unreachable" ? node.answer.detail : "";
    case "lagging":
      return describeLag(leader, node.id);
    case "stale leader":
      return "old term: cannot commit";
    case "minority":
      return statusOf(node)?.role === "leader" ? "cannot commit" : "";
    case "no leader":
      return leaderlessNote(statusOf(node));
    case "ok":
      return healthyNote(node, leader);
  }
}

function leaderlessNote(status: NodeStatus | null): string {
  const note = status?.role === "follower" ? "waiting for a leader" : "campaigning";
  return describeReplay(status) ?? note;
}

function replacedNote({ id, localState }: NodeObservation): string {
  const remedy =
    localState === null
      ? "check which disk is mounted; if it is the right one, stop it, and start it with an empty data directory"
      : `quorate remove-node ${id}`;
  return `its data is from before a restore or recovery: ${remedy}`;
}

function downNote({ id, localState, failedStartDataDirectory }: NodeObservation): string {
  if (localState === null) return "connection refused";
  if (failedStartDataDirectory === undefined) return `start it: quorate start ${id}`;
  return `its last start failed; check its data: quorate data verify ${quoteForShell(failedStartDataDirectory)}`;
}

function healthyNote(node: NodeObservation, leader: NodeStatus | null): string {
  const shortage = statusOf(node)?.storageShortage ?? null;
  return shortage === null ? memberNote(node.id, leader) : `snapshot postponed: ${shortage}`;
}

/**
 * Describes a node that is not serving yet by its startup progress, such as `43 %: loading its
 * snapshot`. If the node has no data, describes what it is waiting for instead.
 */
function describeStart({ startProgress = null, waiting }: NodeObservation): string {
  if (waiting !== undefined) return waiting.text.replace(/^is /u, "");
  return startProgress === null ? "" : `${startProgress.percent} %: ${startProgress.doing}`;
}

function memberNote(id: NodeId, leader: NodeStatus | null): string {
  if (leader === null) return "";
  const member = leader.members.find((candidate) => candidate.id === id);
  switch (member?.role) {
    case "staging":
      return describeCatchUp(leader, id);
    case "learner":
      return `no vote: quorate member promote ${id}`;
    case "leaving":
      return "leaves once the change is committed";
    case "voter":
      return "";
    case undefined:
      return `not a member: quorate remove-node ${id}`;
  }
}

/** Describes a member's catch-up progress, according to the leader. */
export function describeCatchUp(leader: NodeStatus, id: NodeId): string {
  const peer = leader.peers.find((candidate) => candidate.id === id);
  if (peer === undefined || !peer.connected) return "not connected yet";
  if (peer.snapshotBytes !== null && peer.snapshotBytes > 0) {
    const sent = formatBytes(peer.snapshotOffset ?? 0, "decimal");
    return `receiving a snapshot: ${sent} of ${formatBytes(peer.snapshotBytes, "decimal")}`;
  }
  const round = (peer.catchUpRounds ?? 0) + 1;
  return `catch-up round ${round}: ${peer.matchIndex ?? 0} of ${leader.lastLogIndex} entries`;
}

/** Describes how far a lagging member is behind, according to the leader. */
function describeLag(leader: NodeStatus | null, id: NodeId): string {
  if (leader === null) return "";
  const peer = leader.peers.find((candidate) => candidate.id === id);
  if (peer?.connected === false) return `${leader.nodeId} has no connection to it`;
  if ((peer?.snapshotBytes ?? 0) > 0) return describeCatchUp(leader, id);
  return `has acknowledged ${peer?.matchIndex ?? 0} of ${leader.lastLogIndex} entries`;
}

/**
 * The term of a node's entry at `index`; null if it is outside the log tail that the status
 * reports.
 */
export function reportedTermAt(
  { lastLogIndex, logTail }: Pick<NodeStatus, "lastLogIndex" | "logTail">,
  index: LogIndex,
): Term | null {
  if (index > lastLogIndex) return null;
  let termStartIndex = lastLogIndex + 1;
  return logTail.findLast(({ count }) => (termStartIndex -= count) <= index)?.term ?? null;
}

/**
 * Round-trip time from a node to its peer, in ms. The pings that measure it are exempt from
 * injected link delays, so this adds those delays to the measurement.
 */
export function roundTripBetween(
  from: NodeStatus | null,
  peerId: NodeId,
  peer: NodeStatus | null,
): number | null {
  const measuredMs = from?.peers.find(({ id }) => id === peerId)?.roundTripMs ?? null;
  if (from === null || measuredMs === null) return null;
  const faults = [
    ...from.faults.filter((fault) => fault.peer === peerId),
    ...(peer?.faults ?? []).filter((fault) => fault.peer === from.nodeId),
  ];
  return faults.reduce((sum, { delayMs }) => sum + delayMs, measuredMs);
}
