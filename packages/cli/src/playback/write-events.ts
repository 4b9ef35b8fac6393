import type { NodeId } from "@quorate/wire";
import type { EventsByNode } from "./causal-order.ts";
import type { MessageFact, Message, NodeRecord, TraceEvent } from "./trace-event.ts";
import { isMessageEvent, messageKey } from "./trace-event.ts";

/**
 * The dashboard replays a recent write from the nodes' traces, which are their recorded Raft
 * events. The traces are fetched at slightly different times, so the latest write may be in only
 * one of them. Writes up to this much older than the latest are therefore candidates too.
 */
const CANDIDATE_WINDOW_MS = 500;

/** A command in the log. */
export interface Write {
  readonly index: number;
  readonly term: number;
  readonly leaderId: NodeId;
  readonly atMs: number;
  /**
   * True if a trace shows that a client sent the command. False if that is unknown: it may be one
   * of the cluster's internal commands.
   */
  readonly isFromClient: boolean;
}

/**
 * Picks a recent write for the dashboard to replay. `records` holds one trace per node.
 *
 * The candidates come mainly from one trace: the leader's if possible, and otherwise the trace with
 * the highest log index. The best candidate is the one that the most traces show both arriving and
 * being applied. In a tie, the later write wins.
 */
export function pickRecentWrite(records: readonly NodeRecord[], untilMs: number): Write | null {
  // Avoid replaying the cluster's internal commands. Only a leader's `propose` events can tell
  // those from client writes, through `isClientWrite`. So for a term in which that flag was
  // recorded, ignore the followers' events.
  const termsWithClientFlags = new Set(
    records
      .flatMap(({ writeEvents }) => writeEvents.filter(hasClientWriteFlag))
      .map(({ term }) => term),
  );
  const writesPerNode = records.map(({ writeEvents, skewMs }) =>
    writeEvents
      .filter(({ term, fact }) =>
        fact.kind === "propose"
          ? fact.isClientWrite !== false
          : fact.kind === "receive" && !termsWithClientFlags.has(term),
      )
      .flatMap((event) => toWrites(event, event.atMs - skewMs))
      .filter(({ atMs }) => atMs <= untilMs),
  );
  const latestTerm = Math.max(0, ...writesPerNode.map((writes) => writes.at(-1)?.term ?? 0));
  const [mainTraceWrites, ...otherTracesWrites] = [
    ...writesPerNode.filter((writes, at) => writes.at(-1)?.leaderId === records[at]?.nodeId),
    ...writesPerNode.toSorted((a, b) => (b.at(-1)?.index ?? 0) - (a.at(-1)?.index ?? 0)),
  ].filter((writes) => writes.at(-1)?.term === latestTerm);
  const lastMainTraceWrite = mainTraceWrites?.at(-1);
  if (mainTraceWrites === undefined || lastMainTraceWrite === undefined) return null;
  const coveredRanges = records.map(({ writeEvents }) =>
    coveredIndexRange(writeEvents, latestTerm),
  );
  const countCoveringTraces = ({ index }: Write): number =>
    coveredRanges.filter(
      ([startExclusive, endInclusive]) => startExclusive < index && index <= endInclusive,
    ).length;
  // The leader may have accepted more writes after its trace was fetched, so also consider later
  // writes in the other traces.
  const laterWrites = otherTracesWrites
    .flatMap((writes) => writes.at(-1) ?? [])
    .filter((write) => write.index > lastMainTraceWrite.index);
  return [
    ...mainTraceWrites,
    ...laterWrites.filter((write) => write.atMs > lastMainTraceWrite.atMs + CANDIDATE_WINDOW_MS),
  ]
    .filter(
      (write, _, candidates) =>
        write.term === latestTerm &&
        write.atMs >= (candidates.at(-1)?.atMs ?? 0) - CANDIDATE_WINDOW_MS,
    )
    .reduce((best, write) =>
      countCoveringTraces(write) >= countCoveringTraces(best) ? write : best,
    );
}

function hasClientWriteFlag({ fact }: TraceEvent): boolean {
  return fact.kind === "propose" && fact.isClientWrite !== null;
}

