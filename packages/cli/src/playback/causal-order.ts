import type { NodeId } from "@quorate/wire";
import type { MessageFact, NodeRecord, TraceEvent } from "./trace-event.ts";
import { isMessageEvent, isTransition, messageKey } from "./trace-event.ts";

/**
 * Each node's trace events, in the order in which they happened on that node. An event's `fact`
 * says what happened, such as sending or receiving a message.
 */
export type EventsByNode = ReadonlyMap<NodeId, readonly TraceEvent[]>;

export interface OrderedEvent {
  readonly event: TraceEvent;
  /**
   * The event's time, corrected for clock skew between the nodes. It is never less than that of the
   * previous event in the merged order.
   */
  readonly atMs: number;
  /**
   * Links a message's send event to its receive event, and vice versa. Null if no trace shows the
   * other event.
   */
  matchingEvent: OrderedEvent | null;
}

/** The send events and receive events of one message and of its identical retries. */
interface MessageGroup {
  readonly sends: TraceEvent<MessageFact>[];
  readonly receives: TraceEvent<MessageFact>[];
  /** Sent and not yet received. */
  readonly inFlight: OrderedEvent[];
  /** How many of `sends` are not yet in the merged list that {@link causalOrder} builds. */
  unmergedSends: number;
  unmergedReceives: number;
}

/**
 * Merges the nodes' event lists so that every receive event follows its send event. Timestamps
 * decide the order only between events that do not depend on each other. Also returns `shifts`, the
 * milliseconds added to each node's clock.
 */
export function causalOrder(
  eventsByNode: EventsByNode,
  records: readonly NodeRecord[],
): { order: OrderedEvent[]; shifts: Map<NodeId, number> } {
  const groups = groupByMessage(eventsByNode);
  const shifts = clockShifts(eventsByNode, new Set(groups.values()), records);
  const timeOf = (event: TraceEvent): number => event.atMs + (shifts.get(event.nodeId) ?? 0);
  const remaining = new Map([...eventsByNode].map(([id, events]) => [id, events.toReversed()]));
  const isReady = (event: TraceEvent): boolean => {
    const group = groups.get(event);
    if (group === undefined || !isMessageEvent(event) || event.fact.kind === "send") return true;
    if (group.inFlight.length > 0) return true;
    return (
      group.unmergedSends === 0 && !mustWaitForSender(event, remaining.get(event.fact.peer)?.at(-1))
    );
  };
  const order: OrderedEvent[] = [];
  for (;;) {
    const nextEventPerNode = [...remaining.values()].flatMap((events) => events.at(-1) ?? []);
    nextEventPerNode.sort((one, other) =>
      timeOf(one) === timeOf(other)
        ? tieBreakRank(one, order) - tieBreakRank(other, order)
        : timeOf(one) - timeOf(other),
    );
    // If no event is ready, some receive event has no matching send event. Its message was
    // duplicated, or was sent before the sender's trace begins.
    const event =
      nextEventPerNode.find(isReady) ??
      nextEventPerNode.find((one) => hasMergedSend(groups.get(one))) ??
      nextEventPerNode[0];
    if (event === undefined) return { order, shifts };
    remaining.get(event.nodeId)?.pop();
    const atMs = Math.max(timeOf(event), order.at(-1)?.atMs ?? -Infinity);
    const ordered: OrderedEvent = { event, atMs, matchingEvent: null };
    order.push(ordered);
    const group = groups.get(event);
    if (group !== undefined) matchSendAndReceive(group, ordered);
  }
}

/**
 * Orders events with equal timestamps: a node finishes handling its current input before another
 * node acts.
 */
function tieBreakRank({ nodeId, fact }: TraceEvent, order: readonly OrderedEvent[]): number {
  return nodeId === order.at(-1)?.event.nodeId && fact.kind !== "receive" ? 0 : 1;
}

function hasMergedSend(group: MessageGroup | undefined): boolean {
  return group !== undefined && group.unmergedSends < group.sends.length;
}

/**
 * Whether a receive event must wait until more of its sender's events are merged. It waits while
 * the sender has not yet reached the term or role in which it sent the message. For example, an
 * AppendEntries of term 5 must come after its sender wins term 5. This keeps the order causal even
 * if the trace no longer has the send event. `senderNextEvent` is the sender's first event that is
 * not yet merged.
 */
