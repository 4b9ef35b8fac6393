/* Reads a sentence as a person would, and compares each of its claims with the simulator. */
import type { NodeId, RaftMessage } from "@quorate/wire";
import { hasQuorum, isVoter, type RaftView } from "../../../../node/src/raft/index.ts";
import { type FaultyRun, FLIGHT_MS, type TrueEntry } from "./faulty-run.ts";
import { outcomeOf, supportersOf } from "./scene-claims.ts";

/** Its arguments are the words that fill the placeholders, with one node of `NODES` at a time. */
type Check = (run: FaultyRun, ...words: string[]) => boolean;

const CHECKS: Readonly<Record<string, Check>> = {
  "^NODES [a-z -]*asks? for votes in term #": (run, id, term) =>
    wasInState(run, id, (view) => view.votedFor === id && view.currentTerm === Number(term)),
  "(?<=votes in term #(?:;.*)?; )NODES votes? for NODE": (run, term, id, to) =>
    wasInState(run, id, (view) => view.votedFor === to && view.currentTerm === Number(term)),
  "^NODE wins its pre-vote and asks for votes in term #": (run, id, term) =>
    wasInState(
      run,
      id,
      ({ role, currentTerm }) => role === "preCandidate" && currentTerm + 1 === Number(term),
    ),
  "^NODE asks for pre-votes for term #": (run, id, term) =>
    wasInState(
      run,
      id,
      (view) => view.role === "preCandidate" && view.currentTerm + 1 === Number(term),
    ),
  "NODES refuse[s,]": (run, id) =>
    run.real.sent.some(
      ({ from, message }) => from === id && "voteGranted" in message && !message.voteGranted,
    ) ||
    run.real.deliveries.some(
      ({ to, message, view }) =>
        to === id && message.type === "RequestVote" && view.leaderId !== null,
    ),
  "NODE (?:has [\\w ]+ and )?is the leader": (run, id) => leads(run, id),
  "NODE (?:has not heard of that term and )?(?:still )?leads term #": (run, id, term) =>
    leads(run, id) && run.now(id).currentTerm === Number(term),
  "^NODE hears of the higher term # from NODE": (run, id, term, peer) =>
    run.real.deliveries.some(
      ({ from, to, message, view }) =>
        from === peer && to === id && message.term === Number(term) && view.role === "leader",
    ),
  "^NODE .*steps down": (run, id) =>
    wasInState(run, id, ({ role }) => role === "leader") && !leads(run, id),
  "^NODE hands over its leadership: it tells NODE": (run, id, to) =>
    sent(run, id, to, ({ type }) => type === "TimeoutNow"),
  "^No leader sends|nobody is elected| is gone": (run) => run.real.leader === undefined,
  "NODE cannot reach a majority": (run, id) =>
    !hasQuorum(
      run.now(id).configuration,
      (one) => run.real.cluster.isUp(one) && !run.isCut(id, one),
    ),
  "NODE is the leader: each heartbeat": (run, id) =>
    run.real.running
      .filter((one) => one !== id && isVoter(run.now(id).configuration, one))
      .every((one) => !run.isCut(id, one) && !isUnheard(run, id, one)),
  "NODE is the leader, but its heartbeats cannot reach NODES": (run, id, peer) =>
    run.real.cluster.isUp(peer) && run.isCut(id, peer),
  "NODE is the leader, but its latest heartbeat has not reached NODES": (run, id, peer) =>
    run.real.cluster.isUp(peer) && isUnheard(run, id, peer),

  "NODE appends ENTRY": (run, id, name) =>
    heldBy(run, id, name).some(({ term }) => leads(run, id) && term === run.now(id).currentTerm),
  "appends ENTRY to its log; NODES stores? it": (run, name, id) =>
    heldBy(run, id, name).some(({ index }) => index <= run.now(id).durableIndex),
  "NODE appends ENTRY.* knows of # of the # copies": (run, id, name, ...[count, needed]) => {
    const {
      commitIndex,
      configuration: { voters },
    } = run.now(id);
    const index = heldBy(run, id, name).at(-1)?.index ?? 0;
    const known = supportersOf({ counted: "copies", index }, id, run).filter((one) =>
      voters.includes(one),
    );
    return (
      index > commitIndex &&
      known.length === Number(count) &&
      Math.floor(voters.length / 2) + 1 === Number(needed)
    );
  },
  "(?:appends|has) ENTRY(?:,| to its log.*) so NODE commits it, applies it": (run, name, id) =>
    applied(run, id, name),
  "has ENTRY, .*; NODES hears? of the commit": (run, name, id) => applied(run, id, name),
  "NODE commits ENTRY as entry #, but it is a retry": (run, id, name, index) =>
    committed(run, id, name).some(
      (one) => one.index === Number(index) && outcomeOf(one, run) === "duplicate",
    ),
  "NODE commits ENTRY as entry #, but the store refuses": (run, id, name, index) =>
    committed(run, id, name).some(
      (one) => one.index === Number(index) && outcomeOf(one, run) === "refused",
    ),
  "COMMITTED|Raft forbids": () => false,
  "NODE has inherited ENTRY from term #": (run, id, name, term) =>
    inherited(run, id, name, term) !== undefined,
  "A majority has ENTRY of term #, but NODE may not commit": (run, name, term, id) =>
    hasQuorum(
      run.now(id).configuration,
      (one) => inherited(run, id, name, term)?.heldBy.has(one) === true,
    ),
  "so NODE commits it and all before it: ENTRY, inherited from term #": (run, id, name, term) =>
    committed(run, id, name).some(
      (one) => one.term === Number(term) && one.term < run.now(id).currentTerm,
    ),
  "NODE commits entry # .* lacks ENTRY of term #.* so NODES will": (
    run,
    id,
    index,
    ...[name = "", term, holder = ""]
  ) =>
    run.now(id).commitIndex >= Number(index) &&
    heldBy(run, holder, name).some(
      (one) => one.term === Number(term) && one.hasChanged === undefined && !holds(run, id, one),
    ),
  "NODE committed ENTRY, but is gone": (run, id, name) =>
    !run.real.cluster.isUp(id) && committed(run, id, name).length > 0,
  "ENTRY is on NODES, not known to be committed": (run, name, id) =>
    heldBy(run, id, name).some(({ index }) => index > run.now(id).commitIndex),

  "NODES rejects? NODE's AppendEntries": (run, id, to) =>
    sent(run, id, to, (one) => one.type === "AppendEntriesReply" && !one.success),
  "reject NODE's .*?[:;] NODES lacks? entry #": (run, to, id, index) =>
    sent(
      run,
      id,
      to,
      (one) =>
        one.type === "AppendEntriesReply" &&
        !one.success &&
        one.conflictTerm === null &&
        one.prevLogIndex === Number(index),
    ),
  "NODE steps nextIndex back to # for NODES": (run, id, next, peer) =>
    wasInState(run, id, ({ peers }) =>
      peers.some((one) => one.id === peer && one.nextIndex === Number(next)),
    ),
  "NODES drops? entr(?:y|ies) #": (run, id, index) =>
    [...run.entries.values()].some(
      (one) =>
        one.index === Number(index) &&
        one.heldBy.has(id) &&
        one.hasChanged === undefined &&
        !holds(run, id, one),
    ),
  "NODES drops? entries": (run, id) =>
    [...run.entries.values()].some(
      (one) => one.heldBy.has(id) && one.hasChanged === undefined && !holds(run, id, one),
    ),
  "NODES catch(?:es)? up: the leader NODE": (run, id, from) =>
    leads(run, from) &&
    received(run, from, id, (one) => one.type === "AppendEntries" && one.entries.length > 0),

  "NODES (?:takes|each take) a snapshot up to entry #": (run, id, index) =>
    wasInState(run, id, ({ snapshotIndex }) => snapshotIndex === Number(index)),
  "NODE has discarded the entries that NODE needs.* entry #": (run, id, to, index) =>
    sent(run, id, to, isSnapshot(index)),
  "NODE installs NODE's snapshot up to entry #": (run, id, from, index) =>
    received(run, from, id, isSnapshot(index)) &&
    wasInState(run, id, ({ firstLogIndex }) => firstLogIndex === Number(index) + 1),

  "NODE adds NODES without a vote": (run, id, added) =>
    run.now(id).configuration.learners.includes(added),
  "NODE appends C_old,new.* # cop(?:y|ies) in C_old .* and # in C_new": (run, id, inOld, inNew) => {
    const { configuration, configurationIndex: index } = run.now(id);
    const known = supportersOf({ counted: "copies", index }, id, run);
    const counts = [configuration.votersOutgoing, configuration.voters].map(
      (group) => group.filter((one) => known.includes(one)).length,
    );
    return counts.join() === `${inOld},${inNew}`;
  },
  "have C_old,new, so it is committed, and NODE": (run, id) =>
    committed(run, id, "C_old,new").length > 0,
  "NODE commits C_new.* votes of NODES count": (run, id, voter) =>
    wasInState(
      run,
      id,
      (view) =>
        view.configurationIndex > 0 &&
        view.commitIndex >= view.configurationIndex &&
        view.configuration.votersOutgoing.length === 0 &&
        view.configuration.voters.includes(voter),
    ),

  "NODE holds a read": (run, id) =>
    leads(run, id) && run.now(id).round > run.now(id).confirmedRound,
  "NODE is asked for a read.* asks NODE": (run, id, to) =>
    sent(run, id, to, ({ type }) => type === "ReadIndex"),
  "NODE can answer the read": (run, id) =>
    run.reads.some((one) => one.id === id && one.read.answeredAtIndex !== null),
  "NODE does not answer the read": (run, id) =>
    run.reads.some((one) => one.id === id && one.read.isAborted),
};

