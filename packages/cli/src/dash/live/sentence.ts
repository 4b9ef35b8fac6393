/*
 * The steps of an election or a write are half a second apart, too quick for a sentence each. So one
 * sentence grows by a clause for each step, and then stays long enough to be read.
 */
import type { NodeId } from "@quorate/wire";
import type { ClusterView, NodeRow } from "../../dash-state/select.ts";
import { listed } from "../../output/listed.ts";
import { type Exchanged, isExchange, isTurn, type TraceEvent } from "../../playback/trace-event.ts";
import { liveScene } from "../diagram/live-scene.ts";
import { writesIn } from "./entries.ts";
import type { LiveEvent } from "./live-trace.ts";
import type { Activity } from "./live-traces.ts";
import { idsOf, latestWrite, type Write } from "./writes.ts";

const READING_MS = 6000;

interface News {
  readonly text: string;
  readonly atMs: number;
}

/** One sentence that says what is happening. */
export function sentenceOf(view: ClusterView, activity: Activity): string {
  const running = view.rows.filter(({ isStale, status }) => !isStale && status !== null);
  const leaders = running.filter(({ status }) => status?.role === "leader");
  const { events } = activity;
  const isFresh = ({ atMs }: { readonly atMs: number }): boolean => view.nowMs - atMs < READING_MS;
  // What a leader has done is no longer the news once it has died or has been deposed.
  const stillLeads = ({ nodeId, term }: LiveEvent): boolean =>
    running.some(({ id, status }) => id === nodeId && (status?.currentTerm ?? 0) <= term);
  const win = events.findLast((event) => isTurn(event, "won"));
  const write = latestWrite(activity);
  const news = [
    ...(win === undefined || !stillLeads(win) ? [] : [electionNews(win, events, view)]),
    ...(write !== null && stillLeads(write.proposal) ? [writeNews(write, view)] : []),
    ...(leaders.length === 0 ? [] : repairNews(view, activity)),
    ...events.flatMap(oldTermNews),
  ].filter(isFresh);
  // A minority campaigns again and again, and must not interrupt the story of the majority.
  const { sides } = liveScene(view, null);
  const isHeard = ({ nodeId }: LiveEvent): boolean =>
    news.length === 0 ||
    sides.every(({ nodes, hasQuorum }) => hasQuorum || !nodes.includes(nodeId));
  const campaign = events.findLast((event) => isTurn(event, "candidate") && isHeard(event));
  if (campaign !== undefined && campaign.term > (win?.term ?? 0) && isFresh(campaign)) {
    news.push(electionNews(campaign, events, view));
  }
  return (
    latestOf(news) ??
    latestOf(events.filter(isFresh).flatMap(resignation)) ??
    routine(view, running, leaders)
  );
}

/** A node that has been away campaigns in a term that the others have left. */
function oldTermNews({ nodeId, fact, before, after, atMs }: LiveEvent): News[] {
  if (fact.kind !== "receive" || fact.message.type !== "RequestVoteReply") return [];
  if (after.term === before.term) return [];
  const text = `${nodeId} asks for votes in an old term; ${fact.peer} refuses, and tells it of term ${after.term}. ${nodeId} can try again at its next timeout.`;
  return [{ text, atMs }];
}

function resignation({ nodeId, fact, before, after, atMs }: LiveEvent): News[] {
  if (before.role !== "leader" || after.role === "leader") return [];
  if (fact.kind === "turn") return [{ text: fact.sentence, atMs }];
  if (fact.kind !== "receive" || after.term === before.term) return [];
  const text = `${nodeId} hears of the higher term ${after.term} from ${fact.peer}, so it steps down and becomes a follower.`;
  return [{ text, atMs }];
}

/** The election that `turn` belongs to. What happens after it was won changes nothing. */
function electionNews(turn: LiveEvent, events: readonly LiveEvent[], view: ClusterView): News {
  const known = isTurn(turn, "won") ? events.filter(({ atMs }) => atMs <= turn.atMs) : events;
  return { text: election(turn.term, known, view), atMs: turn.atMs };
}

function latestOf(news: readonly News[]): string | undefined {
  return news.toSorted((one, other) => one.atMs - other.atMs).at(-1)?.text;
}

/** "n1 votes" or "n1 and n2 vote". */
function they(ids: readonly NodeId[], singular: string, plural: string): string {
  return `${listed(ids)} ${ids.length === 1 ? singular : plural}`;
}

