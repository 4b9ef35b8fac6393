/*
 * Builds the arrows that show Raft messages moving between nodes in the dashboard's cluster
 * diagram. The input is each node's trace: its record of events such as sending and receiving a
 * message. An arrow reaches the receiver only if the receiver's trace shows that the message
 * arrived.
 */
import type { NodeId } from "@quorate/wire";
import { classifyMessage } from "../../playback/message-wording.ts";
import {
  messageEndpoints,
  type MessageFact,
  isMessageEvent,
  messageKey,
  type TraceEvent,
} from "../../playback/trace-event.ts";
import type { SceneMessage } from "../diagram/scene.ts";
import type { LiveEvent } from "./activity.ts";
import { entriesAppendedIn, entriesCommittedIn, userVisibleEntries } from "./entries.ts";
import { messageLabels } from "./message-labels.ts";
import { isRecent, type LiveContext, stateIfStillLeader } from "./live-context.ts";

/** Durations, as multiples of `messageDelayMs`, the time that a message takes between two nodes. */
const DURATION_FACTORS = {
  /** How long an arrow stays on screen after its message has arrived. */
  linger: 0.3,
  /** After this long, a message that has not arrived is overdue. */
  overdue: 1.5,
  /** Messages older than this, plus any injected link delay, are no longer drawn. */
  maxAge: 3,
  /** How long an arrow between the client and the leader takes to move. */
  clientTravel: 0.4,
  /** How long an arrow between the client and the leader stays on screen. */
  clientShown: 4,
} as const;

/** Until the receiver's trace shows the message, its arrow moves at most this fraction of the way. */
const UNCONFIRMED_MAX_PROGRESS = 0.75;

type MessageTraceEvent = LiveEvent & TraceEvent<MessageFact>;

/**
 * Returns the arrows to draw, at most one for each pair of nodes. Heartbeats have lower priority
 * than other messages. Next, a message in flight is preferred to one that has arrived. Among
 * equals, the latest message is drawn.
 */
export function messagesInFlight(context: LiveContext): SceneMessage[] {
  const { events, nodes, nowMs, messageDelayMs, links } = context;
  const maxAgeMs =
    DURATION_FACTORS.maxAge * messageDelayMs +
    Math.max(0, ...links.map(({ delayMs }) => delayMs ?? 0));
  const messageEvents: MessageTraceEvent[] = events
    .filter(({ atMs, arrivesAtMs }) => nowMs - (arrivesAtMs ?? atMs) < maxAgeMs)
    .filter(isMessageEvent);
  const eventsByMessage = Map.groupBy(messageEvents, messageKey);
  const messageByNodePair = new Map<string, SceneMessage>();
  for (const event of messageEvents) {
    const nodePair = [event.nodeId, event.fact.peer].toSorted();
    if (!nodePair.every((end) => nodes.some(({ id }) => id === end))) continue;
    const draw = event.fact.kind === "send" ? inFlightArrow : arrivedArrow;
    const message = draw(event, eventsByMessage.get(messageKey(event)) ?? [], context);
    const existing = messageByNodePair.get(nodePair.join());
    if (
      message === null ||
      (existing !== undefined && displayPriority(existing) > displayPriority(message))
    ) {
      continue;
    }
    messageByNodePair.set(nodePair.join(), message);
  }
  return [...messageByNodePair.values()];
}

function displayPriority({ isRoutine, progress }: SceneMessage): number {
  return (isRoutine === true ? 0 : 2) + (progress < 1 ? 1 : 0);
}

function arrowOf(event: MessageTraceEvent, progress: number, context: LiveContext): SceneMessage {
  const verdict = classifyMessage(event.fact.message);
  return { ...messageEndpoints(event), verdict, progress, ...messageLabels(event, context) };
}

function arrivedArrow(
  receiveEvent: MessageTraceEvent,
  sameMessageEvents: readonly MessageTraceEvent[],
  context: LiveContext,
): SceneMessage | null {
  if (context.nowMs - receiveEvent.atMs >= DURATION_FACTORS.linger * context.messageDelayMs) {
    return null;
  }
  const sendEvent = sameMessageEvents.findLast(
    ({ fact, atMs }) => fact.kind === "send" && atMs < receiveEvent.atMs,
  );
  return arrowOf(sendEvent ?? receiveEvent, 1, context);
}

function inFlightArrow(
  sendEvent: MessageTraceEvent,
  sameMessageEvents: readonly MessageTraceEvent[],
  context: LiveContext,
): SceneMessage | null {
  const { nowMs, messageDelayMs, links, nodes } = context;
  const { atMs, arrivesAtMs } = sendEvent;
  const { from, to } = messageEndpoints(sendEvent);
  const ageMs = nowMs - atMs;
  if (typeof arrivesAtMs === "number") {
    return nowMs < arrivesAtMs ? arrowOf(sendEvent, ageMs / (arrivesAtMs - atMs), context) : null;
  }
  const { unavailableReason } = nodes.find(({ id }) => id === to) ?? {};
  if (unavailableReason === "down" || unavailableReason === "killed") return null;
  const { state = "up", delayMs = null } =
    links.find((one) => one.from === from && one.to === to) ?? {};
  if (arrivesAtMs === null) return lostArrow(sendEvent, context);
  if (sameMessageEvents.some((one) => one.fact.kind === "receive" && one.atMs > atMs)) return null;
  if (state === "cut") return lostArrow(sendEvent, context);
  return state === "up"
    ? unconfirmedArrow(sendEvent, messageDelayMs + (delayMs ?? 0), context)
    : null;
}