function toWrites({ nodeId, term, fact }: TraceEvent, atMs: number): Write[] {
  if (fact.kind === "propose") {
    const isFromClient = fact.isClientWrite === true;
    return [{ index: fact.index, term, leaderId: nodeId, atMs, isFromClient }];
  }
  if (fact.kind !== "receive" || fact.message.type !== "AppendEntries") return [];
  const { lastCommandIndex: index, prevLogTerm } = fact.message;
  // A new leader also sends entries of earlier terms. If `prevLogTerm` is an earlier term, the
  // command may be such an entry, so skip the message.
  return index === null || prevLogTerm < term
    ? []
    : [{ index, term, leaderId: fact.peer, atMs, isFromClient: false }];
}

/**
 * The range of log indexes for which a node's events show the entry both arriving and being
 * applied.
 */
function coveredIndexRange(
  writeEvents: readonly TraceEvent[],
  term: number,
): [startExclusive: number, endInclusive: number] {
  const first = writeEvents.find((event) => event.term === term);
  const last = writeEvents.findLast((event) => event.term === term && event.fact.kind === "apply");
  return [first?.before.lastIndex ?? 0, last?.fact.kind === "apply" ? last.fact.index : 0];
}

export function carriesEntry(message: Message, index: number): boolean {
  return (
    message.type === "AppendEntries" && message.prevLogIndex < index && index <= message.lastIndex
  );
}

/** The events of each node that concern one write. */
export function eventsForWrite(
  records: readonly NodeRecord[],
  { index, term, leaderId }: Write,
): EventsByNode {
  // Nearly all events happened before the entry existed, so drop those first. Speed matters,
  // because this function is called four times for each second of a recording.
  const relevantEvents = new Map(
    records.map(({ nodeId, writeEvents }) => [
      nodeId,
      writeEvents.filter((event) => event.term === term && event.after.lastIndex >= index),
    ]),
  );
  const chosen = new Set<TraceEvent | undefined>();
  /**
   * Adds the send and receive events of one matching message to `chosen`. It takes the first
   * message that was received or, if none was, the first that was sent.
   */
  const choose = (from: NodeId, to: NodeId, matches: (message: Message) => boolean): void => {
    const messageEvents = (
      id: NodeId,
      kind: MessageFact["kind"],
      peer: NodeId,
    ): TraceEvent<MessageFact>[] =>
      (relevantEvents.get(id) ?? [])
        .filter(isMessageEvent)
        .filter(({ fact }) => fact.kind === kind && fact.peer === peer && matches(fact.message));
    const [receiveEvent] = messageEvents(to, "receive", from);
    const key = receiveEvent === undefined ? undefined : messageKey(receiveEvent);
    chosen.add(receiveEvent);
    chosen.add(
      messageEvents(from, "send", to).find((send) => key === undefined || messageKey(send) === key),
    );
  };
  const peers = (relevantEvents.get(leaderId) ?? [])
    .filter(isMessageEvent)
    .map(({ fact }) => fact.peer);
  for (const id of new Set([...relevantEvents.keys(), ...peers])) {
    const events = relevantEvents.get(id) ?? [];
    const arrivalIndex = events.findIndex(({ fact }) =>
      fact.kind === "propose"
        ? fact.index === index
        : fact.kind === "receive" && carriesEntry(fact.message, index),
    );
    // Show a node's disk write only if its trace also shows the entry arriving.
    const eventsSinceArrival = arrivalIndex < 0 ? [] : events.slice(arrivalIndex);
    chosen.add(
      eventsSinceArrival.find(({ fact }) => fact.kind === "persisted" && fact.index >= index),
    );
    chosen.add(
      events.find(
        ({ fact }) => fact.kind === "apply" && fact.firstIndex <= index && index <= fact.index,
      ),
    );
    if (id === leaderId) {
      chosen.add(eventsSinceArrival[0]);
      continue;
    }
    choose(leaderId, id, (message) => carriesEntry(message, index));
    choose(
      id,
      leaderId,
      (reply) => reply.type === "AppendEntriesReply" && reply.matchIndex >= index,
    );
    if (arrivalIndex < 0) continue;
    choose(
      leaderId,
      id,
      (message) =>
        message.type === "AppendEntries" &&
        Math.min(message.leaderCommit, message.lastIndex) >= index,
    );
  }
  return new Map(
    [...relevantEvents].map(([id, events]) => [id, events.filter((event) => chosen.has(event))]),
  );
}
