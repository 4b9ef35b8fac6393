import type { NodeId, RaftMessage } from "@quorate/wire";
import { entryOf, type Row } from "@quorate/wire/trace";
import type { NodeSnapshot } from "./episode.ts";
import { listed } from "./listed.ts";
import type { RetainedEvents } from "./retained-events.ts";
import { ShadowCore } from "./shadow-core.ts";
import { votersOf } from "./shadow-log.ts";
import { ShadowState } from "./shadow-state.ts";
import { TraceClock } from "./trace-clock.ts";
import type { Exchanged, Fact, Span, TraceEvent, Turn } from "./trace-event.ts";
import { withoutEntries } from "./trace-event.ts";
import { type Checkpoint, checkedMessage, nodeIdOf, roleOf, timeOf, whole } from "./trace-page.ts";

/** A stalled disk holds back any number of replies. */
const WAITING_MAX = 256;

/** The verdict that the rules give for a request, until the trace shows the reply. */
interface Verdict {
  readonly key: string;
  readonly reason: string | null;
}

/** A message that leaves once the batch `sequence` is durable. */
interface Deferred {
  readonly sequence: number;
  readonly fact: Exchanged;
}

/** Turns one unbroken part of a node's trace into events. */
export class TraceReader {
  readonly state: ShadowState;
  readonly span: Span;
  readonly #core: ShadowCore;
  readonly #events: RetainedEvents;
  readonly #clock = new TraceClock();
  readonly #downPeers = new Set<NodeId>();
  #verdicts: Verdict[] = [];
  #deferred: readonly Deferred[] = [];
  #before: NodeSnapshot;
  /** The last term whose first commit was noted. */
  #committedTerm: number;

  constructor(nodeId: NodeId, checkpoint: Checkpoint, events: RetainedEvents) {
    const state = new ShadowState(nodeId, checkpoint);
    this.state = state;
    this.span = { fromTerm: state.term, toTerm: state.term, fromMs: null, toMs: 0 };
    this.#core = new ShadowCore(state, (...turn) => this.#turn(...turn));
    this.#events = events;
    this.#before = state.snapshot();
    this.#committedTerm = state.commitIndex >= (state.noopIndex ?? 0) ? state.term : 0;
    events.restart(state.role === "leader" ? this.#committedTerm : 0);
  }

  /** @throws Error if a row is malformed. */
  read(rows: readonly Row[]): void {
    const firstTime = rows.find(([kind]) => kind === "time")?.[1];
    if (this.#clock.nowMs === null && firstTime !== undefined) {
      this.#clock.set(timeOf(firstTime), false);
      this.span.fromMs = this.#clock.nowMs;
    }
    for (const [at, row] of rows.entries()) {
      const next = rows[at + 1];
      if (row[0] === "time") this.#clock.set(timeOf(row[1]), next?.[0] === "tick");
      else if (!this.#readInput(row, next)) this.#readOutput(row);
    }
    this.span.toTerm = this.state.term;
    this.span.toMs = this.#clock.nowMs ?? 0;
  }

  #readInput(row: Row, next: Row | undefined): boolean {
    const drew = next?.[0] === "dice";
    if (drew || row[0] === "receive") this.#before = this.state.snapshot();
    switch (row[0]) {
      case "tick":
        this.#tick(drew);
        return true;
      case "receive":
        this.#receive(nodeIdOf(row[1]), checkedMessage(row.slice(2)), drew);
        return true;
      case "propose":
        if (typeof next?.[1] === "number") this.#propose(whole(next[1]), row);
        return true;
      case "persisted":
        this.#persisted(whole(row[1]), drew);
        return true;
      case "peerDown":
        this.#downPeers.add(nodeIdOf(row[1]));
        this.#core.peerDown(nodeIdOf(row[1]), drew);
        return true;
      case "peerDelayed":
        this.#core.peerDelayed(nodeIdOf(row[1]));
        return true;
      case "snapshotReceived": {
        const message = checkedMessage(row.slice(2));
        if (next?.[1] === "true" && message.type === "InstallSnapshot") this.#core.install(message);
        return true;
      }
      default:
        return false;
    }
  }

  #readOutput(row: Row): void {
    if (row[0] === "send") {
      this.#send(nodeIdOf(row[1]), whole(row[2]), checkedMessage(row.slice(3)));
    } else if (row[0] === "store") {
      this.#store(row);
    } else if (row[0] === "apply") {
      this.#apply(whole(row[1]), whole(row.at(-3)));
    } else if (row[0] === "state") {
      this.#core.correct(roleOf(row[1]), whole(row[2]));
    }
  }

