import type { Exchange } from "../../dash/story/exchange-panel.ts";
import type { TraceTailer } from "../../dash/live/trace-tailer.ts";
import { isBookkeeping } from "../../dash-state/recent-entries.ts";
import type { EventsByNode } from "../../playback/causal-order.ts";
import {
  isMessageEvent,
  type Message,
  messageEndpoints,
  type MessageFact,
  type TraceEvent,
} from "../../playback/trace-event.ts";
import { RANK, receiverRule } from "./receiver-rules.ts";

type MessageEvent = TraceEvent<MessageFact>;
type RankedExchange = Exchange & { readonly rank: number };

const SOURCE_BY_REQUEST: Readonly<Record<string, string>> = {
  RequestVote: "Figure 2",
  AppendEntries: "Figure 2",
  InstallSnapshot: "Figure 13",
  PreVote: "dissertation §9.6",
};

/** The arguments and results that the paper has, in its order. Quorate's own are left out. */
const PAPER_FIELDS: Readonly<Partial<Record<Message["type"], readonly string[]>>> = {
  RequestVote: ["candidateId", "lastLogIndex", "lastLogTerm"],
  RequestVoteReply: ["voteGranted"],
  PreVote: ["candidateId", "lastLogIndex", "lastLogTerm"],
  PreVoteReply: ["voteGranted"],
  AppendEntries: ["leaderId", "prevLogIndex", "prevLogTerm", "entries", "leaderCommit"],
  AppendEntriesReply: ["success"],
  InstallSnapshot: ["leaderId", "lastIncludedIndex", "lastIncludedTerm", "offset", "done"],
};

/** Matches a sentence in which a follower stores a write, unless its point is the commit. */
const STORES_PENDING_WRITE = /(\S+) stores? it;(?!.* commits it)/u;

/**
 * Describes the message that decides most in a step, preferably one between nodes that the step's
 * `sentence` names. `tailer` supplies the reply to it.
 */
export function mainExchange(
  events: readonly TraceEvent[],
  sentence: string,
  tailer: TraceTailer,
): Exchange | null {
  const traces = tailer.eventsByNode;
  const storingId = STORES_PENDING_WRITE.exec(sentence)?.[1];
  const receipt = receiptOfWrite(
    events.findLast(({ nodeId }) => nodeId === storingId),
    tailer,
  );
  if (receipt !== undefined) return describe(receipt, traces);
  const words = new Set(sentence.split(/\W+/u));
  const exchanges = events.filter(isMessageEvent).flatMap((event) => {
    const exchange = describe(event, traces);
    if (exchange === null) return [];
    const named = [event.nodeId, event.fact.peer].filter((id) => words.has(id));
    return [{ ...exchange, namedCount: exchange.rank === RANK.routine ? 0 : named.length }];
  });
  const byRank = exchanges.toSorted((a, b) => b.rank - a.rank);
  return byRank.toSorted((a, b) => b.namedCount - a.namedCount)[0] ?? null;
}

/**
 * The AppendEntries that brought a follower its latest write, as of its event `until`. It may have
 * arrived in an earlier step than the one in which the write reaches the disk.
 */
function receiptOfWrite(
  until: TraceEvent | undefined,
  { eventsByNode, entryAt }: TraceTailer,
): MessageEvent | undefined {
  if (until === undefined) return undefined;
  const trace = eventsByNode.get(until.nodeId) ?? [];
  return trace
    .slice(0, trace.indexOf(until) + 1)
    .filter(isMessageEvent)
    .findLast(({ nodeId, fact, detail, detailBefore }) => {
      if (fact.kind !== "receive" || fact.message.type !== "AppendEntries") return false;
      const oldLog = detailBefore?.log ?? [];
      return (detail?.log ?? []).some(({ index, term }) => {
        const entry = entryAt(index, term, nodeId);
        const isNew = !oldLog.some((old) => old.index === index && old.term === term);
        return isNew && entry !== undefined && !isBookkeeping(entry);
      });
    });
}

