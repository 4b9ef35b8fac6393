import type { NodeId } from "@quorate/wire";
import type { EventsByNode } from "./causal-order.ts";
import type { MessageFact, Message, NodeRecord, TraceEvent } from "./trace-event.ts";
import { isMessageEvent, messageKey } from "./trace-event.ts";

/**
 * When choosing a write to replay, those this close to the last one are considered too: traces are
 * read at slightly different times, so the very last write may be in only one trace.
 */
const CANDIDATE_WINDOW_MS = 500;

/** A command in the log. */
export interface Write {
  readonly index: number;
  readonly term: number;
  readonly leaderId: NodeId;
  readonly atMs: number;
  /** False if no trace tells whether it is a client's write or housekeeping. */
  readonly isFromClient: boolean;
}

/** Among the last writes, the latest one that the most traces show from arrival to apply. */
export function latestWrite(records: readonly NodeRecord[], untilMs: number): Write | null {
  // Where a leader's trace marks the clients' writes, the other entries of its term are left out.
  const markedTerms = new Set(
    records.flatMap(({ writes }) => writes.filter(hasClientWriteFlag)).map(({ term }) => term),
  );
  const lists = records.map(({ writes, skewMs }) =>
    writes
      .filter(({ term, fact }) =>
        fact.kind === "propose"
          ? fact.isClientWrite !== false
          : fact.kind === "receive" && !markedTerms.has(term),
      )
      .flatMap((event) => toWrites(event, event.atMs - skewMs))
      .filter(({ atMs }) => atMs <= untilMs),
  );
  const term = Math.max(0, ...lists.map((writes) => writes.at(-1)?.term ?? 0));
  const [preferred, ...others] = [
    ...lists.filter((writes, at) => writes.at(-1)?.leaderId === records[at]?.nodeId),
    ...lists.toSorted((a, b) => (b.at(-1)?.index ?? 0) - (a.at(-1)?.index ?? 0)),
  ].filter((writes) => writes.at(-1)?.term === term);
  const last = preferred?.at(-1);
  if (preferred === undefined || last === undefined) return null;
  const ranges = records.map(({ writes }) => appliedRange(writes, term));
  const countCoveringTraces = ({ index }: Write): number =>
    ranges.filter(([first, end]) => first < index && index <= end).length;
  // A leader's trace may end before its last writes.
  const newest = others
    .flatMap((writes) => writes.at(-1) ?? [])
    .filter((one) => one.index > last.index);
  return [...preferred, ...newest.filter((one) => one.atMs > last.atMs + CANDIDATE_WINDOW_MS)]
    .filter(
      (write, _, all) =>
        write.term === term && write.atMs >= (all.at(-1)?.atMs ?? 0) - CANDIDATE_WINDOW_MS,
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
  const { lastCommand: index, prevLogTerm } = fact.message;
  // A new leader also sends the commands of earlier terms.
  return index === null || prevLogTerm < term
    ? []
    : [{ index, term, leaderId: fact.peer, atMs, isFromClient: false }];
}

/** The entries that a node's retained events show from their arrival to their application. */
function appliedRange(writes: readonly TraceEvent[], term: number): [after: number, last: number] {
  const first = writes.find((event) => event.term === term);
  const last = writes.findLast((event) => event.term === term && event.fact.kind === "apply");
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
  // Filter first for speed: this runs four times per second of a recording, and nearly all retained
  // events precede the entry.
  const all = new Map(
    records.map(({ nodeId, writes }) => [
      nodeId,
      writes.filter((event) => event.term === term && event.after.lastIndex >= index),
    ]),
  );
  const chosen = new Set<TraceEvent | undefined>();
  /** Selects the first matching message that arrived, or else the first that was sent. */
  const choose = (from: NodeId, to: NodeId, matches: (message: Message) => boolean): void => {
    const messageEvents = (
      id: NodeId,
      kind: MessageFact["kind"],
      peer: NodeId,
    ): TraceEvent<MessageFact>[] =>
      (all.get(id) ?? [])
        .filter(isMessageEvent)
        .filter(({ fact }) => fact.kind === kind && fact.peer === peer && matches(fact.message));
    const [receipt] = messageEvents(to, "receive", from);
    const key = receipt === undefined ? undefined : messageKey(receipt);
    chosen.add(receipt);
    chosen.add(
      messageEvents(from, "send", to).find((send) => key === undefined || messageKey(send) === key),
    );
  };
  const peers = (all.get(leaderId) ?? []).filter(isMessageEvent).map(({ fact }) => fact.peer);
  for (const id of new Set([...all.keys(), ...peers])) {
    const events = all.get(id) ?? [];
    const arrival = events.findIndex(({ fact }) =>
      fact.kind === "propose"
        ? fact.index === index
        : fact.kind === "receive" && carriesEntry(fact.message, index),
    );
    // Only a node that is seen to get the entry is followed further.
    const later = arrival < 0 ? [] : events.slice(arrival);
    chosen.add(later.find(({ fact }) => fact.kind === "persisted" && fact.index >= index));
    chosen.add(
      events.find(
        ({ fact }) => fact.kind === "apply" && fact.firstIndex <= index && index <= fact.index,
      ),
    );
    if (id === leaderId) {
      chosen.add(later[0]);
      continue;
    }
    choose(leaderId, id, (message) => carriesEntry(message, index));
    choose(
      id,
      leaderId,
      (reply) => reply.type === "AppendEntriesReply" && reply.matchIndex >= index,
    );
    if (arrival < 0) continue;
    choose(
      leaderId,
      id,
      (one) => one.type === "AppendEntries" && Math.min(one.leaderCommit, one.lastIndex) >= index,
    );
  }
  return new Map([...all].map(([id, events]) => [id, events.filter((one) => chosen.has(one))]));
}
