/* How a leader brings a follower's log into line with its own (Raft §5.3). */
import type { AppendEntriesReply } from "@quorate/wire";
import { listed } from "../../../output/listed.ts";
import { entriesText } from "../../../playback/message-wording.ts";
import type { LoggedEntry, NodeDetail } from "../../../playback/node-detail.ts";
import { type Exchanged, isExchange, type TraceEvent } from "../../../playback/trace-event.ts";
import { between, named } from "../entries.ts";
import { holds, idsOf, type Situation } from "../situation.ts";
import { fitting, lastWave, type News, they } from "./news.ts";

type Exchange = TraceEvent<Exchanged>;
type Rejection = TraceEvent<Exchanged & { readonly message: AppendEntriesReply }>;

export function repairNews(situation: Situation): News[] {
  // What a leader has done is no longer the news once it has died or has been deposed.
  const exchanges = situation.recent
    .filter(isExchange)
    .filter(({ fact }) => situation.leaders.some(({ after }) => after.term === fact.message.term));
  const rejections = exchanges.filter(isMismatch);
  const appends = exchanges.filter(
    ({ fact }) => fact.kind === "receive" && fact.message.type === "AppendEntries",
  );
  const sent = rejections.filter(({ fact }) => fact.kind === "send");
  const overwrites = appends.filter((one) => droppedBy(one).length > 0);
  const lastOverwrites = lastWave(overwrites, situation);
  return [
    ...rejectionNews(lastWave(sent, situation), lastOverwrites, situation),
    ...stepBackNews(lastWave(rejections.filter(stepsBack), situation)),
    ...catchUpNews(lastWave(appends.filter(catchesUp), situation), situation),
    ...overwriteNews(lastOverwrites, situation),
  ];
}

function isMismatch(event: Exchange): event is Rejection {
  const { message } = event.fact;
  return message.type === "AppendEntriesReply" && !message.success && message.conflictIndex > 0;
}