function lostArrow(sendEvent: MessageTraceEvent, context: LiveContext): SceneMessage | null {
  const progress = (context.nowMs - sendEvent.atMs) / context.messageDelayMs;
  const arrow = arrowOf(sendEvent, progress, context);
  return progress > DURATION_FACTORS.overdue || arrow.isRoutine === true
    ? null
    : { ...arrow, verdict: "lost" };
}

/**
 * The arrow for a message whose arrival has not been seen. Once overdue, it is labelled "not
 * received" rather than lost, because it may only be delayed.
 */
function unconfirmedArrow(
  sendEvent: MessageTraceEvent,
  tripMs: number,
  context: LiveContext,
): SceneMessage | null {
  const { nowMs, messageDelayMs, traceReadUntilMs, latestEventByNode } = context;
  const arrow = arrowOf(
    sendEvent,
    Math.min(UNCONFIRMED_MAX_PROGRESS, (nowMs - sendEvent.atMs) / tripMs),
    context,
  );
  const dueMs = sendEvent.atMs + tripMs + (DURATION_FACTORS.overdue - 1) * messageDelayMs;
  if (nowMs < dueMs) return arrow;
  if (
    !latestEventByNode.has(arrow.to ?? "") ||
    (traceReadUntilMs?.get(sendEvent.fact.peer) ?? nowMs) < dueMs
  ) {
    return null;
  }
  const shortLabel = "not received";
  return {
    ...arrow,
    verdict: "refused",
    label: `${shortLabel}: ${arrow.shortLabel ?? arrow.label}`,
    shortLabel,
  };
}

/**
 * Whether a heartbeat or other request from `leader` is overdue at `follower`, and none has
 * arrived since it was sent. This goes by the traces, so it holds whatever the cause is.
 */
export function missesHeartbeat(follower: NodeId, leader: NodeId, context: LiveContext): boolean {
  const { events, nowMs, messageDelayMs, traceReadUntilMs } = context;
  const knownUntilMs = Math.min(nowMs, traceReadUntilMs?.get(follower) ?? nowMs);
  // A recorded story omits idle heartbeats, so an old loss in it says nothing about the present.
  const isOverdue = ({ atMs, arrivesAtMs }: LiveEvent): boolean =>
    arrivesAtMs === null
      ? isRecent(atMs, context)
      : atMs + DURATION_FACTORS.overdue * messageDelayMs <= knownUntilMs;
  const latest = events.findLast((event) => {
    if (!isMessageEvent(event)) return false;
    const { from, to } = messageEndpoints(event);
    const { kind, message } = event.fact;
    const resetsTimer = message.type === "AppendEntries" || message.type === "InstallSnapshot";
    return (
      from === leader && to === follower && resetsTimer && (kind === "receive" || isOverdue(event))
    );
  });
  return latest?.fact.kind === "send";
}

/**
 * Returns the arrow between the client and the leader, if there is one. Traces show when a request
 * completes, but not when its reply is sent. So the reply's arrow is labelled "reply ready", and
 * stops near the leader, unless the reply is known to be lost.
 */
export function clientMessages(context: LiveContext): SceneMessage[] {
  const { recentEvents, nowMs, messageDelayMs } = context;
  for (const event of recentEvents.toReversed()) {
    const ageInMessageDelays = (nowMs - event.atMs) / messageDelayMs;
    if (ageInMessageDelays > DURATION_FACTORS.clientShown) break;
    if (stateIfStillLeader(event, context) === undefined) continue;
    const { nodeId, fact, term } = event;
    const progress = Math.min(1, ageInMessageDelays / DURATION_FACTORS.clientTravel);
    const label =
      fact.kind === "read"
        ? "read"
        : userVisibleEntries(entriesAppendedIn(event), context).findLast(({ isWrite }) => isWrite)
            ?.name;
    if (label !== undefined) {
      return [{ from: null, to: nodeId, label, verdict: "request", progress }];
    }
    const isDone =
      fact.kind === "readDone"
        ? fact.isConfirmed
        : userVisibleEntries(entriesCommittedIn(event), context).some(
            (one) => one.isWrite && one.term === term,
          );
    const { losesReplies = false } = context.nodes.find(({ id }) => id === nodeId) ?? {};
    if (isDone && losesReplies && fact.kind !== "readDone") {
      return [{ from: nodeId, to: null, label: "reply", verdict: "lost", progress }];
    }
    if (isDone) {
      return [
        {
          from: nodeId,
          to: null,
          label: "reply ready",
          verdict: "granted",
          progress: progress / 3,
        },
      ];
    }
  }
  return [];
}
