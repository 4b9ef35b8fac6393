/*
 * The first page's list of what happened: one line for each happening. The feed is sorted and
 * merged as reports arrive, but this list only grows. So it waits until the nodes have reported a
 * happening in full, and never changes a line after that.
 */
import { statusOf } from "../cluster/health/node-health.ts";
import type { ClusterState, Happenings } from "./cluster-state.ts";
import { type FeedLine, USER_SUBJECT } from "./event-feed.ts";
import { sumUpElections } from "./failovers.ts";

/** A happening is complete when no line has arrived for this long. */
const QUIET_MS = 200;

/** The longest that a line waits for the rest of its happening. */
const WAIT_MAX_MS = 2000;

/** Similar lines within this time of the first one are counted in it. */
const BURST_WINDOW_MS = 2000;

/** A leader that went silent is noticed again by the dashboard, within this time. */
const SILENCE_NOTICED_MS = 5000;

/** A past event that is this much older than the last line is history, which only page 3 inserts. */
const LATE_MS = 10_000;

const LINES_MAX = 100;

export const NO_HAPPENINGS: Happenings = { lines: [], toldNumber: 0 };

/** Steps of other happenings, and routine. */
const DETAILS: ReadonlySet<FeedLine["kind"]> = new Set([
  "roleChanged",
  "termChanged",
  "leaderChanged",
  "electionStarted",
  "voteGranted",
  "voteRefused",
  "transferStarted",
  "peerDisconnected",
  "stopping",
  "promoted",
  "snapshotTaken",
  "snapshotSending",
]);

/** Every node reports these. */
const BURSTS: ReadonlySet<FeedLine["kind"]> = new Set([
  "persistSlow",
  "peerRefused",
  "networkFaultInjected",
  "networkFaultCleared",
]);

/** Appends what has happened in full by `atMs`. */
export function settleHappenings(state: ClusterState, atMs: number): Happenings {
  const { happenings } = state;
  const untold = untoldLines(state).toSorted((a, b) => a.number - b.number);
  const [first] = untold;
  if (first === undefined) return happenings;
  const isQuiet = untold.every(({ receivedMs }) => atMs - receivedMs >= QUIET_MS);
  if (atMs - first.receivedMs >= WAIT_MAX_MS || (isQuiet && !expectsMore(state))) {
    return tell(state, untold);
  }
  // What the user did is complete in itself.
  const firstEffectAt = untold.findIndex(({ subject }) => subject !== USER_SUBJECT);
  return tell(state, firstEffectAt < 0 ? untold : untold.slice(0, firstEffectAt));
}

/** The list as it would be if nothing more were reported, for a picture that stands still. */
export function allHappenings(state: ClusterState): Happenings {
  return tell(state, untoldLines(state));
}

function untoldLines({ feed, happenings }: ClusterState): FeedLine[] {
  return feed.filter(({ number, kind }) => number > happenings.toldNumber && kind !== "committed");
}

/** Whether an election is under way, or the dashboard is about to learn of a node's death or return. */
function expectsMore({ report, links }: ClusterState): boolean {
  const peers = report.nodes.flatMap((node) => statusOf(node)?.peers ?? []);
  const isConnected = (nodeId: string | null) =>
    peers.some(({ id, connected }) => id === nodeId && connected);
  return (
    report.health === "noLeader" ||
    links
      .values()
      .some(
        ({ linkState, nodeId }) =>
          linkState === "connecting" || (linkState === "refused" && isConnected(nodeId)),
      )
  );
}

function tell(state: ClusterState, untold: readonly FeedLine[]): Happenings {
  const { feed, happenings } = state;
  if (untold.length === 0) return happenings;
  const numbers = new Set(untold.map(({ number }) => number));
  const isTold = ({ number }: FeedLine): boolean => number <= happenings.toldNumber;
  const news = sumUpElections(feed, isTold)
    .filter(({ number }) => numbers.has(number))
    .flatMap((line) => asHappening(line, state) ?? []);
  const lastToldMs = happenings.lines.at(-1)?.atMs ?? -Infinity;
  const lines = [...happenings.lines];
  for (const line of countBursts(news)) {
    const isHistory = line.isPast === true && line.atMs < lastToldMs - LATE_MS;
    if (!isHistory && !isKnown(line, lines, feed)) lines.push(belowItsFailover(line, lines.at(-1)));
  }
  return { lines: lines.slice(-LINES_MAX), toldNumber: Math.max(...numbers) };
}

