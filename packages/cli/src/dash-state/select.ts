import type { DiskReading } from "@quorate/node/playback";
import type { DescribedEntry, NodeId, NodeStatus, PeerStatus } from "@quorate/wire";
import type { ClusterHealth, ClusterReport, NodeReport } from "../cluster/health/report-types.ts";
import { reportedTermAt, roundTripBetween, statusOf } from "../cluster/health/node-health.ts";
import { balancerLink } from "./balancer.ts";
import type { FeedLine } from "./event-feed.ts";
import { allHappenings } from "./happenings.ts";
import { diskStateOf, knownLogOf } from "./known-log.ts";
import { describeLastContact } from "./link-wording.ts";
import type { LocalNode } from "./local-actions.ts";
import type { NodeLink } from "./node-link.ts";
import { shownLinks } from "./observations.ts";
import { hasAnyStatus } from "./evaluate-health.ts";
import type { ClusterState } from "./cluster-state.ts";
import { readingOf } from "./stopped-disks.ts";
import { unwitnessedOutageStart } from "./outage-start.ts";
import type { Timeline } from "./timeline.ts";
import { recentRate, type TrafficSample } from "./traffic.ts";

/** The cluster's health. `connecting`: the nodes have not had time to reply yet. */
export type Health = ClusterHealth | "connecting";

/**
 * A node's role, or the way in which it is unavailable.
 * - `staging`: a learner that becomes a voter once it has caught up.
 * - `leaving`: being removed by the membership change in progress.
 * - `retired`: removed from the cluster.
 * - `waiting`: it has no data, and waits for `quorate init` or to be added to a cluster.
 * - `cutOff`: in a minority partition.
 * - `silent`: a connection may be open, but the node does not reply.
 * - `lost`: unreachable from the dashboard.
 * - `refused`: the node's peers reject it because it has the wrong data, or the node rejects the
 * dashboard's connection.
 */
export type NodeCondition =
  | "leader"
  | "staleLeader"
  | "follower"
  | "learner"
  | "staging"
  | "leaving"
  | "retired"
  | "preCandidate"
  | "candidate"
  | "cutOff"
  | "starting"
  | "waiting"
  | "down"
  | "silent"
  | "paused"
  | "lost"
  | "refused"
  | "connecting";

/** A row of the node table. Values that were never received are null. */
export interface NodeRow {
  readonly id: NodeId;
  readonly address: string;
  readonly condition: NodeCondition;
  /** How long the node has been unavailable. Null while it is live, or if nobody knows. */
  readonly unavailableForMs: number | null;
  /** Votes granted and needed, while a candidate. */
  readonly votes: { readonly granted: number; readonly needed: number } | null;
  /** Whether this row's values date from before the dashboard lost contact with the node. */
  readonly isStale: boolean;
  readonly status: NodeStatus | null;
  /** How many entries the node was behind the leader when it last reported. */
  readonly lag: number | null;
  /** Measured by the leader. */
  readonly roundTripMs: number | null;
  /** The leader's replication progress for this node. Shown only in a wide terminal. */
  readonly progress: { readonly matchIndex: number; readonly nextIndex: number } | null;
  /**
   * Extra text about an unavailable node: a connection error, the other nodes' last contact with
   * it, or its startup progress.
   */
  readonly unavailabilityNote: string | null;
  /** The node's process, if the node was started on this machine. */
  readonly localNode: LocalNode | null;
  /** What its disk holds, if it is a local node that is down. Null until that has been read. */
  readonly disk: DiskReading | null;
}

/** The data for drawing the Raft logs of all nodes along one shared axis of log indexes. */
export interface LogScale {
  readonly lastIndex: number;
  /** The other logs are compared with the leader's. */
  readonly leader: NodeStatus | null;
  /** Number of entries appended in the last ten seconds. */
  readonly recentEntryCount: number;
  readonly termStarts: Timeline["termStarts"];
  readonly entries: ClusterState["entries"];
  /** The last entries on each disk that was read. */
  readonly entriesOnDisks: readonly (readonly DescribedEntry[])[];
}

