/*
 * Writes the dashboard's sentences about how a leader makes a follower's log match its own (Raft
 * §5.3).
 *
 * Each sentence describes a batch: events of one kind that happened at about the same time. The
 * dashboard prefers the most recent sentence, and `recencyBonus` makes a sentence count as more
 * recent than it is.
 */
import type { AppendEntriesReply } from "@quorate/wire";
import { formatList } from "../../../output/format-list.ts";
import { entriesText } from "../../../playback/message-wording.ts";
import type { LoggedEntry, NodeDetail } from "../../../playback/node-detail.ts";
import {
  type MessageFact,
  isMessageEvent,
  type TraceEvent,
} from "../../../playback/trace-event.ts";
import { entriesBetween, userVisibleEntries } from "../entries.ts";
import { hasEntry, nodeIdsOf, type LiveContext } from "../live-context.ts";
import { firstThatFits, lastBatch, type Narration, subjectAndVerb } from "./narration.ts";

type MessageTraceEvent = TraceEvent<MessageFact>;
type Rejection = TraceEvent<MessageFact & { readonly message: AppendEntriesReply }>;

export function narrateRepairs(context: LiveContext): Narration[] {
  // A leader's actions are no longer narrated once it has died or has been deposed.
  const messageEvents = context.recentEvents
    .filter(isMessageEvent)
    .filter(({ fact }) => context.leaders.some(({ after }) => after.term === fact.message.term));
  const rejections = messageEvents.filter(isLogMismatchRejection);
  const appends = messageEvents.filter(
    ({ fact }) => fact.kind === "receive" && fact.message.type === "AppendEntries",
  );
  const sentRejections = rejections.filter(({ fact }) => fact.kind === "send");
  const overwrites = appends.filter((one) => entriesDroppedBy(one).length > 0);
  const lastOverwrites = lastBatch(overwrites, context);
  return [
    ...narrateRejections(lastBatch(sentRejections, context), lastOverwrites, context),
    ...narrateNextIndexDecrease(lastBatch(rejections.filter(lowersNextIndex), context)),
    ...narrateCatchUp(lastBatch(appends.filter(isCatchUpAppend), context), context),
    ...narrateOverwrites(lastOverwrites, context),
  ];
}

function isLogMismatchRejection(event: MessageTraceEvent): event is Rejection {
  const { message } = event.fact;
  return message.type === "AppendEntriesReply" && !message.success && message.conflictIndex > 0;
}

