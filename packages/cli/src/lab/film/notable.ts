/* Chooses the events that are worth watching. Each carries its node's whole state, so any may go. */
import type { AppendEntriesReply } from "@quorate/wire";
import { isIdle } from "../../dash/live/activity.ts";
import type { Ordered } from "../../playback/causal-order.ts";
import {
  type Append,
  endsOf,
  type Exchanged,
  isExchange,
  isTurn,
  keyOf,
  type TraceEvent,
} from "../../playback/trace-event.ts";

/** A message, at the first of its ends that a trace shows. */
interface Attempt {
  readonly event: TraceEvent<Exchanged>;
  readonly arrives: boolean;
  /** Whether a client reads in this part of the story. Nodes also read for themselves. */
  readonly hasRead: boolean;
  /** Whether the log of the message's sender changes later in this part. */
  readonly leadsToRepair: boolean;
}

export function isPreVote(event: TraceEvent): boolean {
  return isExchange(event)
    ? event.fact.message.type.startsWith("PreVote")
    : isTurn(event, "preVote");
}

/**
 * Keeps a message only if it changes its receiver, or is the first with its news. That leaves out
 * idle heartbeats, and the endless retries of a message that the story drops.
 *
 * @param seen - the news so far, to which these are added
 */
export function notable(order: readonly Ordered[], seen: Set<string>): Ordered[] {
  const kept = new Set<Ordered | null | undefined>();
  const isFirst = (key: string): boolean => !seen.has(key) && seen.add(key).has(key);
  const hasRead = order.some(({ event }) => event.fact.kind === "read");
  const lastRepairs = new Map(
    order.flatMap(({ event }, at) => (changesLog(event) ? [[event.nodeId, at]] : [])),
  );
  for (const [at, one] of order.entries()) {
    const { event, partner } = one;
    if (!isExchange(event)) {
      if (!isPreVote(event)) kept.add(one);
      continue;
    }
    if (event.fact.kind === "receive" && partner !== null) continue;
    const receipt = event.fact.kind === "receive" ? event : partner?.event;
    const arrives = receipt !== undefined;
    const { from, to } = endsOf(event);
    const news = newsIn({
      event,
      arrives,
      hasRead,
      leadsToRepair: at < (lastRepairs.get(from) ?? 0),
    });
    const isNew = news
      .map((what) => isFirst([from, to, event.fact.message.term, arrives, what].join()))
      .includes(true);
    if (!isNew && !changesNode(receipt)) continue;
    const cause = order
      .slice(0, at)
      .findLast((earlier) => isAnswered(earlier.event, event) || opensRound(earlier.event, event));
    kept.add(one).add(partner).add(cause).add(cause?.partner);
  }
  return order.filter((one) => kept.has(one));
}

/** A rejection or a new term. The message that has caused it is worth a step, even a heartbeat. */
export function isSurprise({ event }: Ordered): boolean {
  if (!isExchange(event)) return false;
  const { kind, message } = event.fact;
  return kind === "receive"
    ? event.before.term < event.after.term
    : message.type === "AppendEntriesReply" && !message.success;
}

/** A link shows only its latest message. A heartbeat must not hide entries, nor a chunk the first. */
export function withoutHiders(wave: readonly Ordered[]): Ordered[] {
  const busyLinks = new Set<string>();
  return wave.filter(({ event: { nodeId, fact } }) => {
    if (fact.kind !== "send") return true;
    const { message, peer } = fact;
    if (message.type !== "AppendEntries" && message.type !== "InstallSnapshot") return true;
    const link = `${nodeId} ${peer}`;
    if (message.type === "AppendEntries" && message.lastIndex === message.prevLogIndex) {
      return !busyLinks.has(link);
    }
    if (message.type === "InstallSnapshot" && busyLinks.has(link)) return false;
    busyLinks.add(link);
    return true;
  });
}

function newsIn(attempt: Attempt): string[] {
  const { event } = attempt;
  const { message } = event.fact;
  if (message.type === "AppendEntries") return appendNews(message, attempt);
  if (message.type === "AppendEntriesReply") return replyNews(message, attempt);
  return message.type.startsWith("ReadIndex") && !attempt.hasRead ? [] : [keyOf(event)];
}

/** One that arrives is kept for its effect or for its reply. */
function appendNews(message: Append, { event, arrives, hasRead }: Attempt): string[] {
  if (arrives || isIdle(event)) return [];
  if (message.lastIndex > message.prevLogIndex) return [`entry ${message.lastIndex}`];
  return [hasRead ? `round ${message.round}` : `commit ${message.leaderCommit}`];
}

function replyNews(
  reply: AppendEntriesReply,
  { event, hasRead, leadsToRepair }: Attempt,
): string[] {
  if (!reply.success) return leadsToRepair ? [`rejected ${reply.prevLogIndex}`] : [];
  const { previous } = event;
  const isEcho = hasRead && previous?.type === reply.type && previous.round < reply.round;
  return [`stored ${reply.matchIndex}`, ...(isEcho ? [`round ${reply.round}`] : [])];
}

/** Whether `reply` answers the AppendEntries of `receipt` without storing anything. */
function isAnswered(receipt: TraceEvent, reply: TraceEvent<Exchanged>): boolean {
  const { fact } = receipt;
  const { message, peer } = reply.fact;
  if (fact.kind !== "receive" || receipt.nodeId !== reply.nodeId || fact.peer !== peer) {
    return false;
  }
  return (
    fact.message.type === "AppendEntries" &&
    message.type === "AppendEntriesReply" &&
    message.matchIndex <= message.prevLogIndex &&
    fact.message.prevLogIndex === message.prevLogIndex
  );
}

function opensRound(turn: TraceEvent, { nodeId, fact }: TraceEvent<Exchanged>): boolean {
  return fact.message.type === "PreVote" && turn.nodeId === nodeId && isTurn(turn, "preVote");
}

function changesLog({ before, after, detail, detailBefore }: TraceEvent): boolean {
  return (
    before.lastIndex !== after.lastIndex ||
    detail?.log.at(-1)?.term !== (detailBefore ?? detail)?.log.at(-1)?.term
  );
}

function changesNode(receipt: TraceEvent | undefined): boolean {
  if (receipt === undefined) return false;
  const { before, after } = receipt;
  return (
    changesLog(receipt) || before.term !== after.term || before.commitIndex !== after.commitIndex
  );
}