/** Everything that a screen shows. */
export interface ClusterView {
  readonly nowMs: number;
  readonly health: Health;
  /** The same health report that `quorate status` prints. */
  readonly report: ClusterReport;
  /** Whether every node has replied or is known to be unavailable. */
  readonly hasFinishedConnecting: boolean;
  readonly noLeaderForMs: number;
  readonly rows: readonly NodeRow[];
  readonly logScale: LogScale;
  readonly traffic: {
    readonly writesPerSecond: number | null;
    readonly readsPerSecond: number | null;
    readonly leader: NodeStatus | null;
    readonly samples: readonly TrafficSample[];
    /** The time span that the traffic graphs cover. Set only if it is shorter than the default span. */
    readonly spanMs?: number;
  };
  readonly timeline: Timeline;
  /** The lines of the dashboard's list of cluster events. */
  readonly feed: readonly FeedLine[];
  /** The first page's lines. A still picture cannot wait, so it also gets those that may yet change. */
  readonly happenings: (isStill: boolean) => readonly FeedLine[];
  /**
   * The state of the dashboard's connection (link) to each node, shown while no node is reachable.
   * Empty if any node is reachable.
   */
  readonly connectionAttempts: readonly NodeLink[];
}

/** Derives the view of `state` at `nowMs`. Pure. */
export function selectView(state: ClusterState, nowMs: number): ClusterView {
  const { report } = state;
  const links = shownLinks(state);
  const reportedLeader = report.leader === null ? null : statusOf(report.leader);
  const statuses = links.flatMap(({ status }) => status ?? []);
  const withProgress = (status: NodeStatus | null) =>
    status === null ? null : withInferredProgress(status, statuses);
  const leader = withProgress(reportedLeader);
  const rows = report.nodes.map((node) => {
    const row = rowOf(state, node, reportedLeader, nowMs);
    return { ...row, status: withProgress(row.status) };
  });
  return {
    nowMs,
    health: healthOf(state),
    report,
    hasFinishedConnecting: links.length > 0 && !isConnecting(links) && state.connectingVoters === 0,
    noLeaderForMs: report.leader === null ? nowMs - state.leaderSeenMs : 0,
    rows,
    logScale: computeLogScale(state, rows, leader),
    timeline: state.timeline,
    traffic: {
      writesPerSecond: recentRate(state.samples, "writesPerSecond"),
      readsPerSecond: recentRate(state.samples, "readsPerSecond"),
      leader,
      samples: state.samples,
    },
    feed: state.feed,
    happenings: (isStill) => (isStill ? allHappenings(state) : state.happenings).lines,
    connectionAttempts: links.some((link) => link.linkState === "live") ? [] : links,
  };
}

function isConnecting(links: readonly NodeLink[]): boolean {
  return links.some((link) => link.linkState === "connecting");
}

/** The reported health, or `connecting` until the nodes have had time to reply. */
function healthOf(state: ClusterState): Health {
  const { report, connectingVoters, hadQuorum } = state;
  const links = shownLinks(state);
  const isUndetermined =
    report.health === "unreachable"
      ? (links.length === 0 || isConnecting(links)) && !hasAnyStatus(state)
      : report.health === "noQuorum" &&
        ((hadQuorum === null && connectingVoters > 0) || isQuorumLossUnconfirmed(state));
  return isUndetermined ? "connecting" : report.health;
}

/**
 * Behind a load balancer, the dashboard queries all members through one node. If that node becomes
 * isolated, the dashboard may need this long to switch to another node and query them again.
 */
const NODE_SWITCH_GRACE_MS = 5000;

/**
 * Whether an apparent loss of quorum is too recent to trust. Behind a balancer, the dashboard may
 * merely be connected to an isolated node.
 */