function election(term: number, events: readonly LiveEvent[], { report }: ClusterView): string {
  const ofTerm = events.filter((event) => event.term === term);
  const candidates = idsOf(ofTerm.filter((event) => isTurn(event, "candidate")));
  const winner = ofTerm.find((event) => isTurn(event, "won"))?.nodeId;
  const replies = ofTerm
    .filter(isExchange)
    .filter(({ fact }) => fact.kind === "send" && fact.message.type === "RequestVoteReply");
  const votes = replies.filter(
    ({ fact: { message } }) => "voteGranted" in message && message.voteGranted,
  );
  // Whoever has voted refuses the other candidates, which needs no mention.
  const voters = new Set([...candidates, ...idsOf(votes)]);
  const refusals = replies.filter(({ nodeId }) => !voters.has(nodeId));
  const isHandover = events.some(
    ({ fact }) =>
      fact.kind === "receive" &&
      fact.message.type === "TimeoutNow" &&
      fact.message.term === term - 1,
  );
  const start = isHandover
    ? they(candidates, "is told to take over and asks", "ask")
    : they(candidates, "times out and asks", "time out and ask");
  const tallies = Map.groupBy(votes, ({ fact }) => fact.peer);
  const clauses = [
    `${start} for votes in term ${term}`,
    ...Array.from(tallies, ([id, its]) => `${they(idsOf(its), "votes", "vote")} for ${id}`),
    ...(winner === undefined ? refusalClauses(refusals) : []),
  ];
  if (winner !== undefined) {
    return `${clauses.join("; ")}; ${winner} has a majority and is the leader.`;
  }
  const isShort =
    replies.length > 0 &&
    [[], ...tallies.values()].every((its) => idsOf(its).length + 1 < report.quorum);
  if (!isShort) return `${clauses.join("; ")}…`;
  if (refusals.length > 0) return `${clauses.join("; ")}.`;
  return `${clauses.join("; ")}: ${candidates.length > 1 ? "a split vote, with " : ""}no majority so far.`;
}

/** One clause for each reason, without the figures in which the voters differ. */
function refusalClauses(refusals: readonly TraceEvent<Exchanged>[]): string[] {
  const byReason = Map.groupBy(refusals, ({ fact }) => fact.reason?.replace(/ \(.*\)$/u, ""));
  return Array.from(byReason, ([reason, its]) =>
    reason === undefined
      ? they(idsOf(its), "refuses", "refuse")
      : `${they(idsOf(its), "refuses", "refuse, each")} because ${reason}`,
  );
}

function writeNews(write: Write, { report }: ClusterView): News {
  const { name, proposal, stored, committedAtMs, applied, lastMs: atMs } = write;
  const leader = proposal.nodeId;
  const followers = applied.filter((id) => id !== leader);
  const clauses = [`${leader} appends ${name} to its log`];
  if (stored.length > 0) clauses.push(`${they(stored, "stores", "store")} it`);
  if (committedAtMs === null) {
    return {
      text: `${clauses.join("; ")}; ${leader} waits until it knows of ${report.quorum} copies…`,
      atMs,
    };
  }
  clauses.push(`a majority has it, so ${leader} commits it, applies it and answers the client`);
  if (followers.length > 0) clauses.push(`${they(followers, "applies", "apply")} it`);
  return { text: `${clauses.join("; ")}.`, atMs };
}

/** A follower gets entries that were committed without it, or that replace some of its own. */
function repairNews(view: ClusterView, activity: Activity): News[] {
  return activity.events.flatMap(({ nodeId, fact, before, after, overwrites = false, atMs }) => {
    if (fact.kind !== "receive" || fact.message.type !== "AppendEntries") return [];
    const { peer, message } = fact;
    if (!overwrites && before.lastIndex >= Math.min(after.lastIndex, message.leaderCommit)) {
      return [];
    }
    const names = writesIn(message, peer, view, activity).slice(-3);
    const including = names.length === 0 ? "" : `, including ${listed(names)}`;
    const text = overwrites
      ? `${nodeId} drops its uncommitted entries, which conflict with the leader's log, and takes those of ${peer}${including}.`
      : `${nodeId} catches up: the leader ${peer} has sent it the entries that it missed${including}.`;
    return [{ text, atMs }];
  });
}

function routine(
  { report }: ClusterView,
  running: readonly NodeRow[],
  leaders: readonly NodeRow[],
): string {
  const ids = leaders.map(({ id }) => id);
  const [leader] = ids;
  if (running.length === 0) return "No node replies.";
  if (running.length < report.quorum) {
    return `A majority is ${report.quorum} nodes, and with ${running.length} running, nobody is elected and nothing is committed.`;
  }
  if (ids.length > 1) {
    return `${listed(ids)} each act as the leader, but only the one in the latest term can commit.`;
  }
  if (leader === undefined) {
    return "No leader sends heartbeats, so the election timers run down: the first node to reach zero will ask for votes.";
  }
  if (report.size === 1) return `${leader} is the only voter, so it is a majority by itself.`;
  const cutOff = report.cuts.filter(({ from }) => from === leader).map(({ to }) => to);
  return cutOff.length === 0
    ? `${leader} is the leader: each of its heartbeats resets a follower's election timer, so nobody starts an election.`
    : `${leader} is the leader, but its heartbeats cannot reach ${listed(cutOff.toSorted())}, where the election timers run down.`;
}