function rejectionNews(
  wave: readonly Rejection[],
  overwrites: readonly Exchange[],
  { flightMs }: Situation,
): News[] {
  const last = wave.at(-1);
  if (last === undefined) return [];
  const ids = idsOf(wave);
  const { peer, message } = last.fact;
  const { prevLogIndex, conflictIndex, conflictTerm } = message;
  const rejects = `${they(ids, "rejects", "reject")} ${peer}'s AppendEntries`;
  const found =
    conflictTerm === null
      ? `its log ends at ${conflictIndex - 1}`
      : `its own entry ${prevLogIndex} is of another term, ${conflictTerm}`;
  const text =
    ids.length === 1
      ? `${rejects}, which continues from ${peer}'s entry ${prevLogIndex}: ${found}. A log grows only from an entry that matches.`
      : fitting(
          `${rejects}, as the entry before the new ones must match: ${mismatches(wave, (index) => `entry ${index}`)}.`,
          `${rejects}, as the preceding entry must match: ${mismatches(wave, () => "it")}.`,
          `${rejects}, as the preceding entry does not match.`,
        );
  const others = overwrites.filter(({ atMs }) => Math.abs(atMs - last.atMs) < flightMs / 2);
  const isSame = wave.every(({ fact }) => fact.message.prevLogIndex === prevLogIndex);
  const both = [dropsIn(others), `${they(idsOf(others), "drops", "drop")} entries`].map(
    (drops) =>
      `${rejects}, lacking ${isSame ? `${peer}'s entry ${prevLogIndex}` : "the preceding entry"}. ${drops}, in conflict with ${peer}'s log.`,
  );
  return [
    { text: others.length === 0 ? text : fitting(...both, text), atMs: last.atMs, weight: 0.2 },
  ];
}

function mismatches(wave: readonly Rejection[], nameOf: (index: number) => string): string {
  const clauseOf = ({ fact: { message } }: Rejection, ids: readonly string[]): string =>
    message.conflictTerm === null
      ? `${they(ids, "lacks", "lack")} ${nameOf(message.prevLogIndex)}`
      : `${they(ids, "has", "have")} ${nameOf(message.prevLogIndex)} from another term`;
  const alike = (one: Rejection): Rejection[] =>
    wave.filter((other) => clauseOf(other, []) === clauseOf(one, []));
  return [...new Set(wave.map((one) => clauseOf(one, idsOf(alike(one)))))].toSorted().join("; ");
}

function nextIndexIn(detail: NodeDetail | undefined, peer: string): number {
  const progress = detail?.peers.find(({ id }) => id === peer);
  return progress?.nextIndex ?? Number.NaN;
}

function stepsBack({ fact: { kind, peer }, detail, detailBefore }: Rejection): boolean {
  return kind === "receive" && nextIndexIn(detail, peer) < nextIndexIn(detailBefore, peer);
}

function stepBackNews(wave: readonly Rejection[]): News[] {
  const last = wave.at(-1);
  if (last === undefined) return [];
  const steps = new Map(
    wave.map(({ fact: { peer }, detail }) => [peer, nextIndexIn(detail, peer)]),
  );
  const peers = [...steps.keys()].toSorted();
  const byIndex = Map.groupBy(peers, (peer) => steps.get(peer));
  const moves = Array.from(byIndex, ([index, ids]) => `to ${index} for ${listed(ids)}`).join(", ");
  const start = `After the rejection${peers.length > 1 ? "s" : ""}, ${last.nodeId} steps nextIndex back`;
  const why = "to find the last entry on which the logs agree";
  const text = fitting(
    `${start} ${moves} and tries again from there, ${why}.`,
    `${start} ${moves}, ${why}.`,
    `${start} for ${listed(peers)}, ${why}.`,
  );
  return [{ text, atMs: last.atMs, weight: 0.2 }];
}

function droppedBy(event: Exchange): LoggedEntry[] {
  const { detail, detailBefore } = event;
  const first = detail?.log[0]?.index ?? Infinity;
  return detailBefore?.log.filter((entry) => entry.index >= first && !holds(event, entry)) ?? [];
}

function dropsIn(wave: readonly Exchange[]): string {
  const byRange = Map.groupBy(wave, (event) =>
    entriesText(droppedBy(event)[0]?.index ?? 0, event.before.lastIndex),
  );
  return Array.from(byRange, ([range, its]) => `${they(idsOf(its), "drops", "drop")} ${range}`)
    .toSorted()
    .join(", ");
}

function overwriteNews(wave: readonly Exchange[], situation: Situation): News[] {
  const last = wave.at(-1);
  if (last === undefined) return [];
  const names = namesIn(wave.flatMap(droppedBy), situation);
  // Only in a story whose nodes lack one of Raft's rules.
  const wasCommitted = wave
    .flatMap(droppedBy)
    .some((entry) =>
      situation.events.some((one) => one.after.commitIndex >= entry.index && holds(one, entry)),
    );
  const fate = wasCommitted ? "already COMMITTED, but" : "never committed, and";
  const all = `${they(idsOf(wave), "drops", "drop")} entries`;
  const why = `: ${fate} in conflict with the log of the leader ${last.fact.peer}`;
  const whole = `${why}, whose entries always win.`;
  const text = fitting(dropsIn(wave) + names + whole, all + names + whole, `${all}${why}.`);
  return [{ text, atMs: last.atMs, weight: names === "" ? 0.1 : 0.9 }];
}

function namesIn(entries: readonly LoggedEntry[], situation: Situation): string {
  const told = named(entries, situation).filter(
    ({ isWrite, kind }) => isWrite || kind !== "command",
  );
  const names = [...new Set(told.map(({ name }) => name))].slice(-3);
  return names.length === 0 ? "" : ` (with ${listed(names)})`;
}

/** It gets entries that were committed without it, or that are from before the leader's term. */
function catchesUp(event: Exchange): boolean {
  const {
    before,
    fact: { message },
  } = event;
  const [first] = between(event, before.lastIndex);
  if (first === undefined || message.type !== "AppendEntries") return false;
  return first.index <= message.leaderCommit || first.term < message.term;
}

function catchUpNews(wave: readonly Exchange[], situation: Situation): News[] {
  const last = wave.at(-1);
  if (last === undefined) return [];
  const names = namesIn(
    wave.flatMap((one) => between(one, one.before.lastIndex)),
    situation,
  );
  const start = `${they(idsOf(wave), "catches", "catch")} up: the leader ${last.fact.peer} has found where the logs agree, and has sent the entries after that`;
  return [{ text: fitting(`${start}${names}.`, `${start}.`), atMs: last.atMs }];
}