function describe(event: MessageEvent, traces: EventsByNode): RankedExchange | null {
  const { nodeId, fact } = event;
  const { message } = fact;
  const request = message.type.replace(/Reply$/u, "");
  const isReply = request !== message.type;
  const source = SOURCE_BY_REQUEST[request];
  if (source === undefined) return null;
  const { from, to } = messageEndpoints(event);
  const name = `${request}${isReply ? " reply" : ""}`;
  const rows: [string, string][] = [[isReply ? "results" : "arguments", formatFields(message)]];
  if (fact.kind === "send") {
    if (isReply) return null;
    const isEmpty = message.type === "AppendEntries" && message.lastIndex === message.prevLogIndex;
    rows.push(...stateRows(`${nodeId} has`, event.after, event.detail, to));
    const heading = `${from} sends ${name} to ${to}`;
    return { source, heading, rows, rank: isEmpty ? RANK.routine : RANK.sent };
  }
  const reply = isReply ? undefined : replyTo(event, traces.get(nodeId) ?? []);
  const rule = receiverRule(event, reply);
  if (rule === null) return null;
  rows.push(...stateRows(`${nodeId} had`, event.before, event.detailBefore, isReply ? from : null));
  rows.push(["rule", rule.text]);
  if (reply !== undefined) rows.push(["reply", formatFields(reply.message) + diskNote(event)]);
  return { source, heading: `${to} receives ${name} from ${from}`, rows, rank: rule.rank };
}

/** Undefined if the node ignored the request, crashed first, or answered it together with a later one. */
function replyTo(receipt: MessageEvent, trace: readonly TraceEvent[]): MessageFact | undefined {
  const { peer, message: request, refusalReason } = receipt.fact;
  if (refusalReason !== null) return undefined;
  for (const { fact } of trace.slice(trace.indexOf(receipt))) {
    if (fact.kind === "start") break;
    if (fact.kind !== "send" || fact.peer !== peer) continue;
    const reply = fact.message;
    if (reply.type !== `${request.type}Reply`) continue;
    if (reply.type !== "AppendEntriesReply" || request.type !== "AppendEntries") return fact;
    if (reply.prevLogIndex === request.prevLogIndex || reply.term > request.term) return fact;
  }
  return undefined;
}

function diskNote({ before, after, detail, detailBefore }: MessageEvent): string {
  const changesPersistentState =
    before.term !== after.term ||
    before.votedFor !== after.votedFor ||
    detail?.log !== detailBefore?.log;
  return changesPersistentState ? " (sent once the change is on disk)" : "";
}

function formatFields(message: Message): string {
  const values = new Map<string, unknown>(Object.entries(message));
  if (message.type === "AppendEntries") {
    values.set("entries", formatRange(message.prevLogIndex + 1, message.lastIndex));
  }
  return ["term", ...(PAPER_FIELDS[message.type] ?? [])]
    .map((name) => `${name}=${String(values.get(name))}`)
    .join(" ");
}

/** Figure 2's persistent and volatile state, and a leader's state for `peer`. */
function stateRows(
  label: string,
  { term, votedFor, lastIndex }: TraceEvent["after"],
  detail: TraceEvent["detail"],
  peer: string | null,
): [string, string][] {
  const log = formatRange((detail?.snapshot?.index ?? 0) + 1, lastIndex);
  const parts = [`persistent: currentTerm=${term} votedFor=${votedFor} log=${log}`];
  if (detail !== undefined) {
    parts.push(`volatile: commitIndex=${detail.commitIndex} lastApplied=${detail.lastApplied}`);
  }
  const rows: [string, string][] = [[label, parts.join(" · ")]];
  const progress = detail?.peers.find(({ id }) => id === peer);
  if (progress !== undefined) {
    const { nextIndex, matchIndex } = progress;
    rows.push(["", `as leader, for ${peer}: nextIndex=${nextIndex} matchIndex=${matchIndex}`]);
  }
  return rows;
}

function formatRange(first: number, last: number): string {
  if (first > last) return "[]";
  return first === last ? `[${first}]` : `[${first}..${last}]`;
}
