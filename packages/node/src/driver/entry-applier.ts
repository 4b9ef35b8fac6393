import type { LogEntry, LogIndex, NodeId } from "@quorate/wire";
import type { StateMachine } from "../ports/state-machine.ts";
import { WORK_BUDGET_PER_TURN } from "../ports/work.ts";
import { assert } from "../raft/index.ts";
import type { DriverObserver } from "./driver-outcomes.ts";
import type { PendingProposals } from "./pending-proposals.ts";
import type { PendingReads } from "./pending-reads.ts";

export interface EntryApplierOptions<Result> {
  readonly stateMachine: StateMachine<Result>;
  readonly observer: DriverObserver<Result>;
  /** Commands that are waiting to be applied. */
  readonly proposals: PendingProposals<Result>;
  /** Membership changes that are waiting to be committed. */
  readonly memberChanges: PendingProposals<null>;
  readonly reads: PendingReads;
  /** Called after each entry. */
  readonly onApplied: (entry: LogEntry) => void;
}

const NO_ENTRIES: readonly LogEntry[] = [];

/**
 * Applies committed entries to the state machine, and resolves the requests that wait for them.
 * Even a small entry can be expensive, so each turn (event loop iteration) has a work budget. When
 * that is spent, the applier stops, and keeps the remaining entries as its backlog.
 */
export class EntryApplier<Result> {
  /** While true, committed entries are added to the backlog without being applied. */
  isPaused = false;
  readonly #options: EntryApplierOptions<Result>;
  #lastApplied: LogIndex;
  #backlog = NO_ENTRIES;
  /**
   * True while a snapshot is being installed. The state machine may be half loaded, so all reads
   * must wait, even those whose read index has been applied.
   */
  #isInstallingSnapshot = false;

  /** @param lastApplied the index that the state machine has reached, or is about to be restored to. */
  constructor(options: EntryApplierOptions<Result>, lastApplied: LogIndex) {
    this.#options = options;
    this.#lastApplied = lastApplied;
  }

  /** Highest index that the state machine has applied. */
  get lastApplied(): LogIndex {
    return this.#lastApplied;
  }

  /** Whether entries wait for the next call of {@link applyBatch}. */
  get hasBacklog(): boolean {
    return this.#backlog.length > 0;
  }

  get canApplyBacklog(): boolean {
    return this.hasBacklog && !this.isPaused;
  }

  /** Applies the backlog and then `committed`, until the work budget is spent. */
  applyBatch(committed: readonly LogEntry[], leaderId: NodeId | null): void {
    const { stateMachine, observer } = this.#options;
    const entries = this.hasBacklog ? this.#backlog.concat(committed) : committed;
    const workLimit = (stateMachine.work ?? 0) + WORK_BUDGET_PER_TURN;
    let appliedCount = 0;
    for (let entry = entries[0]; entry !== undefined; entry = entries[appliedCount]) {
      if ((stateMachine.work ?? 0) >= workLimit) break;
      if (this.isPaused) break;
      if (entry.kind === "command" && stateMachine.prepare?.(entry) === true) continue;
      this.#apply(entry, leaderId);
      appliedCount += 1;
    }
    this.#backlog = appliedCount === entries.length ? NO_ENTRIES : entries.slice(appliedCount);
    if (stateMachine.isMidEntry === true) observer.onAppliedPart?.();
  }

  /** A snapshot up to `index` will replace the state and the entries that were not applied yet. */
  onSnapshotInstallStarted(index: LogIndex, leaderId: NodeId | null): void {
    this.#backlog = NO_ENTRIES;
    this.#isInstallingSnapshot = true;
    this.#options.proposals.onSnapshotInstalled(index, leaderId);
    this.#options.memberChanges.onSnapshotInstalled(index, leaderId);
  }

  /** The state machine has been restored to `index`. */
  onRestored(index: LogIndex): void {
    this.#lastApplied = index;
    this.#isInstallingSnapshot = false;
    this.answerReads();
  }

  /** Resolves the reads whose read index has been applied. */
  answerReads(): void {
    if (!this.#isInstallingSnapshot) this.#options.reads.resolveUpTo(this.#lastApplied);
  }

  #apply(entry: LogEntry, leaderId: NodeId | null): void {
    assert(entry.index === this.#lastApplied + 1, `applying ${entry.index} out of order`);
    this.#lastApplied = entry.index;
    if (entry.kind === "command") this.#applyCommand(entry, leaderId);
    else this.#applyNonCommand(entry, leaderId);
    this.#options.onApplied(entry);
  }

  #applyCommand(entry: LogEntry, leaderId: NodeId | null): void {
    const { stateMachine, observer, proposals, memberChanges } = this.#options;
    const result = stateMachine.apply(entry);
    observer.onApplied?.(entry, result);
    proposals.onEntryApplied(entry, result, leaderId);
    memberChanges.onNonCommandCommitted(entry.index, leaderId);
  }

  /**
   * Applies a no-op or configuration entry. Neither goes to the state machine. A configuration is
   * already in effect, because the Raft core adopted it when the entry was appended.
   */
  #applyNonCommand(entry: LogEntry, leaderId: NodeId | null): void {
    const { observer, proposals, memberChanges } = this.#options;
    observer.onApplied?.(entry, null);
    proposals.onNonCommandCommitted(entry.index, leaderId);
    if (entry.kind === "configuration") memberChanges.onEntryApplied(entry, null, leaderId);
    else memberChanges.onNonCommandCommitted(entry.index, leaderId);
    // Every term begins with a no-op, so commands need not check for a new term.
    proposals.onTermCommitted(entry.term, leaderId);
    memberChanges.onTermCommitted(entry.term, leaderId);
  }
}
