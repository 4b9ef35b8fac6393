import type { LogEntry, LogIndex } from "@quorate/wire";
import type { HashAt } from "./chain-hash.ts";
import { chainHash, EMPTY_CHAIN, UNKNOWN_CHAIN } from "./chain-hash.ts";
import { requireInvariant } from "./invariant-violation.ts";

/** How a log has changed since it was last observed. */
export interface LogChange {
  /** The first index whose entry was deleted or replaced by one of another term, or null. */
  readonly truncatedFrom: LogIndex | null;
  /** The index of the first entry that this update copied from the node's log. */
  readonly firstNewIndex: LogIndex;
}

/**
 * A copy of one node's in-memory log, used to check Raft's invariants. For each entry it keeps a
 * chain hash: a hash of the whole log up to that entry. Entries are immutable, so `update` finds
 * changes by comparing references. It looks for the last entry object that the copy and the node's
 * log share, and hashes only the entries after it.
 */
export class LogMirror {
  /**
   * Returns the hash of the cluster's committed log up to an index, or null if that hash is
   * unknown.
   */
  committedHashAt: HashAt;
  /** The index just before the first mirrored entry. */
  #baseIndex: LogIndex = 0;
  readonly #entries: LogEntry[] = [];
  /** Element i is the hash of the log up to index `#baseIndex + i`. */
  readonly #chainHashes: number[] = [EMPTY_CHAIN];

  /** `committedHashAt` supplies the hashes of the entries that snapshots have replaced. */
  constructor(committedHashAt: HashAt = () => null) {
    this.committedHashAt = committedHashAt;
  }

  get lastIndex(): LogIndex {
    return this.#baseIndex + this.#entries.length;
  }

  /** Hash of the log up to `index`, or null if the log is shorter. */
  chainHashAt(index: LogIndex): number | null {
    const offset = index - this.#baseIndex;
    return offset < 0 ? this.committedHashAt(index) : (this.#chainHashes[offset] ?? null);
  }

  entryAt(index: LogIndex): LogEntry | null {
    return this.#entries[index - 1 - this.#baseIndex] ?? null;
  }

  /**
   * Updates the mirror to match the node's log, which spans `firstIndex` to `lastIndex` and is read
   * through `entryAt`.
   */
  update(
    lastIndex: LogIndex,
    entryAt: (index: LogIndex) => LogEntry | null,
    firstIndex: LogIndex = 1,
  ): LogChange {
    this.#dropEntriesUpTo(firstIndex - 1);
    const previousLastIndex = this.lastIndex;
    let lastUnchangedIndex = Math.min(previousLastIndex, lastIndex);
    while (
      lastUnchangedIndex >= firstIndex &&
      entryAt(lastUnchangedIndex) !== this.entryAt(lastUnchangedIndex)
    ) {
      lastUnchangedIndex--;
    }
    const dropped = this.#entries.splice(lastUnchangedIndex - this.#baseIndex);
    this.#chainHashes.length = lastUnchangedIndex - this.#baseIndex + 1;
    let truncatedFrom = lastIndex < previousLastIndex ? lastIndex + 1 : null;
    for (let index = lastUnchangedIndex + 1; index <= lastIndex; index++) {
      const entry = entryAt(index);
      requireInvariant(
        entry !== null && entry.index === index,
        "Log Matching",
        () => `entry ${index} of a log of ${lastIndex} is missing or misplaced`,
      );
      const replaced = dropped[index - 1 - lastUnchangedIndex];
      if (replaced !== undefined && replaced.term !== entry.term) {
        truncatedFrom = Math.min(truncatedFrom ?? index, index);
      }
      this.#chainHashes.push(chainHash(this.#chainHashes.at(-1) ?? UNKNOWN_CHAIN, entry));
      this.#entries.push(entry);
    }
    return { truncatedFrom, firstNewIndex: lastUnchangedIndex + 1 };
  }

  /** Drops the entries up to `index`, because a snapshot has replaced them. */
  #dropEntriesUpTo(index: LogIndex): void {
    if (index === this.#baseIndex) return;
    const hash = this.committedHashAt(index) ?? this.chainHashAt(index) ?? UNKNOWN_CHAIN;
    const count = index - this.#baseIndex;
    this.#entries.splice(0, count);
    this.#chainHashes.splice(0, count + 1, hash);
    this.#chainHashes.length = this.#entries.length + 1;
    this.#baseIndex = index;
  }
}