  #tick(drew: boolean): void {
    const { state } = this;
    const clock = this.#clock;
    if (state.role === "leader" || (state.leaderId !== null && state.silentTicks === 0)) {
      const timeoutMs = state.electionTicks * clock.tickMs;
      this.#events.markOutlived(state.term, (clock.nowMs ?? 0) - timeoutMs);
    }
    clock.tick();
    this.#core.tick(drew);
  }

  #receive(peer: NodeId, message: RaftMessage, drew: boolean): void {
    this.#downPeers.delete(peer);
    const { reason, isIgnored } = this.#core.receive(peer, message, drew);
    if ((message.type === "PreVote" || message.type === "RequestVote") && !isIgnored) {
      const term = message.type === "PreVote" ? message.term : this.state.term;
      const key = `${peer} ${message.type}Reply ${term} ${reason === null}`;
      this.#verdicts = [...this.#verdicts.slice(-WAITING_MAX), { key, reason }];
    }
    this.#exchange({
      kind: "receive",
      peer,
      message: withoutEntries(message),
      reason: isIgnored ? reason : null,
      isPeerDown: false,
    });
    this.#core.decide(message, drew);
  }

  #send(peer: NodeId, sequence: number, message: RaftMessage): void {
    const { state } = this;
    if (message.type === "AppendEntries" && message.term === state.term) {
      state.log.merge(message.entries);
    }
    const fact: Exchanged = {
      kind: "send",
      peer,
      message: withoutEntries(message),
      reason: this.#reasonFor(peer, message),
      isPeerDown: this.#downPeers.has(peer),
    };
    if (sequence <= state.durableSequence) this.#exchange(fact);
    else this.#deferred = withDeferred(this.#deferred, { sequence, fact });
  }

  /** A reason is given only if the rules led to the same verdict as the recorded reply. */
  #reasonFor(peer: NodeId, reply: RaftMessage): string | null {
    if (reply.type !== "PreVoteReply" && reply.type !== "RequestVoteReply") return null;
    const term = reply.type === "PreVoteReply" ? reply.preVoteTerm : reply.term;
    const key = `${peer} ${reply.type} ${term} ${reply.voteGranted}`;
    const at = this.#verdicts.findIndex((verdict) => verdict.key === key);
    return at < 0 ? null : (this.#verdicts.splice(at, 1)[0]?.reason ?? null);
  }

  #exchange(fact: Exchanged): void {
    const events = this.#events;
    const before = this.#before;
    const electionTerm = events.electionOf(fact, this.state);
    const isWrite = events.advancesWrites(fact, this.state);
    if (electionTerm === null && !isWrite && before.term === this.state.term) return;
    const event = this.#event(fact, this.state.term);
    if (isWrite) events.addToWrites(event);
    if (electionTerm !== null || before.term < event.term) {
      events.addToElection({ ...event, term: electionTerm ?? event.term });
    }
  }

  #propose(index: number, [, bytes, mark]: Row): void {
    const { state } = this;
    state.log.append(index, state.term);
    const isClientWrite = typeof mark === "boolean" ? mark : null;
    const fact = { kind: "propose", index, bytes: whole(bytes), isClientWrite } as const;
    this.#events.addToWrites(this.#event(fact, state.term));
  }

  #store(row: Row): void {
    const { state } = this;
    // Only here does a leader's trace show the configurations that it appends.
    for (let at = 3; at < row.length && state.role === "leader"; at += 3) {
      const content = row[at + 2];
      if (typeof content !== "string") continue;
      const entry = entryOf(whole(row[at]), whole(row[at + 1]), content);
      if (entry.index > state.log.lastIndex) state.log.append(entry.index, entry.term);
      state.log.configure(entry);
    }
    const { hardState } = JSON.parse(String(row[2] ?? "{}")) as {
      readonly hardState?: { readonly currentTerm: number } | null;
    };
    state.batch = {
      term: hardState?.currentTerm ?? null,
      lastIndex: state.log.lastIndex,
      ticks: 0,
    };
  }

  #persisted(sequence: number, drew: boolean): void {
    const { state } = this;
    const before = state.durableIndex;
    this.#core.persisted(sequence, drew);
    if (state.durableIndex > before) {
      const fact = { kind: "persisted", index: state.durableIndex } as const;
      this.#events.addToWrites(this.#event(fact, state.term));
    }
    const waiting = this.#deferred;
    this.#deferred = waiting.filter((one) => one.sequence > sequence);
    for (const one of waiting) if (one.sequence <= sequence) this.#exchange(one.fact);
  }

  #apply(firstIndex: number, index: number): void {
    const { state } = this;
    const { id, term, noopIndex } = state;
    state.commitIndex = Math.max(state.commitIndex, index);
    const holders = (state.role === "leader" ? votersOf(state.log.configuration) : []).map(
      (voter) =>
        [voter, voter === id ? state.durableIndex : (state.matches.get(voter) ?? 0)] as const,
    );
    this.#events.addToWrites(this.#event({ kind: "apply", firstIndex, index, holders }, term));
    if (state.role !== "leader" || noopIndex === null) return;
    if (index < noopIndex || this.#committedTerm === term) return;
    this.#committedTerm = term;
    const names = holders.filter(([, stored]) => stored >= noopIndex).map(([voter]) => voter);
    const where = state.log.hasQuorum((voter) => names.includes(voter))
      ? `, which ${listed(names)} ${names.length === 1 ? "has" : "have"} stored,`
      : "";
    const sentence = `${id} commits entry ${noopIndex}${where} and with it every earlier entry.`;
    this.#turn("committed", term, sentence);
  }

  #turn(turn: Turn["turn"], term: number, sentence: string, lost?: NodeId): void {
    this.#events.addToElection(this.#event({ kind: "turn", turn, sentence, lost }, term));
  }

  #event(fact: Fact, term: number): TraceEvent {
    const before = this.#before;
    const after = this.state.snapshot();
    this.#before = after;
    const { id: nodeId, log } = this.state;
    const atMs = this.#clock.nowMs ?? 0;
    return { nodeId, atMs, term, fact, before, after, configuration: log.configuration };
  }
}

/** A node never sends a waiting message that a later one makes redundant. */
function withDeferred(waiting: readonly Deferred[], later: Deferred): Deferred[] {
  const { peer, message: next } = later.fact;
  const isRedundant = ({ sequence, fact: { peer: to, message } }: Deferred): boolean =>
    to === peer &&
    (message.term < next.term ||
      (sequence === later.sequence &&
        message.type === "AppendEntriesReply" &&
        next.type === "AppendEntriesReply" &&
        message.success &&
        message.matchIndex <= next.matchIndex));
  return [...waiting.slice(-WAITING_MAX).filter((one) => !isRedundant(one)), later];
}
