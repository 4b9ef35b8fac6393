import {
  addWaiting,
  allVoters,
  type DeferredEnvelope,
  hasQuorum,
  type SavedCheckpoint,
} from "@quorate/node/playback";
import type { InstallSnapshot, NodeId, RaftMessage } from "@quorate/wire";
import { isEffect, type Row } from "@quorate/wire/trace";
import type { ElectionAction } from "./decision-wording.ts";
import type { DetailedEvents } from "./detailed-events.ts";
import type { NodeSnapshot } from "./episode.ts";
import { formatList } from "../output/format-list.ts";
import { type Decisions, NodeReplay } from "./node-replay.ts";
import type { RetainedEvents } from "./retained-events.ts";
import {
  type MessageFact,
  type Fact,
  type TraceSpan,
  type TraceEvent,
  withoutEntries,
} from "./trace-event.ts";
import { parseAndValidateMessage, parseNodeId, parseTimestamp, parseUint } from "./trace-page.ts";

/**
 * Limits the length of `#pendingVoteRefusals` and `#deferredSends`. Both can grow while the traced
 * node's messages wait for a stalled disk.
 */
const PENDING_MESSAGES_MAX = 256;

const DEFAULT_TICK_MS = 10;

/**
 * Replays a gapless part of a node's trace, and turns it into events for playback. The trace is a
 * list of rows, and each row is an array of values, called cells. Each input to the Raft core has a
 * row, followed by rows for its effects, such as sent messages.
 *
 * An event holds what happened (its `fact`), and the node's state before and after.
 * `#retainedEvents` keeps only the events needed to play back elections and writes.
 * `#detailedEvents`, if set, gets all events, for the dashboard's live animation.
 */
export class TraceReader {
  readonly span: TraceSpan;
  readonly #node: NodeReplay;
  readonly #retainedEvents: RetainedEvents;
  readonly #detailedEvents: DetailedEvents | null;
  readonly #clock = new TraceClock();
  readonly #downPeers = new Set<NodeId>();
  /**
   * Vote requests that the node has refused, kept until the trace shows the reply being sent. `key`
   * identifies the reply by its recipient, type and term. `clause` is the reason for the refusal,
   * as text for the user.
   */
  #pendingVoteRefusals: { readonly key: string; readonly clause: string }[] = [];
  /** Messages that are sent only once the disk write that they depend on is durable. */
  #deferredSends: (DeferredEnvelope & { readonly fact: MessageFact })[] = [];
  /** The sequence number of the latest disk write that is durable. */
  #durableSequence: number;
  #stateBeforeEvent: NodeSnapshot;
  /**
   * The term of the leader that the node has heard from since the last tick. Null if it has heard
   * from none.
   */
  #leaderContactTerm: number | null = null;
  /**
   * The last term in which the node is known to have committed an entry. Used to detect a leader's
   * first commit in its term, which is shown as part of its election.
   */
  #committedTerm: number;

  constructor(
    nodeId: NodeId,
    checkpoint: SavedCheckpoint,
    events: RetainedEvents,
    detailed: DetailedEvents | null,
  ) {
    const node = new NodeReplay(nodeId, checkpoint, (stateIfDiverged) => {
      events.confirmOrRevert(stateIfDiverged);
      detailed?.confirmOrRevert(stateIfDiverged);
      if (stateIfDiverged !== null) this.#pendingVoteRefusals = [];
    });
    const { role, term, commitIndex, lastIndex } = node.state;
    const { nextSequence, inFlight } = checkpoint.image.persistence;
    const isSlowCluster = !node.isPreVoteEnabled;
    this.span = { isSlowCluster, fromTerm: term, toTerm: term, fromMs: null, toMs: 0 };
    this.#node = node;
    this.#retainedEvents = events;
    this.#detailedEvents = detailed;
    this.#stateBeforeEvent = node.state;
    this.#durableSequence = parseUint(nextSequence) - (inFlight === null ? 1 : 2);
    this.#committedTerm = node.hasEntry(commitIndex, term) ? term : 0;
    const isLeader = role === "leader";
    events.restart(
      isLeader ? this.#committedTerm : 0,
      !isLeader && node.hasEntry(lastIndex, term) ? term : 0,
    );
  }

