/* Narrates how a leader makes a follower's log match its own (Raft §5.3). */
import type { AppendEntriesReply } from "@quorate/wire";
import { formatList } from "../../../output/format-list.ts";
import { entriesText } from "../../../playback/message-wording.ts";
import type { LoggedEntry, NodeDetail } from "../../../playback/node-detail.ts";
import {
  type MessageFact,
  isMessageEvent,
  type TraceEvent,
} from "../../../playback/trace-event.ts";
import { entriesBetween, namedEntries } from "../entries.ts";
import { hasEntry, idsOf, type LiveContext } from "../live-context.ts";
import { firstThatFits, lastBatch, type Narration, subjectAndVerb } from "./narration.ts";

type Exchange = TraceEvent<MessageFact>;
type Rejection = TraceEvent<MessageFact & { readonly message: AppendEntriesReply }>;

export function narrateRepairs(context: LiveContext): Narration[] {
  // A leader's actions are no longer narrated once it has died or has been deposed.
  const exchanges = context.recent
    .filter(isMessageEvent)
    .filter(({ fact }) => context.leaders.some(({ after }) => after.term === fact.message.term));
  const rejections = exchanges.filter(isMismatch);
  const appends = exchanges.filter(
    ({ fact }) => fact.kind === "receive" && fact.message.type === "AppendEntries",
  );
  const sent = rejections.filter(({ fact }) => fact.kind === "send");
  const overwrites = appends.filter((one) => droppedBy(one).length > 0);
  const lastOverwrites = lastBatch(overwrites, context);
  return [
    ...narrateRejections(lastBatch(sent, context), lastOverwrites, context),
    ...narrateStepBack(lastBatch(rejections.filter(stepsBack), context)),
    ...narrateCatchUp(lastBatch(appends.filter(catchesUp), context), context),
    ...narrateOverwrites(lastOverwrites, context),
  ];
}

function isMismatch(event: Exchange): event is Rejection {
  const { message } = event.fact;
  return message.type === "AppendEntriesReply" && !message.success && message.conflictIndex > 0;
}