function mustWaitForSender(
  { fact }: TraceEvent<MessageFact>,
  senderNextEvent: TraceEvent | undefined,
): boolean {
  if (senderNextEvent === undefined) return false;
  const { type, term } = fact.message;
  if (senderNextEvent.before.term < (type === "PreVote" ? term - 1 : term)) return true;
  const isCandidate =
    senderNextEvent.before.term === term && senderNextEvent.before.role === "candidate";
  return (
    type === "AppendEntries" &&
    (isCandidate || (isTransition(senderNextEvent, "won") && senderNextEvent.term === term))
  );
}

function matchSendAndReceive(group: MessageGroup, ordered: OrderedEvent): void {
  if (ordered.event.fact.kind === "send") {
    group.unmergedSends -= 1;
    group.inFlight.push(ordered);
    return;
  }
  // If more retries were sent than received, the oldest are assumed to be the lost ones.
  const { inFlight } = group;
  inFlight.splice(0, Math.max(0, inFlight.length - group.unmergedReceives));
  group.unmergedReceives -= 1;
  const send = inFlight.shift();
  if (send === undefined) return;
  send.matchingEvent = ordered;
  ordered.matchingEvent = send;
}

function groupByMessage(eventsByNode: EventsByNode): Map<TraceEvent, MessageGroup> {
  const byKey = new Map<string, MessageGroup>();
  const groups = new Map<TraceEvent, MessageGroup>();
  for (const event of [...eventsByNode.values()].flat().filter(isMessageEvent)) {
    const key = messageKey(event);
    const group = byKey.get(key) ?? {
      sends: [],
      receives: [],
      inFlight: [],
      unmergedSends: 0,
      unmergedReceives: 0,
    };
    if (event.fact.kind === "send") group.unmergedSends = group.sends.push(event);
    else group.unmergedReceives = group.receives.push(event);
    byKey.set(key, group);
    groups.set(event, group);
  }
  return groups;
}

/**
 * Computes a correction for each node's clock. The correction cancels the clock's estimated skew,
 * and is then adjusted so that no message appears to arrive before it was sent.
 */
function clockShifts(
  eventsByNode: EventsByNode,
  groups: ReadonlySet<MessageGroup>,
  records: readonly NodeRecord[],
): Map<NodeId, number> {
  // Retries of a message look identical. So the first send event can be paired with the first
  // receive event only if no copy was lost.
  const deliveries = [...groups].flatMap(({ sends, receives }) => {
    const [[send], [receipt]] = [sends, receives];
    const isPaired =
      send !== undefined && receipt !== undefined && sends.length === receives.length;
    return isPaired ? [{ send, receipt }] : [];
  });
  const shifts = new Map<NodeId, number>();
  const uncorrectedIds = [...eventsByNode]
    .sort(([, a], [, b]) => b.length - a.length)
    .map(([id]) => id);
  const shiftBounds = (id: NodeId): { least: number; most: number } => {
    let [least, most] = [-Infinity, Infinity];
    for (const { send, receipt } of deliveries) {
      const tripMs = receipt.atMs - send.atMs;
      const peerShiftMs = shifts.get(send.nodeId === id ? receipt.nodeId : send.nodeId);
      if (peerShiftMs !== undefined && receipt.nodeId === id) {
        least = Math.max(least, peerShiftMs - tripMs);
      }
      if (peerShiftMs !== undefined && send.nodeId === id) {
        most = Math.min(most, peerShiftMs + tripMs);
      }
    }
    return { least, most };
  };
  while (uncorrectedIds.length > 0) {
    const firstConstrainedIndex = uncorrectedIds.findIndex((id) =>
      Object.values(shiftBounds(id)).some(Number.isFinite),
    );
    for (const id of uncorrectedIds.splice(Math.max(0, firstConstrainedIndex), 1)) {
      const { least, most } = shiftBounds(id);
      const skewMs = records.find(({ nodeId }) => nodeId === id)?.skewMs ?? 0;
      shifts.set(id, Math.max(least, Math.min(-skewMs, most)));
    }
  }
  return shifts;
}