const CLAIMS = Object.entries(CHECKS).map(([claim, check]) => {
  const source = claim
    .replaceAll("NODES", String.raw`(n\d(?:(?:, | and )n\d)*)`)
    .replaceAll("NODE", String.raw`(n\d)`)
    .replaceAll("ENTRY", String.raw`(\w+=\d+|C_old,new|C_new)`)
    .replaceAll("#", String.raw`(\d+)`);
  return { claim, check, pattern: new RegExp(source, "gu") };
});

export const KNOWN_CLAIMS: readonly string[] = Object.keys(CHECKS);

/** The claims in `sentence`, each with its verdict. */
export function claimsIn(sentence: string, run: FaultyRun): { claim: string; isTrue: boolean }[] {
  return CLAIMS.flatMap(({ claim, check, pattern }) =>
    Array.from(sentence.matchAll(pattern), ([, ...words]) => {
      const at = words.findIndex((word) => word.includes(" "));
      const each = words[at]?.split(/, | and /u).map((id) => words.with(at, id)) ?? [words];
      return { claim, isTrue: each.every((one) => check(run, ...one)) };
    }),
  );
}

type MessagePredicate = (message: RaftMessage) => boolean;

function isSnapshot(index: string): MessagePredicate {
  return (one) => one.type === "InstallSnapshot" && one.lastIncludedIndex === Number(index);
}

