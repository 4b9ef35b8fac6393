import type { NodeId } from "@quorate/wire";
import type { NodeSnapshot } from "./episode.ts";
import type { NodeReplay } from "./node-replay.ts";
import { type MessageFact, isMessageEvent, type Message, type TraceEvent } from "./trace-event.ts";

/**
 * The election events kept per node: enough for about thirty ordinary elections, or a minute
 * without a quorum.
 */
const ELECTION_EVENTS_MAX = 1000;
/**
 * The number of events about client writes that are kept per node. Showing a write needs its events
 * from all nodes, but each node's events are fetched at a different time. The limit is high enough
 * that a recent write is still kept for every node, even on a busy cluster.
 */
export const WRITE_EVENTS_MAX = 4000;
/**
 * A new leader probes each follower's log for a matching entry. This many probes are retained per
 * follower.
 */
const RETAINED_PROBES_MAX = 3;

/**
 * Keeps the events of one node that are needed to show the user a recent election or write. The
 * oldest events are evicted.
 *
 * The events come from the node's trace, a recording of the inputs and outputs of its Raft core.
 * The CLI replays the inputs on a local Raft core to see what the node did. If the local core's
 * outputs differ from the recorded ones, the replay has diverged.
 */
export class RetainedEvents {
  electionEvents: TraceEvent[] = [];
  writeEvents: TraceEvent[] = [];
  /**
   * Only the first few messages between a new leader and each peer are retained. For each category
   * of message, this holds the keys of the messages retained in `#term`; see `#tryRetain`.
   */
  readonly #retainedKeysByCategory = new Map<string, Set<number>>();
  /** The highest commit or match index exchanged with each peer in `#term`. */
  readonly #highestIndexByPeer = new Map<NodeId, number>();
  #term = 0;
  /** A term whose election was already over when the trace started or resumed. */
  #finishedElectionTerm = 0;
  /** A term whose first entry the node had already stored when the trace started or resumed. */
  #termWithFirstEntryStored = 0;
  /**
   * The number of events at the end of `electionEvents` that are unconfirmed: the replay that
   * produced them has not been checked for divergence yet.
   */
  #unconfirmedCount = 0;

  addElectionEvent(event: TraceEvent): void {
    this.electionEvents.push(event);
    this.#unconfirmedCount += 1;
    if (this.electionEvents.length > 2 * ELECTION_EVENTS_MAX) {
      this.electionEvents = this.electionEvents.slice(-ELECTION_EVENTS_MAX);
    }
  }

