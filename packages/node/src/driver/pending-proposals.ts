import type { EntryId, LogIndex, NodeId, Term } from "@quorate/wire";
import { SequenceMap } from "@quorate/wire";
import type { ProposalOutcome } from "./driver-outcomes.ts";

type OutcomeCallback<Result> = (outcome: ProposalOutcome<Result>) => void;

interface PendingProposal<Result> {
  readonly term: Term;
  readonly done: OutcomeCallback<Result>;
  /**
   * Null while this node is the leader in `term`; afterwards the tick at which the wait times out.
   */
  deadlineTick: number | null;
}

/**
 * The proposals that are in the log and await their outcome, by index.
 * The entry that is eventually applied at a proposal's index decides the outcome. If it has the
 * proposal's term, it is that proposal. Otherwise the proposal can never be committed (State
 * Machine Safety, Raft §5.4.3). If this node loses leadership first, it waits a limited time, and
 * then reports `unknown`.
 */
export class PendingProposals<Result> {
  /**
   * The number of proposals that ended as `notApplied` or `unknown`, excluding those ended by
   * {@link stop}.
   */
  failedCount = 0;
  readonly #byIndex = new SequenceMap<PendingProposal<Result>>();
  readonly #timeoutTicks: number;
  /**
   * The term of the most recently added proposal, as long as this node is still the leader in that
   * term. Otherwise null. Proposals of this term have no deadline.
   */
  #leaderTerm: Term | null = null;
  #earliestDeadlineTick = Number.POSITIVE_INFINITY;

  /** After leadership is lost, proposals wait at most `timeoutTicks` for their outcome. */
  constructor(timeoutTicks: number) {
    this.#timeoutTicks = timeoutTicks;
  }

  get size(): number {
    return this.#byIndex.size;
  }

  /** Tracks a proposal that was appended at `index`. `done` is called once, later, with the outcome. */
  add(index: LogIndex, term: Term, nowTick: number, done: OutcomeCallback<Result>): void {
    this.noteLeadership(term, nowTick);
    const displaced = this.#byIndex.get(index);
    this.#byIndex.set(index, { term, done, deadlineTick: null });
    this.#leaderTerm = term;
    // A proposal from an earlier term may still be waiting at this index. Its entry was truncated
    // from this log, but another server may still hold it and commit it, so its outcome is unknown.
    this.#fail(displaced, "unknown", null);
  }

  /**
   * Starts the timeout of the pending proposals if this node no longer leads in the term in which
   * they were proposed. `leaderTerm` is the term in which this node now leads, or null if it is not
   * the leader.
   */
  noteLeadership(leaderTerm: Term | null, nowTick: number): void {
    if (this.#leaderTerm === null || this.#leaderTerm === leaderTerm) return;
    this.#leaderTerm = null;
    const deadlineTick = nowTick + this.#timeoutTicks;
    for (const pending of this.#byIndex.values()) pending.deadlineTick ??= deadlineTick;
    this.#earliestDeadlineTick = Math.min(this.#earliestDeadlineTick, deadlineTick);
  }

  /** The command at `entry` was applied. Resolves the proposal at its index, if there is one. */
  onEntryApplied(entry: EntryId, result: Result, leaderId: NodeId | null): void {
    const pending = this.#take(entry.index);
    if (pending === undefined) return;
    if (pending.term === entry.term) {
      pending.done({ kind: "applied", index: entry.index, term: entry.term, result });
    } else {
      this.#fail(pending, "notApplied", leaderId);
    }
  }

  /**
   * Fails the proposal at `index`, if there is one. A no-op or a configuration was committed at
   * that index, so the proposed command can never be committed.
   */
  onNonCommandCommitted(index: LogIndex, leaderId: NodeId | null): void {
    this.#fail(this.#take(index), "notApplied", leaderId);
  }

  /**
   * An entry of `term` was applied. Terms never decrease along a log, so no waiting proposal of an
   * earlier term can be committed after it, even if the log never grows to that proposal's index.
   */
  onTermCommitted(term: Term, leaderId: NodeId | null): void {
    const dropped = this.#byIndex.entries().filter(([, pending]) => pending.term < term);
    for (const [index] of dropped) this.#byIndex.delete(index);
    for (const [, pending] of dropped) this.#fail(pending, "notApplied", leaderId);
  }

  /**
   * A snapshot replaced the log up to `index`, so the outcome of proposals in that range is
   * unknown.
   */
  onSnapshotInstalled(index: LogIndex, leaderId: NodeId | null): void {
    const superseded = this.#byIndex.entries().filter(([proposalIndex]) => proposalIndex <= index);
    for (const [proposalIndex] of superseded) this.#byIndex.delete(proposalIndex);
    for (const [, pending] of superseded) this.#fail(pending, "unknown", leaderId);
  }

  /** Resolves the proposals that have timed out as `unknown`. */
  expire(nowTick: number, leaderId: NodeId | null): void {
    if (nowTick < this.#earliestDeadlineTick) return;
    this.#earliestDeadlineTick = Number.POSITIVE_INFINITY;
    const expired: PendingProposal<Result>[] = [];
    for (const [index, pending] of this.#byIndex.entries()) {
      if (pending.deadlineTick === null) continue;
      if (pending.deadlineTick <= nowTick) {
        this.#byIndex.delete(index);
        expired.push(pending);
      } else {
        this.#earliestDeadlineTick = Math.min(this.#earliestDeadlineTick, pending.deadlineTick);
      }
    }
    for (const pending of expired) this.#fail(pending, "unknown", leaderId);
  }

  /**
   * Resolves all proposals as `unknown`: this node is stopping, but others may still commit them.
   */
  stop(leaderId: NodeId | null): void {
    const proposals = this.#byIndex.values();
    this.#byIndex.clear();
    for (const { done } of proposals) done({ kind: "unknown", code: "stopping", leaderId });
  }

  #fail(
    pending: PendingProposal<Result> | undefined,
    kind: "unknown" | "notApplied",
    leaderId: NodeId | null,
  ): void {
    if (pending === undefined) return;
    this.failedCount += 1;
    if (kind === "unknown") pending.done({ kind, code: "leadershipLost", leaderId });
    else pending.done({ kind, code: "proposalDropped", leaderId });
  }

  #take(index: LogIndex): PendingProposal<Result> | undefined {
    const pending = this.#byIndex.get(index);
    if (pending !== undefined) this.#byIndex.delete(index);
    return pending;
  }
}
