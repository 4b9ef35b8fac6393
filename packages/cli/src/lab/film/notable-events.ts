/*
 * The CLI animates a scenario from the events that the nodes recorded. This file selects the events
 * that are worth animating. Dropping an event loses no state, because every event carries its
 * node's whole state. A message has a send event and a receive event, which refer to each other
 * through `matchingEvent`.
 */
import type { AppendEntriesReply } from "@quorate/wire";
import { isIdleHeartbeat } from "../../dash/live/activity.ts";
import type { OrderedEvent } from "../../playback/causal-order.ts";
import {
  type AppendEntriesSummary,
  messageEndpoints,
  type MessageFact,
  isMessageEvent,
  isTransition,
  messageKey,
  type TraceEvent,
} from "../../playback/trace-event.ts";

/**
 * A message, and what is needed to decide whether to animate it. `event` is the message's send
 * event, or its receive event if the send was not recorded.
 */
interface MessageContext {
  readonly event: TraceEvent<MessageFact>;
  readonly arrives: boolean;
  /**
   * Whether this batch of events includes a client's read. If not, any ReadIndex traffic comes from
   * the nodes' internal reads, and is not worth showing.
   */
  readonly hasRead: boolean;
  /** Whether the log of the message's sender changes later in this batch of events. */
  readonly senderLogChangesLater: boolean;
}

export function isPreVote(event: TraceEvent): boolean {
  return isMessageEvent(event)
    ? event.fact.message.type.startsWith("PreVote")
    : isTransition(event, "preVote");
}

/**
 * Returns the events worth animating. A message is kept if it changes its receiver's state, or if
 * it says something new. What a message says is summarized in deduplication keys, such as "stored
 * 5". A message is new if any of its keys has not been seen on that link. This rule leaves out idle
 * heartbeats, and the endless retries of a message that an injected fault drops.
 * @param seen - the deduplication keys seen so far; this function adds the new keys
 */
export function selectNotable(
  orderedEvents: readonly OrderedEvent[],
  seen: Set<string>,
): OrderedEvent[] {
  const kept = new Set<OrderedEvent | null | undefined>();
  const addIfUnseen = (key: string): boolean => !seen.has(key) && seen.add(key).has(key);
  const hasRead = orderedEvents.some(({ event }) => event.fact.kind === "read");
  const lastLogChangeByNode = new Map(
    orderedEvents.flatMap(({ event }, eventIndex) =>
      changesLog(event) ? [[event.nodeId, eventIndex]] : [],
    ),
  );
  for (const [eventIndex, orderedEvent] of orderedEvents.entries()) {
    const { event, matchingEvent } = orderedEvent;
    if (!isMessageEvent(event)) {
      if (!isPreVote(event)) kept.add(orderedEvent);
      continue;
    }
    if (event.fact.kind === "receive" && matchingEvent !== null) continue;
    const receiveEvent = event.fact.kind === "receive" ? event : matchingEvent?.event;
    const arrives = receiveEvent !== undefined;
    const { from, to } = messageEndpoints(event);
    const keys = dedupKeys({
      event,
      arrives,
      hasRead,
      senderLogChangesLater: eventIndex < (lastLogChangeByNode.get(from) ?? 0),
    });
    const isNew = keys
      .map((dedupKey) => addIfUnseen([from, to, event.fact.message.term, arrives, dedupKey].join()))
      .includes(true);
    if (!isNew && !changesReceiverState(receiveEvent)) continue;
    const cause = orderedEvents
      .slice(0, eventIndex)
      .findLast(
        (earlier) =>
          isAnsweredWithoutAppend(earlier.event, event) || startsPreVote(earlier.event, event),
      );
    kept.add(orderedEvent).add(matchingEvent).add(cause).add(cause?.matchingEvent);
  }
  return orderedEvents.filter((orderedEvent) => kept.has(orderedEvent));
}

