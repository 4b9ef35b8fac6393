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
 * Checks the leader leases of one process (Diss. §6.4.1). A lease starts with a round of
 * heartbeats. A process that was stalled cannot be sure how much time has passed. So, whatever its
 * clock shows, it must not use a lease again until a round sent after the stall is confirmed.
 */
export class LeaseMonitor {
  readonly #node: NodeId;
  readonly #stallThresholdMs: number;
  readonly #process: MonitoredProcess;
  #pausedAtMs = 0;
  #lastRound: Round = { term: 0, round: 0 };
  #lastRoundBeforeStall: Round = { term: 0, round: 0 };

  /**
   * @param stallThresholdMs A longer pause counts as a stall, and the process is expected to notice
   * it.
   */
  constructor(node: NodeId, stallThresholdMs: number, process: MonitoredProcess) {
    this.#node = node;
    this.#stallThresholdMs = stallThresholdMs;
    this.#process = process;
  }

  messageSent(message: RaftMessage): void {
    if (message.type !== "AppendEntries") return;
    const { term, round } = message;
    const { term: lastTerm, round: lastRound } = this.#lastRound;
    if (term > lastTerm || (term === lastTerm && round > lastRound)) {
      this.#lastRound = { term, round };
    }
  }

  /** Must be called before the process is paused. */
  beforePause(): void {
    if (!this.#process.isPaused) this.#pausedAtMs = this.#process.bootMs();
  }

  /** Must be called before the process resumes. */
  beforeResume(): void {
    if (!this.#process.isPaused) return;
    const isStall = this.#process.bootMs() - this.#pausedAtMs > this.#stallThresholdMs;
    if (isStall) this.#lastRoundBeforeStall = this.#lastRound;
  }

  /**
   * Call when the node would serve a read under its lease. Checks that the lease comes from a round
   * sent after the last stall.
   */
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

/** The state of a leader that would now serve a read under its lease. */
export interface LeaseRead {
  readonly readIndex: LogIndex;
  readonly lastApplied: LogIndex;
}

/**
 * Checks that a lease read would not be stale (Diss. §6.4.1). Such a read is served at once, so its
 * read index must already be applied. The read index must also be at least `highestSeenIndex`, the
 * highest index that any client has seen.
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
 * Checks that no other node could be elected while `node` uses its lease (Diss. §6.4.1). A quorum
 * must still be refusing to vote right now, whatever the leader's clock shows. `configurations`
 * holds the committed configuration and the latest one. A candidate needs a quorum in both, so it
 * is blocked if a quorum in either configuration refuses to vote.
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
