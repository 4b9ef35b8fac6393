import type { LogEntry, LogIndex, NodeId, Term } from "@quorate/wire";
import { EMPTY_CHAIN } from "./chain-hash.ts";
import { requireInvariant } from "./invariant-violation.ts";

interface CommittedEntry {
  readonly entry: LogEntry;
  /** The hash of the log up to and including this entry. */
  readonly chainHash: number;
  /** The term of the leader that committed it. */
  readonly committedInTerm: Term;
  /** The state hash of the first node that applied it; null until then. */
  stateHash: string | null;
}

/**
 * Every entry that any node has ever committed. Checks Leader Completeness (Raft §5.4), State
 * Machine Safety (§5.4.3), that committed entries never change, and that equal entries produce
 * equal states. The ledger is kept outside the nodes, so it survives their crashes.
 */
export class CommittedLedger {
  /** The index after which the log begins: 0, unless the cluster was restored from a backup. */
  readonly startIndex: LogIndex;
  #startStateHash: string | null = null;
  readonly #entries: CommittedEntry[] = [];
  readonly #onCommitted: (entry: LogEntry) => void;

  /** `onCommitted` is called once for each entry, in order. */
  constructor(onCommitted: (entry: LogEntry) => void, startIndex: LogIndex = 0) {
    this.startIndex = startIndex;
    this.#onCommitted = onCommitted;
  }

  /** The highest index that any node has committed. */
  get lastIndex(): LogIndex {
    return this.startIndex + this.#entries.length;
  }

  /** Initializes this ledger with the entries of `source` up to `index`. */
  copyPrefixFrom(source: CommittedLedger, index: LogIndex): void {
    this.#startStateHash = source.#startStateHash;
    const shared = source.#entries.slice(0, index - this.startIndex);
    for (const committed of shared) this.#entries.push(committed);
  }

  /** Hash of the committed log up to `index`, or null if the log is shorter. */
  chainHashAt(index: LogIndex): number | null {
    return index === this.startIndex ? EMPTY_CHAIN : (this.#at(index)?.chainHash ?? null);
  }

  entryAt(index: LogIndex): LogEntry | null {
    return this.#at(index)?.entry ?? null;
  }

  /** `node` commits `entry` in `term`. Returns whether it is the first node to do so. */
  recordCommit(node: NodeId, term: Term, entry: LogEntry, chainHash: number): boolean {
    const recorded = this.#at(entry.index);
    requireInvariant(
      recorded === undefined || recorded.chainHash === chainHash,
      "Committed Immutable",
      () =>
        `${node} committed entry ${entry.index} of term ${entry.term}, but the log up to there ` +
        "differs from the one committed earlier, whose entry has term " +
        `${recorded?.entry.term ?? 0}`,
    );
    if (recorded !== undefined) return false;
    requireInvariant(
      entry.index === this.lastIndex + 1,
      "Committed Immutable",
      () => `${node} committed entry ${entry.index} before the entries that precede it`,
    );
    this.#entries.push({ entry, chainHash, committedInTerm: term, stateHash: null });
    this.#onCommitted(entry);
    return true;
  }

  /**
   * Checks that `node`, which has won the election of `term`, has everything committed in earlier
   * terms. `chainHashAt` returns the hash of its log up to an index. If the votes for `node`
   * arrived late, leaders of later terms may already have committed more entries. `node` need not
   * have those entries, and can never overwrite them.
   */
  leaderElected(node: NodeId, term: Term, chainHashAt: (index: LogIndex) => number | null): void {
    const lastRequired = this.#entries.findLast(({ committedInTerm }) => committedInTerm < term);
    if (lastRequired === undefined) return;
    requireInvariant(
      chainHashAt(lastRequired.entry.index) === lastRequired.chainHash,
      "Leader Completeness",
      () =>
        `${node} leads in term ${term} without the log up to entry ${lastRequired.entry.index}, which ` +
        `was committed in term ${lastRequired.committedInTerm}`,
    );
  }

  /** `node` has applied `entry`. `stateHash` is the hash of its state afterwards. */
  entryApplied(node: NodeId, entry: LogEntry, stateHash: string): void {
    const recorded = this.#at(entry.index);
    requireInvariant(
      recorded !== undefined && isSameEntry(recorded.entry, entry),
      "State Machine Safety",
      () => `${node} applied an entry at ${entry.index} that is not the committed one`,
    );
    recorded.stateHash ??= stateHash;
    requireInvariant(
      recorded.stateHash === stateHash,
      "Determinism",
      () =>
        `the state of ${node} after entry ${entry.index} differs from that of the first node to ` +
        "apply it",
    );
  }

  /**
   * `node` has restored a snapshot. Its state must equal that of applying the log up to `index`.
   */
  snapshotRestored(node: NodeId, index: LogIndex, stateHash: string): void {
    const isStart = index === this.startIndex;
    if (isStart) this.#startStateHash ??= stateHash;
    requireInvariant(
      stateHash === (isStart ? this.#startStateHash : this.#at(index)?.stateHash),
      "Snapshot Equals Replay",
      () => `the snapshot at ${index} gave ${node} a different state than replaying the log`,
    );
  }

  #at(index: LogIndex): CommittedEntry | undefined {
    return this.#entries[index - this.startIndex - 1];
  }
}

function isSameEntry(left: LogEntry, right: LogEntry): boolean {
  return (
    left.term === right.term &&
    left.kind === right.kind &&
    left.data.length === right.data.length &&
    left.data.every((byte, offset) => byte === right.data[offset])
  );
}