function narrateRejections(
  batch: readonly Rejection[],
  overwrites: readonly MessageTraceEvent[],
  { messageDelayMs }: LiveContext,
): Narration[] {
  const last = batch.at(-1);
  if (last === undefined) return [];
  const ids = nodeIdsOf(batch);
  const { peer, message } = last.fact;
  const { prevLogIndex, conflictIndex, conflictTerm } = message;
  const rejectClause = `${subjectAndVerb(ids, "rejects", "reject")} ${peer}'s AppendEntries`;
  const mismatch =
    conflictTerm === null
      ? `its log ends at ${conflictIndex - 1}`
      : `its own entry ${prevLogIndex} is of another term, ${conflictTerm}`;
  const text =
    ids.length === 1
      ? `${rejectClause}, which continues from ${peer}'s entry ${prevLogIndex}: ${mismatch}. A log grows only from an entry that matches.`
      : firstThatFits(
          `${rejectClause}, as the entry before the new ones must match: ${describeMismatches(batch, (index) => `entry ${index}`)}.`,
          `${rejectClause}, as the preceding entry must match: ${describeMismatches(batch, () => "it")}.`,
          `${rejectClause}, as the preceding entry does not match.`,
        );
  const simultaneousOverwrites = overwrites.filter(
    ({ atMs }) => Math.abs(atMs - last.atMs) < messageDelayMs / 2,
  );
  const haveSamePrevIndex = batch.every(({ fact }) => fact.message.prevLogIndex === prevLogIndex);
  const combinedWordings = [
    describeDroppedEntries(simultaneousOverwrites),
    `${subjectAndVerb(nodeIdsOf(simultaneousOverwrites), "drops", "drop")} entries`,
  ].map(
    (drops) =>
      `${rejectClause}, lacking ${haveSamePrevIndex ? `${peer}'s entry ${prevLogIndex}` : "the preceding entry"}. ${drops}, in conflict with ${peer}'s log.`,
  );
  return [
    {
      text: simultaneousOverwrites.length === 0 ? text : firstThatFits(...combinedWordings, text),
      atMs: last.atMs,
      recencyBonus: 0.2,
    },
  ];
}

function describeMismatches(
  batch: readonly Rejection[],
  describeEntry: (index: number) => string,
): string {
  const clauseOf = ({ fact: { message } }: Rejection, ids: readonly string[]): string =>
    message.conflictTerm === null
      ? `${subjectAndVerb(ids, "lacks", "lack")} ${describeEntry(message.prevLogIndex)}`
      : `${subjectAndVerb(ids, "has", "have")} ${describeEntry(message.prevLogIndex)} from another term`;
  const withSameMismatch = (rejection: Rejection): Rejection[] =>
    batch.filter((other) => clauseOf(other, []) === clauseOf(rejection, []));
  return [
    ...new Set(
      batch.map((rejection) => clauseOf(rejection, nodeIdsOf(withSameMismatch(rejection)))),
    ),
  ]
    .toSorted()
    .join("; ");
}

function nextIndexIn(detail: NodeDetail | undefined, peer: string): number {
  const progress = detail?.peers.find(({ id }) => id === peer);
  return progress?.nextIndex ?? Number.NaN;
}

function lowersNextIndex({ fact: { kind, peer }, detail, detailBefore }: Rejection): boolean {
  return kind === "receive" && nextIndexIn(detail, peer) < nextIndexIn(detailBefore, peer);
}

function narrateNextIndexDecrease(batch: readonly Rejection[]): Narration[] {
  const last = batch.at(-1);
  if (last === undefined) return [];
  const nextIndexByPeer = new Map(
    batch.map(({ fact: { peer }, detail }) => [peer, nextIndexIn(detail, peer)]),
  );
  const peers = [...nextIndexByPeer.keys()].toSorted();
  const peersByNextIndex = Map.groupBy(peers, (peer) => nextIndexByPeer.get(peer));
  const newIndexesText = Array.from(
    peersByNextIndex,
    ([index, ids]) => `to ${index} for ${formatList(ids)}`,
  ).join(", ");
  const openingClause = `After the rejection${peers.length > 1 ? "s" : ""}, ${last.nodeId} steps nextIndex back`;
  const purposeClause = "to find the last entry on which the logs agree";
  const text = firstThatFits(
    `${openingClause} ${newIndexesText} and tries again from there, ${purposeClause}.`,
    `${openingClause} ${newIndexesText}, ${purposeClause}.`,
    `${openingClause} for ${formatList(peers)}, ${purposeClause}.`,
  );
  return [{ text, atMs: last.atMs, recencyBonus: 0.2 }];
}

function entriesDroppedBy(event: MessageTraceEvent): LoggedEntry[] {
  const { detail, detailBefore } = event;
  const firstKnownIndex = detail?.log[0]?.index ?? Infinity;
  return (
    detailBefore?.log.filter(
      (entry) => entry.index >= firstKnownIndex && !hasEntry(event, entry),
    ) ?? []
  );
}

function describeDroppedEntries(batch: readonly MessageTraceEvent[]): string {
  const byRange = Map.groupBy(batch, (event) =>
    entriesText(entriesDroppedBy(event)[0]?.index ?? 0, event.before.lastIndex),
  );
  return Array.from(
    byRange,
    ([range, group]) => `${subjectAndVerb(nodeIdsOf(group), "drops", "drop")} ${range}`,
  )
    .toSorted()
    .join(", ");
}

function narrateOverwrites(batch: readonly MessageTraceEvent[], context: LiveContext): Narration[] {
  const last = batch.at(-1);
  if (last === undefined) return [];
  const entryNames = formatEntryNames(batch.flatMap(entriesDroppedBy), context);
  // A committed entry can be overwritten only in a demonstration that turns off one of Raft's
  // safety rules.
  const wasCommitted = batch
    .flatMap(entriesDroppedBy)
    .some((entry) =>
      context.events.some((one) => one.after.commitIndex >= entry.index && hasEntry(one, entry)),
    );
  const commitState = wasCommitted ? "already COMMITTED, but" : "never committed, and";
  const dropSummary = `${subjectAndVerb(nodeIdsOf(batch), "drops", "drop")} entries`;
  const shortReason = `: ${commitState} in conflict with the log of the leader ${last.fact.peer}`;
  const fullReason = `${shortReason}, whose entries always win.`;
  const text = firstThatFits(
    describeDroppedEntries(batch) + entryNames + fullReason,
    dropSummary + entryNames + fullReason,
    `${dropSummary}${shortReason}.`,
  );
  return [{ text, atMs: last.atMs, recencyBonus: entryNames === "" ? 0.1 : 0.9 }];
}

function formatEntryNames(entries: readonly LoggedEntry[], context: LiveContext): string {
  const mentioned = userVisibleEntries(entries, context).filter(
    ({ isWrite, kind }) => isWrite || kind !== "command",
  );
  const inLogOrder = mentioned.toSorted((a, b) => a.index - b.index);
  const entryNames = [...new Set(inLogOrder.map(({ name }) => name))].slice(-3);
  return entryNames.length === 0 ? "" : ` (with ${formatList(entryNames)})`;
}

/**
 * Whether this AppendEntries helps a lagging follower catch up: its first new entry is already
 * committed, or is from before the leader's term.
 */
function isCatchUpAppend(event: MessageTraceEvent): boolean {
  const {
    before,
    fact: { message },
  } = event;
  const [firstNewEntry] = entriesBetween(event, before.lastIndex);
  if (firstNewEntry === undefined || message.type !== "AppendEntries") return false;
  return firstNewEntry.index <= message.leaderCommit || firstNewEntry.term < message.term;
}

function narrateCatchUp(batch: readonly MessageTraceEvent[], context: LiveContext): Narration[] {
  const last = batch.at(-1);
  if (last === undefined) return [];
  const entryNames = formatEntryNames(
    batch.flatMap((one) => entriesBetween(one, one.before.lastIndex)),
    context,
  );
  const openingClause = `${subjectAndVerb(nodeIdsOf(batch), "catches", "catch")} up: the leader ${last.fact.peer} has found where the logs agree, and has sent the entries after that`;
  return [
    { text: firstThatFits(`${openingClause}${entryNames}.`, `${openingClause}.`), atMs: last.atMs },
  ];
}