function isQuorumLossUnconfirmed(state: ClusterState): boolean {
  const { timeline, lastTickAtMs, leaderSeenMs } = state;
  return (
    timeline.leaderPeriods.length > 0 &&
    lastTickAtMs - leaderSeenMs < NODE_SWITCH_GRACE_MS &&
    balancerLink(state) !== null
  );
}

function rowOf(
  state: ClusterState,
  node: NodeReport,
  leader: NodeStatus | null,
  nowMs: number,
): NodeRow {
  const { id } = node;
  const link = state.links.get(node.address) ?? null;
  const localNode = state.localNodes.find((known) => known.id === id) ?? null;
  const status = statusOf(node) ?? link?.status ?? null;
  const condition = conditionOf(node, link, state.report);
  const isLive = statusOf(node) !== null;
  const peer = leader?.peers.find((candidate) => candidate.id === id) ?? null;
  return {
    id,
    address: status?.address ?? node.address,
    condition,
    votes: votesOf(condition, status, state.report.quorum),
    isStale: !isLive,
    status,
    lag: lagOf(status, leader, peer),
    roundTripMs: isLive ? roundTripBetween(leader, id, status) : null,
    progress: progressOf(peer),
    localNode,
    disk: isLive ? null : readingOf(state.disks, id),
    ...describeOutage(state, isLive ? null : link, nowMs),
    ...(condition === "starting" ? { unavailabilityNote: describeStartupProgress(localNode) } : {}),
    ...(condition === "waiting"
      ? { status: null, unavailableForMs: null, unavailabilityNote: node.note }
      : {}),
  };
}

/** For example `43 %: loading its snapshot`. */
function describeStartupProgress(local: LocalNode | null): string | null {
  const starting = local?.starting;
  return starting === undefined ? null : `${starting.percent} %: ${starting.doing}`;
}

function votesOf(
  condition: NodeCondition,
  status: NodeStatus | null,
  needed: number,
): NodeRow["votes"] {
  const isCandidate = condition === "candidate" || condition === "preCandidate";
  return isCandidate ? { granted: status?.votesGranted ?? 0, needed } : null;
}

function progressOf(peer: PeerStatus | null): NodeRow["progress"] {
  const matchIndex = peer?.matchIndex ?? null;
  const nextIndex = peer?.nextIndex ?? null;
  return matchIndex === null || nextIndex === null ? null : { matchIndex, nextIndex };
}

function describeOutage(
  state: ClusterState,
  lostLink: NodeLink | null,
  nowMs: number,
): Pick<NodeRow, "unavailableForMs" | "unavailabilityNote"> {
  if (lostLink === null) return { unavailableForMs: null, unavailabilityNote: null };
  // The link to an unavailable node may still be marked live. The dashboard also polls local
  // processes, and so can learn of a pause or exit before the link fails.
  const seenAtMs = lostLink.linkState === "live" ? lostLink.lastMessageMs : lostLink.lostAtMs;
  const lostAtMs = seenAtMs ?? unwitnessedOutageStart(state, lostLink);
  return {
    unavailableForMs: lostAtMs === null ? null : Math.max(0, nowMs - lostAtMs),
    unavailabilityNote: outageNote(state, lostLink, nowMs),
  };
}

/**
 * How many entries a node is behind the leader. Also uses the leader's matchIndex, which may be
 * more recent than the node's last status.
 */
function lagOf(
  status: NodeStatus | null,
  leader: NodeStatus | null,
  peer: PeerStatus | null,
): number | null {
  if (status === null || leader === null) return null;
  const nodeLastIndex = Math.max(status.lastLogIndex, peer?.matchIndex ?? 0);
  return Math.max(0, leader.lastLogIndex - nodeLastIndex);
}