  /** @throws Error if a row is malformed. */
  read(rows: readonly Row[]): void {
    const firstTime = rows.find(([kind]) => kind === "time")?.[1];
    if (this.#clock.nowMs === null && firstTime !== undefined) {
      this.#clock.set(parseTimestamp(firstTime), false);
      this.span.fromMs = this.#clock.nowMs;
      this.#addDetailEvent({ kind: "start" });
    }
    for (let at = 0; at < rows.length;) {
      const row = rows[at] ?? [];
      const firstEffectIndex = (at += 1);
      while (isEffect(rows[at]?.[0])) at += 1;
      if (row[0] === "time") this.#readTime(row, rows[at]?.[0] === "tick");
      else this.#readInput(row, rows.slice(firstEffectIndex, at));
    }
    this.span.toTerm = this.#node.state.term;
    this.span.toMs = this.#clock.nowMs ?? 0;
  }

  /**
   * Sets the clock from a `time` row. If the row has extra cells, it also records that a snapshot
   * chunk was sent: `to` is the recipient, and `chunk` is the message.
   */
  #readTime([, atMs, to, ...chunk]: Row, isBeforeTick: boolean): void {
    this.#clock.set(parseTimestamp(atMs), isBeforeTick && to === undefined);
    if (to !== undefined) this.#onSend(["send", to, 0, ...chunk]);
  }

  #readInput(row: Row, effects: readonly Row[]): void {
    const node = this.#node;
    const [kind, firstArgument] = row;
    if (kind === "tick") this.#onTick();
    if (kind === "peerDown") this.#downPeers.add(parseNodeId(firstArgument));
    if (kind === "snapshotReceived") parseAndValidateMessage(row.slice(2));
    const message = kind === "receive" ? parseAndValidateMessage(row.slice(2)) : null;
    const durableIndex = node.core?.durableIndex ?? 0;
    this.#stateBeforeEvent = node.state;
    const decisions = node.step(row, message, effects);
    if (message !== null) this.#onReceive(parseNodeId(firstArgument), message, decisions);
    for (const [at, transition] of decisions.transitions.entries()) {
      this.#stateBeforeEvent = transition.before;
      this.#addTransition(transition, decisions.transitions[at + 1]?.before);
    }
    if (kind === "persisted") this.#onPersisted(parseUint(firstArgument), durableIndex);
    if (kind === "readIndex" && firstArgument === true) this.#onClientRead();
    this.#readEffects(row, effects);
  }

  #onClientRead(): void {
    const { core } = this.#node;
    if (core === null || this.#detailedEvents === null) return;
    this.#addDetailEvent({ kind: "read", requestId: core.image().plain.nextReadId - 1 });
  }

  #readEffects(row: Row, effects: readonly Row[]): void {
    for (const effect of effects) {
      if (effect[0] === "send") this.#onSend(effect);
      else if (effect[0] === "apply") this.#onApply(effect);
      else if (effect[0] === "result") this.#readResult(row, effect);
      else if (effect[0] === "reads") {
        this.#addDetailEvent({
          kind: "readDone",
          requestId: Number(effect[1]),
          isConfirmed: effect[2] !== null,
        });
      }
    }
  }

  #readResult(row: Row, result: Row): void {
    const [kind, firstArgument] = row;
    if (kind === "propose") {
      this.#onPropose(row, result);
    } else if (kind === "snapshotTaken" && result[1] !== "null") {
      this.#addDetailEvent({ kind: "snapshot", index: parseUint(firstArgument), from: null });
    } else if (kind === "snapshotReceived" && result[1] === "true") {
      const index = (parseAndValidateMessage(row.slice(2)) as InstallSnapshot).lastIncludedIndex;
      this.#addDetailEvent({
        kind: "snapshot",
        index: parseUint(index),
        from: parseNodeId(firstArgument),
      });
    }
  }

  #onTick(): void {
    const { state, electionTicks } = this.#node;
    const clock = this.#clock;
    if (state.role === "leader" || this.#leaderContactTerm === state.term) {
      this.#retainedEvents.markLeaderSurvived(
        state.term,
        (clock.nowMs ?? 0) - electionTicks * clock.tickMs,
      );
    }
    this.#leaderContactTerm = null;
    clock.tick();
  }

  #onReceive(peer: NodeId, message: RaftMessage, { transitions, voteRefusal }: Decisions): void {
    const { type } = message;
    const { state } = this.#node;
    this.#downPeers.delete(peer);
    if ((type === "AppendEntries" || type === "InstallSnapshot") && message.term === state.term) {
      this.#leaderContactTerm = state.term;
    }
    if (voteRefusal?.sendsNoReply === false) {
      const key = `${peer} ${type}Reply ${type === "PreVote" ? message.term : state.term}`;
      this.#pendingVoteRefusals = [
        ...this.#pendingVoteRefusals.slice(-PENDING_MESSAGES_MAX),
        { key, clause: voteRefusal.clause },
      ];
    }
    const refusalReason = voteRefusal?.sendsNoReply === true ? voteRefusal.clause : null;
    this.#addMessageEvent(
      { kind: "receive", peer, message: withoutEntries(message), refusalReason, isPeerDown: false },
      transitions[0]?.before,
    );
  }

  #onSend([, recipient, sequence, ...cells]: Row): void {
    const [to, afterSequence, message] = [
      parseNodeId(recipient),
      parseUint(sequence),
      parseAndValidateMessage(cells),
    ];
    const fact: MessageFact = {
      kind: "send",
      peer: to,
      message: withoutEntries(message),
      refusalReason: this.#takeRefusalReason(to, message),
      isPeerDown: this.#downPeers.has(to),
    };
    if (afterSequence <= this.#durableSequence) return this.#addMessageEvent(fact);
    const waiting = { to, message, afterSequence, fact };
    this.#deferredSends = this.#deferredSends.slice(-PENDING_MESSAGES_MAX);
    addWaiting(this.#deferredSends, waiting);
  }

  #takeRefusalReason(peer: NodeId, reply: RaftMessage): string | null {
    if (!("voteGranted" in reply) || reply.voteGranted) return null;
    const term = reply.type === "PreVoteReply" ? reply.preVoteTerm : reply.term;
    const at = this.#pendingVoteRefusals.findIndex(
      ({ key }) => key === `${peer} ${reply.type} ${term}`,
    );
    return at < 0 ? null : (this.#pendingVoteRefusals.splice(at, 1)[0]?.clause ?? null);
  }

  #addMessageEvent(fact: MessageFact, after: NodeSnapshot = this.#node.state): void {
    const events = this.#retainedEvents;
    const isNewTerm = this.#stateBeforeEvent.term < after.term;
    const electionTerm = events.electionTermFor(fact, this.#node);
    const isWrite = events.advancesReplication(fact, this.#node);
    if (electionTerm === null && !isWrite && !isNewTerm) return this.#addDetailEvent(fact, after);
    const event = this.#createEvent(fact, after.term, after);
    if (isWrite) events.addWriteEvent(event);
    if (electionTerm !== null || isNewTerm) {
      events.addElectionEvent({ ...event, term: electionTerm ?? event.term });
    }
  }

  #onPropose([, bytes, clientWriteFlag]: Row, [, index]: Row): void {
    if (typeof index !== "number") return;
    const isClientWrite = typeof clientWriteFlag === "boolean" ? clientWriteFlag : null;
    this.#addWriteEvent({
      kind: "propose",
      index: parseUint(index),
      bytes: parseUint(bytes),
      isClientWrite,
    });
  }

  #onPersisted(sequence: number, durableIndexBefore: number): void {
    const { core, state } = this.#node;
    // If the replay has diverged from the trace, there is no Raft core to ask for the durable
    // index. In that case `state.lastIndex` was taken from the disk write that has just finished,
    // so use that.
    const index = parseUint(core?.durableIndex ?? state.lastIndex);
    if (index > durableIndexBefore) this.#addWriteEvent({ kind: "persisted", index });
    const waiting = this.#deferredSends;
    this.#durableSequence = sequence;
    this.#deferredSends = waiting.filter(({ afterSequence }) => afterSequence > sequence);
    for (const deferredSend of waiting) {
      if (deferredSend.afterSequence <= sequence) this.#addMessageEvent(deferredSend.fact);
    }
  }

  /**
   * Handles an `apply` row. It has three cells for each entry, starting with the entry's index and
   * term.
   */
  #onApply([, ...entries]: Row): void {
    const [firstIndex, index] = [parseUint(entries[0]), parseUint(entries.at(-3))];
    this.#node.markApplied(index);
    const { id, core, state, configuration } = this.#node;
    const { role, term } = state;
    const peers = role === "leader" ? core?.view().peers : undefined;
    const storedIndexOf = (voter: NodeId): number =>
      (voter === id ? core?.durableIndex : peers?.find((one) => one.id === voter)?.matchIndex) ?? 0;
    const voters = peers === undefined ? [] : allVoters(configuration);
    const storedIndexByVoter = voters.map((voter) => [voter, storedIndexOf(voter)] as const);
    this.#addWriteEvent({ kind: "apply", firstIndex, index, storedIndexByVoter });
    if (role !== "leader" || this.#committedTerm === term || entries.at(-2) !== term) return;
    this.#committedTerm = term;
    const noopIndex = parseUint(entries.find((_, at) => at % 3 === 0 && entries[at + 1] === term));
    const votersWithNoop = storedIndexByVoter
      .filter(([, stored]) => stored >= noopIndex)
      .map(([voter]) => voter);
    const storedByClause = hasQuorum(configuration, (voter) => votersWithNoop.includes(voter))
      ? `, which ${formatList(votersWithNoop)} ${votersWithNoop.length === 1 ? "has" : "have"} stored,`
      : "";
    const sentence = `${id} commits entry ${noopIndex}${storedByClause} and with it every earlier entry.`;
    this.#addTransition({ transitionKind: "committed", term, sentence });
  }

  /** Adds an event to `#detailedEvents` only. */
  #addDetailEvent(fact: Fact, after = this.#node.state): void {
    if (this.#detailedEvents !== null) this.#createEvent(fact, after.term, after);
  }

  #addWriteEvent(fact: Fact): void {
    const { state } = this.#node;
    this.#retainedEvents.addWriteEvent(this.#createEvent(fact, state.term, state));
  }

  /**
   * Records a step in an election, such as becoming a candidate or winning. Such events have the
   * kind `turn`. `sentence` describes the step to the user. `lostLeaderId` names a leader whose
   * process has exited.
   */
  #addTransition(
    { transitionKind, term, sentence, lostLeaderId }: ElectionAction,
    after = this.#node.state,
  ): void {
    this.#retainedEvents.addElectionEvent(
      this.#createEvent({ kind: "turn", transitionKind, sentence, lostLeaderId }, term, after),
    );
  }

  #createEvent(fact: Fact, term: number, after: NodeSnapshot): TraceEvent {
    const before = this.#stateBeforeEvent;
    this.#stateBeforeEvent = after;
    const { id: nodeId, configuration, core } = this.#node;
    const { nowMs } = this.#clock;
    const event = { nodeId, atMs: nowMs ?? 0, term, fact, before, after, configuration };
    if (nowMs !== null) this.#detailedEvents?.add(event, core);
    return event;
  }
}

/**
 * Estimates the time of the current trace row: the timestamp of the last `time` row, plus the
 * duration of the ticks since that row.
 */
class TraceClock {
  /** Null until the first `time` row. */
  nowMs: number | null = null;
  tickMs: number = DEFAULT_TICK_MS;
  #baseTimeMs: number | null = null;
  #ticksSinceBase = 0;

  set(atMs: number, isBeforeTick: boolean): void {
    this.nowMs = atMs;
    if (!isBeforeTick) return;
    if (this.#baseTimeMs !== null && this.#ticksSinceBase >= 10) {
      // Limit how fast `tickMs` can grow. If the process was paused, the ticks in this measurement
      // look longer than they really are.
      const measured = (atMs - this.#baseTimeMs) / this.#ticksSinceBase;
      if (measured > 0) this.tickMs = Math.min(measured, 1.25 * this.tickMs);
    }
    this.#baseTimeMs = atMs;
    this.#ticksSinceBase = 0;
  }

  tick(): void {
    if (this.#baseTimeMs !== null) {
      this.nowMs = Math.max(this.nowMs ?? 0, this.#baseTimeMs + this.#ticksSinceBase * this.tickMs);
    }
    this.#ticksSinceBase += 1;
  }
}