function narrateRejections(
  batch: readonly Rejection[],
  overwrites: readonly Exchange[],
  { messageDelayMs }: LiveContext,
): Narration[] {
  const last = batch.at(-1);
  if (last === undefined) return [];
  const ids = idsOf(batch);
  const { peer, message } = last.fact;
  const { prevLogIndex, conflictIndex, conflictTerm } = message;
  const rejects = `${subjectAndVerb(ids, "rejects", "reject")} ${peer}'s AppendEntries`;
  const mismatch =
    conflictTerm === null
      ? `its log ends at ${conflictIndex - 1}`
      : `its own entry ${prevLogIndex} is of another term, ${conflictTerm}`;
  const text =
    ids.length === 1
      ? `${rejects}, which continues from ${peer}'s entry ${prevLogIndex}: ${mismatch}. A log grows only from an entry that matches.`
      : firstThatFits(
          `${rejects}, as the entry before the new ones must match: ${mismatches(batch, (index) => `entry ${index}`)}.`,
          `${rejects}, as the preceding entry must match: ${mismatches(batch, () => "it")}.`,
          `${rejects}, as the preceding entry does not match.`,
        );
  const others = overwrites.filter(({ atMs }) => Math.abs(atMs - last.atMs) < messageDelayMs / 2);
  const isSame = batch.every(({ fact }) => fact.message.prevLogIndex === prevLogIndex);
  const both = [
    describeDrops(others),
    `${subjectAndVerb(idsOf(others), "drops", "drop")} entries`,
  ].map(
    (drops) =>
      `${rejects}, lacking ${isSame ? `${peer}'s entry ${prevLogIndex}` : "the preceding entry"}. ${drops}, in conflict with ${peer}'s log.`,
  );
  return [
    {
      text: others.length === 0 ? text : firstThatFits(...both, text),
      atMs: last.atMs,
      weight: 0.2,
    },
  ];
}

function mismatches(batch: readonly Rejection[], nameOf: (index: number) => string): string {
  const clauseOf = ({ fact: { message } }: Rejection, ids: readonly string[]): string =>
    message.conflictTerm === null
      ? `${subjectAndVerb(ids, "lacks", "lack")} ${nameOf(message.prevLogIndex)}`
      : `${subjectAndVerb(ids, "has", "have")} ${nameOf(message.prevLogIndex)} from another term`;
  const alike = (one: Rejection): Rejection[] =>
    batch.filter((other) => clauseOf(other, []) === clauseOf(one, []));
  return [...new Set(batch.map((one) => clauseOf(one, idsOf(alike(one)))))].toSorted().join("; ");
}

function nextIndexIn(detail: NodeDetail | undefined, peer: string): number {
  const progress = detail?.peers.find(({ id }) => id === peer);
  return progress?.nextIndex ?? Number.NaN;
}

function stepsBack({ fact: { kind, peer }, detail, detailBefore }: Rejection): boolean {
  return kind === "receive" && nextIndexIn(detail, peer) < nextIndexIn(detailBefore, peer);
}

function narrateStepBack(batch: readonly Rejection[]): Narration[] {
  const last = batch.at(-1);
  if (last === undefined) return [];
  const steps = new Map(
    batch.map(({ fact: { peer }, detail }) => [peer, nextIndexIn(detail, peer)]),
  );
  const peers = [...steps.keys()].toSorted();
  const byIndex = Map.groupBy(peers, (peer) => steps.get(peer));
  const moves = Array.from(byIndex, ([index, ids]) => `to ${index} for ${formatList(ids)}`).join(
    ", ",
  );
  const start = `After the rejection${peers.length > 1 ? "s" : ""}, ${last.nodeId} steps nextIndex back`;
  const why = "to find the last entry on which the logs agree";
  const text = firstThatFits(
    `${start} ${moves} and tries again from there, ${why}.`,
    `${start} ${moves}, ${why}.`,
    `${start} for ${formatList(peers)}, ${why}.`,
  );
  return [{ text, atMs: last.atMs, weight: 0.2 }];
}

function droppedBy(event: Exchange): LoggedEntry[] {
  const { detail, detailBefore } = event;
  const first = detail?.log[0]?.index ?? Infinity;
  return detailBefore?.log.filter((entry) => entry.index >= first && !hasEntry(event, entry)) ?? [];
}

function describeDrops(batch: readonly Exchange[]): string {
  const byRange = Map.groupBy(batch, (event) =>
    entriesText(droppedBy(event)[0]?.index ?? 0, event.before.lastIndex),
  );
  return Array.from(
    byRange,
    ([range, group]) => `${subjectAndVerb(idsOf(group), "drops", "drop")} ${range}`,
  )
    .toSorted()
    .join(", ");
}

function narrateOverwrites(batch: readonly Exchange[], context: LiveContext): Narration[] {
  const last = batch.at(-1);
  if (last === undefined) return [];
  const names = namesIn(batch.flatMap(droppedBy), context);
  // A committed entry can be overwritten only in a lab scenario that disables one of Raft's safety
  // rules.
  const wasCommitted = batch
    .flatMap(droppedBy)
    .some((entry) =>
      context.events.some((one) => one.after.commitIndex >= entry.index && hasEntry(one, entry)),
    );
  const commitState = wasCommitted ? "already COMMITTED, but" : "never committed, and";
  const all = `${subjectAndVerb(idsOf(batch), "drops", "drop")} entries`;
  const why = `: ${commitState} in conflict with the log of the leader ${last.fact.peer}`;
  const whole = `${why}, whose entries always win.`;
  const text = firstThatFits(
    describeDrops(batch) + names + whole,
    all + names + whole,
    `${all}${why}.`,
  );
  return [{ text, atMs: last.atMs, weight: names === "" ? 0.1 : 0.9 }];
}

function namesIn(entries: readonly LoggedEntry[], context: LiveContext): string {
  const mentioned = namedEntries(entries, context).filter(
    ({ isWrite, kind }) => isWrite || kind !== "command",
  );
  const names = [...new Set(mentioned.map(({ name }) => name))].slice(-3);
  return names.length === 0 ? "" : ` (with ${formatList(names)})`;
}

/**
 * Whether the follower receives entries that were committed without it, or that are from before the
 * leader's term.
 */
function catchesUp(event: Exchange): boolean {
  const {
    before,
    fact: { message },
  } = event;
  const [first] = entriesBetween(event, before.lastIndex);
  if (first === undefined || message.type !== "AppendEntries") return false;
  return first.index <= message.leaderCommit || first.term < message.term;
}

function narrateCatchUp(batch: readonly Exchange[], context: LiveContext): Narration[] {
  const last = batch.at(-1);
  if (last === undefined) return [];
  const names = namesIn(
    batch.flatMap((one) => entriesBetween(one, one.before.lastIndex)),
    context,
  );
  const start = `${subjectAndVerb(idsOf(batch), "catches", "catch")} up: the leader ${last.fact.peer} has found where the logs agree, and has sent the entries after that`;
  return [{ text: firstThatFits(`${start}${names}.`, `${start}.`), atMs: last.atMs }];
}