/** Maps a node's health to its condition in the table. */
function conditionOf(
  node: NodeReport,
  link: NodeLink | null,
  { members, leader }: ClusterReport,
): NodeCondition {
  switch (node.health) {
    case "starting":
    case "waiting":
    case "paused":
    case "silent":
    case "retired":
    case "refused":
    case "down":
      return node.health;
    case "lost data":
      return "down";
    case "replaced":
      return node.localState === "down" ? "down" : "refused";
    case "stale leader":
      return "staleLeader";
    case "unreachable":
      if (link?.linkState === "turnedAway") return "refused";
      return (link?.status ?? null) === null && link?.linkState !== "unreachable"
        ? "connecting"
        : "lost";
    case "minority":
      // The health report says "minority" for a cut-off leader. If a newer leader exists, showing
      // the old one as stale is more informative.
      return node.role === "leader" && (leader?.term ?? 0) > (node.term ?? 0)
        ? "staleLeader"
        : "cutOff";
    case "ok":
    case "lagging":
    case "no leader":
    case "disk stalled":
    case "disk full":
    case "lost files":
    case "damaged log":
    case "app failing":
      return roleOf(node, members);
  }
}

function roleOf({ id, role }: NodeReport, members: ClusterReport["members"]): NodeCondition {
  const memberRole = members.find((member) => member.id === id)?.role ?? "voter";
  return role === "follower" && memberRole !== "voter" ? memberRole : (role ?? "follower");
}

function outageNote(state: ClusterState, link: NodeLink, nowMs: number): string | null {
  const lastContact =
    link.linkState === "unreachable" ? describeLastContact(state.links, link, nowMs) : null;
  if (lastContact !== null) return lastContact;
  const retryMs = link.retryAtMs === null ? 0 : link.retryAtMs - nowMs;
  const retry = retryMs > 0 ? `; retry in ${(retryMs / 1000).toFixed(1)} s` : "";
  return link.problem === null ? null : `${link.problem}${retry}`;
}

/** Ten seconds of samples. */
const RECENT_SAMPLES = 20;

function computeLogScale(
  state: ClusterState,
  rows: readonly NodeRow[],
  leader: NodeStatus | null,
): LogScale {
  const { samples, timeline } = state;
  const lastIndex = Math.max(0, ...rows.map((row) => knownLogOf(row)?.lastLogIndex ?? 0));
  const oldestRecentSample = samples.slice(-RECENT_SAMPLES).find((sample) => sample.lastIndex > 0);
  return {
    lastIndex,
    leader,
    recentEntryCount: lastIndex - (oldestRecentSample?.lastIndex ?? lastIndex),
    termStarts: timeline.termStarts,
    entries: state.entries,
    entriesOnDisks: rows.map((row) => diskStateOf(row)?.entries ?? []),
  };
}

/**
 * Advances a leader's last index and commit index to what its followers report. Statuses are
 * sampled at different times, so a follower can appear ahead of its leader. But only the leader
 * creates and commits entries of its term, so the leader has reached at least the follower's
 * indexes.
 */
function withInferredProgress(status: NodeStatus, allStatuses: readonly NodeStatus[]): NodeStatus {
  const { role, clusterId, currentTerm: term } = status;
  if (role !== "leader") return status;
  const followers = allStatuses.filter(
    (peer) => peer.lastLogTerm === term && peer.clusterId === clusterId,
  );
  const lastLogIndex = Math.max(status.lastLogIndex, ...followers.map((peer) => peer.lastLogIndex));
  const missingCount = lastLogIndex - status.lastLogIndex;
  const extended = {
    ...status,
    lastLogIndex,
    ...(missingCount > 0
      ? { lastLogTerm: term, logTail: [...status.logTail, { term, count: missingCount }] }
      : {}),
  };
  // Use only commit indexes from this leader's term: a follower may also know of commits by an
  // earlier or a later leader, which this leader has not heard of.
  const commitIndexes = followers
    .filter(({ currentTerm }) => currentTerm === term)
    .map(({ commitIndex }) => commitIndex)
    .filter((index) => reportedTermAt(extended, index) === term);
  return { ...extended, commitIndex: Math.max(status.commitIndex, ...commitIndexes) };
}
