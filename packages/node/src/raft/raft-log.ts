import type { EntryId, LogEntry, LogIndex, Term, TermRun } from "@quorate/wire";
import { assert } from "./assert.ts";
import { ENTRY_OBJECT_BYTES, LogOutline, type OutlineImage } from "./log-outline.ts";

/** A full tail shrinks to this fraction of its limit, so that it need not shrink at every step. */
const SHRUNK_TAIL_FRACTION = 7 / 8;

/** Whether a log that ends at `end` is at least as up to date as one that ends at `other` (§5.4.1). */
export function isAsUpToDate(end: EntryId, other: EntryId): boolean {
  return end.term === other.term ? end.index >= other.index : end.term > other.term;
}

/**
 * The part of the log that has not been compacted (Raft §5.3). Only its newest entries, the tail,
 * are in memory. Of the older ones it has the outline, and their data is on disk.
 */
export class RaftLog extends LogOutline {
  #tail: LogEntry[] = [];

  /** `entries` are the end of the log that `outline` describes, or else the whole log. */
  constructor(beforeFirst: EntryId, entries: readonly LogEntry[], outline?: OutlineImage) {
    super(beforeFirst, outline);
    if (outline === undefined) this.replaceFrom(entries);
    else this.#tail = [...entries];
    assert((entries[0]?.index ?? this.tailIndex) === this.tailIndex, "the tail is misplaced");
  }

  /** The index of the first entry in memory, or `lastIndex + 1` if there is none. */
  get tailIndex(): LogIndex {
    return this.lastIndex + 1 - this.#tail.length;
  }

  /** Null outside the tail. */
  entryAt(index: LogIndex): LogEntry | null {
    return index < this.tailIndex ? null : (this.#tail[index - this.tailIndex] ?? null);
  }

  override append(entry: LogEntry): void {
    super.append(entry);
    this.#tail.push(entry);
  }

  /** Removes the entries at and after `entries[0].index`, and then appends `entries`. */
  replaceFrom(entries: readonly LogEntry[]): void {
    const first = entries[0];
    if (first === undefined) return;
    assert(
      first.index >= this.firstIndex && first.index <= this.lastIndex + 1,
      `entry ${first.index} outside ${this.firstIndex}..${this.lastIndex + 1}`,
    );
    if (first.index <= this.lastIndex) this.keepOnly(this.beforeFirst, first.index - 1);
    for (const entry of entries) this.append(entry);
  }

  /**
   * Drops all entries. The log then starts after `beforeFirst`, which a snapshot covers (Raft §7).
   */
  resetAfter(beforeFirst: EntryId): void {
    this.keepOnly(beforeFirst, beforeFirst.index);
  }

  protected override keepOnly(beforeFirst: EntryId, lastIndex: LogIndex): void {
    super.keepOnly(beforeFirst, lastIndex);
    this.#tail = this.#tail.filter(({ index }) => index > beforeFirst.index && index <= lastIndex);
  }

  /**
   * Evicts the oldest entries from memory, if those up to `toIndex` take more than `maxBytes` there.
   * The entry at `toIndex` always stays.
   */
  limitTail(toIndex: LogIndex, maxBytes: number): void {
    const { tailIndex } = this;
    if (toIndex <= tailIndex) return;
    const bytes = this.bytesOf(tailIndex, toIndex) + (toIndex + 1 - tailIndex) * ENTRY_OBJECT_BYTES;
    if (bytes <= maxBytes) return;
    const excessBytes = bytes - SHRUNK_TAIL_FRACTION * maxBytes;
    this.evictBefore(
      this.lastIndexWithin(tailIndex, toIndex - 1, excessBytes, ENTRY_OBJECT_BYTES) + 1,
    );
  }

  evictBefore(index: LogIndex): void {
    this.#tail.splice(0, index - this.tailIndex);
  }

  /** Entries of the tail from `fromIndex` to `toIndex`, both included. */
  range(fromIndex: LogIndex, toIndex: LogIndex): LogEntry[] {
    const { tailIndex } = this;
    assert(fromIndex >= tailIndex, `entry ${fromIndex} is not in memory`);
    return this.#tail.slice(fromIndex - tailIndex, toIndex + 1 - tailIndex);
  }

  /**
   * The total size of the entries after `index`, up to and including `toIndex`. Returns 0 if either
   * index is not in the log.
   */
  bytesAfter(index: LogIndex, toIndex: LogIndex): number {
    const isInLog =
      Math.min(index, toIndex) >= this.firstIndex && Math.max(index, toIndex) <= this.lastIndex;
    return isInLog ? this.bytesOf(index + 1, toIndex) : 0;
  }

  /** Like {@link range}, limited to `maxBytes`. The first entry is included even if it is larger. */
  rangeUpToBytes(fromIndex: LogIndex, toIndex: LogIndex, maxBytes: number): LogEntry[] {
    return this.range(
      fromIndex,
      Math.min(toIndex, this.lastIndexWithin(fromIndex, toIndex, maxBytes)),
    );
  }

  /**
   * The index up to which the log may be compacted after a snapshot at `snapshotIndex`. The last
   * entries that the snapshot covers stay in the log: at most `maxEntries` of them, totalling at
   * most `maxBytes`.
   */
  compactableUpTo(snapshotIndex: LogIndex, maxEntries: number, maxBytes: number): LogIndex {
    const minCompactIndex = Math.max(snapshotIndex - maxEntries, this.beforeFirst.index);
    let compactIndex = snapshotIndex;
    for (let bytes = 0; compactIndex > minCompactIndex; compactIndex -= 1) {
      bytes += this.bytesOf(compactIndex, compactIndex);
      if (bytes > maxBytes) break;
    }
    return compactIndex;
  }

  /**
   * Whether another log, which ends at `otherLastEntry`, is at least as up to date as this one
   * (Raft §5.4.1).
   */
  isOtherUpToDate(otherLastEntry: EntryId): boolean {
    return isAsUpToDate(otherLastEntry, { index: this.lastIndex, term: this.lastTerm });
  }

  /** The first index in the log whose entry has the same term as the entry at `index`. */
  firstIndexOfTermAt(index: LogIndex): LogIndex {
    const term = this.termAt(index);
    assert(term !== null, `no entry at ${index}`);
    return this.firstIndexWithTermAbove(term - 1);
  }

  /** The index of the last entry with this term, or null if the log has none. */
  lastIndexOfTerm(term: Term): LogIndex | null {
    const index = this.firstIndexWithTermAbove(term) - 1;
    return this.termAt(index) === term ? index : null;
  }

  /** The terms of the newest `maxEntries` entries, run-length encoded, oldest first. */
  termRuns(maxEntries: number): TermRun[] {
    const runs: { term: Term; count: number }[] = [];
    const fromIndex = Math.max(this.firstIndex, this.lastIndex - maxEntries + 1);
    for (let index = this.lastIndex; index >= fromIndex;) {
      const start = Math.max(fromIndex, this.firstIndexOfTermAt(index));
      runs.push({ term: this.termAt(index) ?? 0, count: index - start + 1 });
      index = start - 1;
    }
    return runs.reverse();
  }
}