  /**
   * Call after comparing the replay's outputs with the trace. If they matched, pass null, which
   * confirms the unconfirmed events. If they diverged, pass the node's state. The unconfirmed
   * events are then dropped, except for sent and received messages. The `before` and `after` states
   * of those are replaced with `stateIfDiverged`.
   */
  confirmOrRevert(stateIfDiverged: NodeSnapshot | null): void {
    if (stateIfDiverged !== null && this.#unconfirmedCount > 0) {
      const states = { before: stateIfDiverged, after: stateIfDiverged };
      for (const event of this.electionEvents
        .splice(-this.#unconfirmedCount)
        .filter(isMessageEvent)) {
        this.electionEvents.push({
          ...event,
          ...states,
          fact: { ...event.fact, refusalReason: null },
        });
      }
    }
    this.#unconfirmedCount = 0;
  }

  addWriteEvent(event: TraceEvent): void {
    const { writeEvents } = this;
    // Of consecutive client writes, keep only the last, which is the one that the user can play
    // back.
    const isClientWrite = event.fact.kind === "propose" && event.fact.isClientWrite !== false;
    if (isClientWrite && writeEvents.at(-1)?.fact.kind === "propose") writeEvents.pop();
    writeEvents.push(event);
    if (writeEvents.length > 2 * WRITE_EVENTS_MAX) {
      this.writeEvents = writeEvents.slice(-WRITE_EVENTS_MAX);
    }
  }

  /**
   * Call while the leader of `term` is still active. Finds the last election event of a higher term
   * before `beforeMs`, and marks it as a failed attempt to depose that leader.
   */
  markLeaderSurvived(term: number, beforeMs: number): void {
    const lastAttemptEvent = this.electionEvents
      .slice(-64)
      .findLast((event) => event.term > term && event.atMs < beforeMs);
    if (lastAttemptEvent !== undefined) lastAttemptEvent.leaderSurvived = true;
  }

  /**
   * The term of the election that a message belongs to, or null if the message is not part of an
   * election. A new leader's first messages to and from each peer count as part of its election.
   */
  electionTermFor({ kind, peer, message }: MessageFact, node: NodeReplay): number | null {
    // Use the message's term if it is higher, because `node.state.term` can lag. If the replayed
    // core has diverged from the trace, `node.state` is read from the trace instead. The trace
    // records a new term only after the new leader's first message.
    const term = Math.max(node.state.term, message.type === "AppendEntries" ? message.term : 0);
    this.#enterTerm(term);
    switch (message.type) {
      case "PreVote":
      case "RequestVote":
      case "RequestVoteReply":
        return message.term;
      case "PreVoteReply":
        return message.preVoteTerm;
      case "TimeoutNow":
        return message.term + 1;
      case "AppendEntries":
      case "AppendEntriesReply":
        if (message.term === this.#finishedElectionTerm) return null;
        return message.term === term && this.#isFirstExchange(`${kind} ${peer}`, message, node)
          ? message.term
          : null;
      default:
        return null;
    }
  }

  /** Whether a message carries entries, or news of a higher match or commit index. */
  advancesReplication({ peer, message }: MessageFact, node: NodeReplay): boolean {
    if (message.term !== node.state.term) return false;
    let index: number;
    if (message.type === "AppendEntries") {
      if (!node.hasEntry(message.lastIndex, message.lastTerm)) return false;
      index = Math.min(message.leaderCommit, message.lastIndex);
    } else if (message.type === "AppendEntriesReply" && message.success) {
      index = message.matchIndex;
    } else {
      return false;
    }
    const key = `${message.type} ${peer}`;
    const isHigher = index > (this.#highestIndexByPeer.get(key) ?? 0);
    if (isHigher) this.#highestIndexByPeer.set(key, index);
    return (
      isHigher || (message.type === "AppendEntries" && message.lastIndex > message.prevLogIndex)
    );
  }

  /**
   * Call when a trace starts, or resumes after a gap.
   * @param finishedElectionTerm - a term whose election was already over at that point
   * @param termWithFirstEntryStored - a term whose first entry this node had already stored
   */
  restart(finishedElectionTerm: number, termWithFirstEntryStored: number): void {
    this.#unconfirmedCount = 0;
    this.#termWithFirstEntryStored = termWithFirstEntryStored;
    this.#term = -1;
    this.#finishedElectionTerm = finishedElectionTerm;
  }

  /**
   * Whether this is one of the first messages between a new leader and a follower. The same rule is
   * applied to the sender's trace and to the receiver's, so that both the sending and the receipt
   * of a message are retained.
   */
  #isFirstExchange(directionAndPeer: string, message: Message, node: NodeReplay): boolean {
    if (message.type === "AppendEntries") {
      const isFirst = this.#tryRetain(`first ${directionAndPeer}`, 0, 1);
      // The follower already has an entry of this term, so this is not the leader's first message,
      // even if the trace starts with it.
      if (message.prevLogTerm === message.term) return false;
      const hasNoop = message.lastTerm === message.term;
      return (
        (hasNoop &&
          this.#tryRetain(`noop ${directionAndPeer}`, message.prevLogIndex, RETAINED_PROBES_MAX)) ||
        isFirst
      );
    }
    if (message.type !== "AppendEntriesReply") return false;
    if (!message.success) {
      return this.#tryRetain(`no ${directionAndPeer}`, message.prevLogIndex, RETAINED_PROBES_MAX);
    }
    const { term, matchIndex } = message;
    return (
      term !== this.#termWithFirstEntryStored &&
      node.hasEntry(matchIndex, term) &&
      this.#tryRetain(directionAndPeer, 0, 1)
    );
  }

  /**
   * Decides whether to retain a message, and remembers the message if so. `category` groups similar
   * messages, such as the rejections received from one peer. At most `max` messages of a category
   * are retained per term. `messageKey` tells those messages apart, for example by their
   * `prevLogIndex`. A duplicate is not retained.
   */
  #tryRetain(category: string, messageKey: number, max: number): boolean {
    const retainedKeys = this.#retainedKeysByCategory.get(category) ?? new Set();
    if (retainedKeys.size >= max || retainedKeys.has(messageKey)) return false;
    this.#retainedKeysByCategory.set(category, retainedKeys.add(messageKey));
    return true;
  }

  #enterTerm(term: number): void {
    if (term === this.#term) return;
    this.#term = term;
    this.#retainedKeysByCategory.clear();
    this.#highestIndexByPeer.clear();
  }
}