function isRecent({ real }: FaultyRun, atMs: number): boolean {
  return real.nowMs - atMs < 20 * FLIGHT_MS;
}

function sent(run: FaultyRun, from: NodeId, to: NodeId, fits: MessagePredicate): boolean {
  return run.real.sent.some(
    (one) => isRecent(run, one.atMs) && one.from === from && one.to === to && fits(one.message),
  );
}

function received(run: FaultyRun, from: NodeId, to: NodeId, fits: MessagePredicate): boolean {
  return run.real.deliveries.some(
    (one) => isRecent(run, one.atMs) && one.from === from && one.to === to && fits(one.message),
  );
}

/** Whether a leader has sent a request that should have arrived by now, and none has since. */
function isUnheard({ real }: FaultyRun, from: NodeId, to: NodeId): boolean {
  const isRequest = (one: (typeof real.sent)[number]): boolean =>
    one.from === from &&
    one.to === to &&
    ["AppendEntries", "InstallSnapshot"].includes(one.message.type);
  const due = real.sent.findLast(
    (one) => isRequest(one) && real.nowMs - one.atMs >= 1.5 * FLIGHT_MS,
  );
  return due !== undefined && due.atMs > (real.deliveries.findLast(isRequest)?.atMs ?? 0);
}

function wasInState(run: FaultyRun, id: NodeId, fits: (view: RaftView) => boolean): boolean {
  return run.real.views.get(id)?.some(fits) === true;
}

function leads(run: FaultyRun, id: NodeId): boolean {
  return run.real.cluster.isUp(id) && run.now(id).role === "leader";
}

/** A snapshot holds the entries that were applied. */
function holds(run: FaultyRun, id: NodeId, { index, term, hasChanged }: TrueEntry): boolean {
  if (index <= run.now(id).snapshotIndex) return hasChanged !== undefined;
  return run.real.cluster.core(id).termAt(index) === term;
}

function heldBy(run: FaultyRun, id: NodeId, name: string): TrueEntry[] {
  const kind = { "C_old,new": "joint", C_new: "members" }[name];
  return [...run.entries.values()].filter(
    (one) => (one.kind === kind || one.text === `put ${name}`) && holds(run, id, one),
  );
}

function committed(run: FaultyRun, id: NodeId, name: string): TrueEntry[] {
  return heldBy(run, id, name).filter(({ index }) => index <= run.now(id).commitIndex);
}

function applied(run: FaultyRun, id: NodeId, name: string): boolean {
  return committed(run, id, name).some(({ hasChanged }) => hasChanged === true);
}

function inherited(run: FaultyRun, id: NodeId, name: string, term: string): TrueEntry | undefined {
  const { commitIndex, currentTerm } = run.now(id);
  return heldBy(run, id, name).findLast(
    (one) =>
      leads(run, id) &&
      one.term === Number(term) &&
      one.term < currentTerm &&
      one.index > commitIndex,
  );
}
