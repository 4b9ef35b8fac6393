import type { Configuration, LogIndex, NodeId, RaftMessage, Term } from "@quorate/wire";
import type { RaftView } from "../../raft/index.ts";
import { hasQuorum } from "../../raft/index.ts";
import { requireInvariant } from "./invariant-violation.ts";

/** A leader's round of heartbeats, which confirms its leadership once a quorum has replied. */
interface Round {
  readonly term: Term;
  readonly round: number;
}

/** The process whose leases are checked. */
interface MonitoredProcess {
  readonly isPaused: boolean;
  /** A clock that keeps running while the process is paused or its machine is suspended. */
  bootMs(): number;
}

/**
 * Checks the leader leases of one process (Diss. §6.4.1). A stalled process cannot know how long it
 * was stalled, so a round sent before the stall grants no lease after it, whatever the clock shows.
 * Only a round sent afterwards starts a new lease.
 */
export class LeaseMonitor {
  readonly #node: NodeId;
  readonly #stallMs: number;
  readonly #process: MonitoredProcess;
  #pausedAtMs = 0;
  #lastRound: Round = { term: 0, round: 0 };
  #lastRoundBeforeStall: Round = { term: 0, round: 0 };

  /** A pause longer than `stallMs` counts as a stall, which the process can detect. */
  constructor(node: NodeId, stallMs: number, process: MonitoredProcess) {
    this.#node = node;
    this.#stallMs = stallMs;
    this.#process = process;
  }

  messageSent(message: RaftMessage): void {
    if (message.type !== "AppendEntries") return;
    const { term, round } = message;
    const { term: newest, round: last } = this.#lastRound;
    if (term > newest || (term === newest && round > last)) this.#lastRound = { term, round };
  }

  /** Must be called before the process is paused. */
  paused(): void {
    if (!this.#process.isPaused) this.#pausedAtMs = this.#process.bootMs();
  }

  /** Must be called before the process resumes. */
  resumed(): void {
    if (!this.#process.isPaused) return;
    const isStall = this.#process.bootMs() - this.#pausedAtMs > this.#stallMs;
    if (isStall) this.#lastRoundBeforeStall = this.#lastRound;
  }

  /** The node, in the state `view`, would serve a read under its lease. */
  check({ currentTerm, confirmedRound }: RaftView): void {
    const { term, round } = this.#lastRoundBeforeStall;
    requireInvariant(
      currentTerm !== term || confirmedRound > round,
      "Fresh Reads",
      () =>
        `${this.#node} holds a lease from round ${confirmedRound} of term ${term}, but it ` +
        `stalled after round ${round}`,
    );
  }
}

/** The indexes of a read that a leader would serve under its lease now. */
export interface LeaseRead {
  readonly readIndex: LogIndex;
  readonly lastApplied: LogIndex;
}

/**
 * A lease read is served immediately from the current state. That state must include the read
 * index, which must be at least `highestSeenIndex`, the highest index that any client has seen (Diss. §6.4.1).
 */
export function checkLeaseRead(
  node: NodeId,
  { readIndex, lastApplied }: LeaseRead,
  highestSeenIndex: LogIndex,
): void {
  requireInvariant(
    readIndex <= lastApplied,
    "Fresh Reads",
    () => `${node} would serve a lease read at ${readIndex}, but has applied only ${lastApplied}`,
  );
  requireInvariant(
    readIndex >= highestSeenIndex,
    "Fresh Reads",
    () =>
      `${node} would serve a lease read at ${readIndex}, but clients have seen ${highestSeenIndex}`,
  );
}

/**
 * A lease is valid only while no other node can be elected, so a quorum must still refuse to vote
 * right now, whatever the leader's clock shows (Diss. §6.4.1). `configurations` are the committed
 * one and its successor. A new leader needs a quorum of each, so blocking either is enough.
 */
export function checkLeaseQuorum(
  node: NodeId,
  configurations: readonly Configuration[],
  withholdsVote: (id: NodeId) => boolean,
): void {
  requireInvariant(
    configurations.some((members) => hasQuorum(members, withholdsVote)),
    "Fresh Reads",
    () => `${node} would serve a lease read, but no quorum withholds its votes any more`,
  );
}