/**
 * Whether a node rejects an AppendEntries or learns of a new term in this event. Even a heartbeat
 * is worth animating if it has such an effect.
 */
export function isRejectionOrNewTerm({ event }: OrderedEvent): boolean {
  if (!isMessageEvent(event)) return false;
  const { kind, message } = event.fact;
  return kind === "receive"
    ? event.before.term < event.after.term
    : message.type === "AppendEntriesReply" && !message.success;
}

/**
 * Removes the messages that would hide a more interesting one in the same animation step. The
 * diagram shows only the latest message on each link. So once entries or a snapshot chunk were sent
 * on a link, later heartbeats and snapshot chunks on that link are dropped.
 */
export function dropOverlapping(stepEvents: readonly OrderedEvent[]): OrderedEvent[] {
  const busyLinks = new Set<string>();
  return stepEvents.filter(({ event: { nodeId, fact } }) => {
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

function dedupKeys(context: MessageContext): string[] {
  const { event } = context;
  const { message } = event.fact;
  if (message.type === "AppendEntries") return appendDedupKeys(message, context);
  if (message.type === "AppendEntriesReply") return replyDedupKeys(message, context);
  return message.type.startsWith("ReadIndex") && !context.hasRead ? [] : [messageKey(event)];
}

/**
 * The deduplication keys of an AppendEntries. Only a lost message gets a key, so that its first
 * loss is shown. A delivered message needs none: it is kept if it changes the receiver's state, or
 * if its reply is kept.
 */
function appendDedupKeys(
  message: AppendEntriesSummary,
  { event, arrives, hasRead }: MessageContext,
): string[] {
  if (arrives || isIdleHeartbeat(event)) return [];
  if (message.lastIndex > message.prevLogIndex) return [`entry ${message.lastIndex}`];
  return [hasRead ? `round ${message.round}` : `commit ${message.leaderCommit}`];
}

function replyDedupKeys(
  reply: AppendEntriesReply,
  { event, hasRead, senderLogChangesLater }: MessageContext,
): string[] {
  if (!reply.success) return senderLogChangesLater ? [`rejected ${reply.prevLogIndex}`] : [];
  const { previousMessage } = event;
  const confirmsNewRound =
    hasRead && previousMessage?.type === reply.type && previousMessage.round < reply.round;
  return [`stored ${reply.matchIndex}`, ...(confirmsNewRound ? [`round ${reply.round}`] : [])];
}

/** Whether `reply` answers the AppendEntries in `receiveEvent`, and acknowledges no new entries. */
function isAnsweredWithoutAppend(
  receiveEvent: TraceEvent,
  reply: TraceEvent<MessageFact>,
): boolean {
  const { fact } = receiveEvent;
  const { message, peer } = reply.fact;
  if (fact.kind !== "receive" || receiveEvent.nodeId !== reply.nodeId || fact.peer !== peer) {
    return false;
  }
  return (
    fact.message.type === "AppendEntries" &&
    message.type === "AppendEntriesReply" &&
    message.matchIndex <= message.prevLogIndex &&
    fact.message.prevLogIndex === message.prevLogIndex
  );
}

function startsPreVote(transition: TraceEvent, { nodeId, fact }: TraceEvent<MessageFact>): boolean {
  return (
    fact.message.type === "PreVote" &&
    transition.nodeId === nodeId &&
    isTransition(transition, "preVote")
  );
}

function changesLog({ before, after, detail, detailBefore }: TraceEvent): boolean {
  return (
    before.lastIndex !== after.lastIndex ||
    detail?.log.at(-1)?.term !== (detailBefore ?? detail)?.log.at(-1)?.term
  );
}

function changesReceiverState(receiveEvent: TraceEvent | undefined): boolean {
  if (receiveEvent === undefined) return false;
  const { before, after } = receiveEvent;
  return (
    changesLog(receiveEvent) ||
    before.term !== after.term ||
    before.commitIndex !== after.commitIndex
  );
}