/** The line in the words of the first page. Null if it is left to page 3. */
function asHappening(line: FeedLine, { feed, links }: ClusterState): FeedLine | null {
  const { kind, severity, event } = line;
  const details = event?.details ?? {};
  switch (kind) {
    case null:
      return line.topic === "down" && hasShutDown(line, feed)
        ? { ...line, severity: "warning", text: "shut down" }
        : line;
    case "started":
      return { ...line, topic: "back" };
    case "peerConnected":
      return severity === "info" ? null : line;
    case "peerRefused":
      return "code" in details ? line : asDeath(line, links);
    case "transferEnded":
      return details["moved"] === true ? null : line;
    case "membersChanged":
      return severity === "info" ? asMembership(line) : line;
    case "networkFaultInjected":
    case "networkFaultCleared": {
      const isSamePartition = ({ topic, atMs }: FeedLine): boolean =>
        topic === "partition" && Math.abs(atMs - line.atMs) < BURST_WINDOW_MS;
      return feed.some(isSamePartition) ? null : line;
    }
    default:
      return DETAILS.has(kind) ? null : line;
  }
}

/** The dashboard notices a death itself, unless it was not open yet, or cannot reach the node. */
function asDeath(report: FeedLine, links: ClusterState["links"]): FeedLine | null {
  const peer = String(report.event?.details["peer"]);
  const link = links.values().find(({ nodeId }) => nodeId === peer);
  const isWatched = link?.linkState === "live" || link?.linkState === "refused";
  if (isWatched && report.isPast !== true) return null;
  const text = `is down (connection refused to ${report.subject})`;
  return { ...report, kind: null, subject: peer, text, topic: "down" };
}

function hasShutDown(down: FeedLine, feed: readonly FeedLine[]): boolean {
  const last = feed.findLast(
    ({ subject, kind, atMs }) =>
      subject === down.subject && (kind === "stopping" || (kind === "started" && atMs < down.atMs)),
  );
  return last?.kind === "stopping";
}

/** A membership change is told once: when the leader adopts its final configuration. */
function asMembership(line: FeedLine): FeedLine | null {
  const { leaderId, votersOutgoing } = line.event?.details ?? {};
  if (leaderId !== line.subject || votersOutgoing !== "") return null;
  const text = line.text.replace(
    /^adopted the configuration in entry \d+:/u,
    "changes its members to",
  );
  return { ...line, subject: null, text };
}

/** Whether an earlier line has told that the node went away, or came back. */
function isKnown(line: FeedLine, told: readonly FeedLine[], feed: readonly FeedLine[]): boolean {
  if (line.kind === "electionWon") return false;
  const last = told.findLast(
    ({ subject, topic }) => subject === line.subject && topic !== undefined,
  );
  switch (line.topic) {
    case "down":
      return last?.topic === "down" && !wasUpBetween(last, line, feed);
    case "silent":
      return last?.topic === "silent" && line.atMs - last.atMs < SILENCE_NOTICED_MS;
    case "back":
      if (line.kind !== "started") return false;
      // A node's first start is no return.
      return last === undefined ? line.event?.details["lastLogIndex"] === 0 : last.topic === "back";
    default:
      return false;
  }
}

/** A node's events die with it, so its peers may be the only witnesses that it had returned. */
function wasUpBetween(from: FeedLine, to: FeedLine, feed: readonly FeedLine[]): boolean {
  return feed.some(
    ({ kind, event, atMs }) =>
      kind === "peerConnected" &&
      event?.details["peer"] === to.subject &&
      from.atMs < atMs &&
      atMs < to.atMs,
  );
}

/** A report of the demo load continues its failover's line, unless another has come between. */
function belowItsFailover(line: FeedLine, above: FeedLine | undefined): FeedLine {
  const { failoverTerm, text, shortText = text } = line;
  if (failoverTerm === undefined) return line;
  if (above?.kind === "electionWon" && above.event?.term === failoverTerm) {
    return { ...line, continuesLineAbove: true };
  }
  const lead = `term ${failoverTerm}: `;
  return { ...line, text: lead + text, shortText: lead + shortText };
}

/** Reduces each burst of similar lines to its first, with "(+N similar)". */
function countBursts(lines: readonly FeedLine[]): FeedLine[] {
  const bursts: { readonly line: FeedLine; similarCount: number }[] = [];
  for (const line of lines) {
    const burst = BURSTS.has(line.kind)
      ? bursts.findLast(
          ({ line: first }) => first.kind === line.kind && line.atMs - first.atMs < BURST_WINDOW_MS,
        )
      : undefined;
    if (burst === undefined) bursts.push({ line, similarCount: 0 });
    else burst.similarCount += line.occurrenceCount;
  }
  return bursts.map(({ line, similarCount }) =>
    similarCount === 0 ? line : { ...line, text: `${line.text} (+${similarCount} similar)` },
  );
}
