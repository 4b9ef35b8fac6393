import { type ClusterReport, reportCluster } from "../cluster/cluster-report.ts";
import { appendNote, type FeedNote } from "./event-feed.ts";
import type { NodeLink } from "./node-link.ts";
import { observationsOf } from "./observations.ts";
import type { ClusterState } from "./store.ts";
import { extendTimeline } from "./timeline.ts";

/** A cluster without a leader says so in the feed after this long. */
const NO_LEADER_NOTE_MS = 1_000;

/**
 * Judges the cluster again, and reports what no node can report: that there is no leader or no
 * quorum, and when they are back.
 */
export function judge(before: ClusterState, changed: ClusterState, atMs: number): ClusterState {
  const report = hasNews(before, changed) ? reportCluster(observationsOf(changed)) : before.report;
  const undecided = undecidedIn(changed.links, report);
  const timeline =
    report === before.report ? before.timeline : extendTimeline(before.timeline, report, atMs);
  const next = noteQuorum(
    noteCuts({ ...changed, report, undecided, timeline }, before, atMs),
    atMs,
  );
  if (report.leader !== null || !hasHeard(next)) {
    return { ...next, leaderSeenMs: atMs, noLeaderNoted: false };
  }
  const leaderlessMs = atMs - next.leaderSeenMs;
  const isElecting = report.health === "noLeader" && !next.noLeaderNoted;
  if (leaderlessMs < NO_LEADER_NOTE_MS || !isElecting) return next;
  const text = `no leader for ${(leaderlessMs / 1000).toFixed(1)} s; writes are waiting`;
  const noted = withNote(next, atMs, { subject: null, severity: "warning", text });
  return { ...noted, noLeaderNoted: true };
}

/** Whether the input can change the judgement. Most inputs are events and ticks, and cannot. */
function hasNews(before: ClusterState, { links, local }: ClusterState): boolean {
  // Any sign of life shows that a process that was stopped runs again.
  if (local !== before.local || local.some(({ state }) => state !== "running")) return true;
  if (links === before.links) return false;
  const isKnown = (link: NodeLink): boolean => {
    const known = before.links.get(link.address);
    return (
      known?.status === link.status &&
      known.verdict === link.verdict &&
      known.problem === link.problem &&
      known.nodeId === link.nodeId
    );
  };
  return links.size !== before.links.size || ![...links.values()].every(isKnown);
}

/** Whether any node has ever reported: without that there is no member list. */
export function hasHeard({ links }: ClusterState): boolean {
  return [...links.values()].some((link) => link.status !== null);
}

/** A member that was just named and is not watched yet counts as undecided. */
function undecidedIn(links: ClusterState["links"], { members, nodes }: ClusterReport): number {
  const voteless = new Set(members.filter(({ voter }) => !voter).map(({ id }) => id));
  const open = nodes.filter(({ id, address, answer }) => {
    const verdict = links.get(address)?.verdict ?? "connecting";
    return !voteless.has(id) && answer.kind !== "answered" && verdict === "connecting";
  });
  return open.length;
}

/** Nodes report their ends of a partition one by one, so only its beginning and its end are told. */
function noteCuts(state: ClusterState, before: ClusterState, atMs: number): ClusterState {
  const isCut = state.report.cuts.length > 0;
  if (isCut === before.report.cuts.length > 0) return state;
  const text = isCut ? "lines were cut on purpose" : "no line is cut any more";
  return withNote(state, atMs, { subject: null, severity: isCut ? "warning" : "good", text });
}

function noteQuorum(state: ClusterState, atMs: number): ClusterState {
  const { report, undecided, quorumNoted } = state;
  const { size, together, quorum } = report;
  const hasQuorum = together >= quorum;
  // While an answer is missing, losses are only a guess. The next verdict decides.
  if (!hasHeard(state) || undecided > 0 || hasQuorum === quorumNoted) return state;
  const next = { ...state, quorumNoted: hasQuorum };
  if (quorumNoted === null && hasQuorum) return next;
  const where = together < report.up ? "are on one side" : "answer";
  const counts = `${together} of ${size} ${where}, ${quorum} needed`;
  return withNote(next, atMs, {
    subject: null,
    severity: hasQuorum ? "good" : "bad",
    text: hasQuorum ? `quorum is back: ${counts}` : `quorum lost: ${counts}`,
  });
}

function withNote(state: ClusterState, atMs: number, line: FeedNote): ClusterState {
  return { ...state, feed: appendNote(state.feed, line, atMs) };
}
