import type { EntryId, LogEntry, LogIndex, Term, TermRun } from "@quorate/wire";
import { assert } from "./assert.ts";

/** Assumed size of an entry without its data. */
const ENTRY_OVERHEAD_BYTES = 32;

/** The size of an entry for flow control and batch limits: its data plus a fixed overhead. */
export function entrySizeBytes(entry: LogEntry): number {
  return entry.data.byteLength + ENTRY_OVERHEAD_BYTES;
}

/** Whether a log that ends at `end` is at least as up to date as one that ends at `other` (§5.4.1). */
export function isAsUpToDate(end: EntryId, other: EntryId): boolean {
  return end.term === other.term ? end.index >= other.index : end.term > other.term;
}

/**
 * The part of the log that has not been compacted, in memory (Raft §5.3). Indexes are contiguous,
 * and terms never decrease.
 */
export class RaftLog {
  #entries: LogEntry[] = [];
  /**
   * Running totals: element i is the size of all entries appended up to and including
   * `#entries[i]`.
   */
  #cumulativeBytes: number[] = [];
  #lastCompacted: EntryId;

  /** `entries` follow `beforeFirst`, the last compacted entry (index and term 0 if there is none). */
  constructor(beforeFirst: EntryId, entries: readonly LogEntry[]) {
    this.#lastCompacted = beforeFirst;
    this.replaceFrom(entries);
  }

  /** The index and term of the last compacted entry. Both are 0 if nothing has been compacted. */
  get beforeFirst(): EntryId {
    return this.#lastCompacted;
  }

  get firstIndex(): LogIndex {
    return this.#lastCompacted.index + 1;
  }

  get lastIndex(): LogIndex {
    return this.#lastCompacted.index + this.#entries.length;
  }

  get lastTerm(): Term {
    return this.#entries.at(-1)?.term ?? this.#lastCompacted.term;
  }

  entryAt(index: LogIndex): LogEntry | null {
    return this.#entries[index - this.firstIndex] ?? null;
  }

  /**
   * The term of the entry at `index`, which may be the last compacted entry. Null for any other
   * index outside the log.
   */
  termAt(index: LogIndex): Term | null {
    if (index === this.#lastCompacted.index) return this.#lastCompacted.term;
    return this.entryAt(index)?.term ?? null;
  }

  /** Adds one entry at the end. */
  append(entry: LogEntry): void {
    assert(entry.index === this.lastIndex + 1, `entry ${entry.index} after ${this.lastIndex}`);
    assert(entry.term >= this.lastTerm, `term ${entry.term} after term ${this.lastTerm}`);
    this.#entries.push(entry);
    this.#cumulativeBytes.push((this.#cumulativeBytes.at(-1) ?? 0) + entrySizeBytes(entry));
  }

  /** Removes the entries at and after `entries[0].index`, and then appends `entries`. */
  replaceFrom(entries: readonly LogEntry[]): void {
    const first = entries[0];
    if (first === undefined) return;
    assert(
      first.index >= this.firstIndex && first.index <= this.lastIndex + 1,
      `entry ${first.index} outside ${this.firstIndex}..${this.lastIndex + 1}`,
    );
    this.#entries.length = first.index - this.firstIndex;
    this.#cumulativeBytes.length = this.#entries.length;
    for (const entry of entries) this.append(entry);
  }

  /** Drops the entries up to `index`, which a snapshot covers (Raft §7). */
  compactTo(index: LogIndex): void {
    const term = this.termAt(index);
    assert(term !== null, `compacting to ${index}, which is not in the log`);
    this.#entries = this.#entries.slice(index - this.#lastCompacted.index);
    this.#cumulativeBytes = this.#cumulativeBytes.slice(index - this.#lastCompacted.index);
    this.#lastCompacted = { index, term };
  }

  /**
   * Drops all entries. The log then starts after `beforeFirst`, which a snapshot covers (Raft §7).
   */
  resetAfter(beforeFirst: EntryId): void {
    this.#entries = [];
    this.#cumulativeBytes = [];
    this.#lastCompacted = beforeFirst;
  }

  /** Entries from `fromIndex` to `toIndex`, both included. */
  range(fromIndex: LogIndex, toIndex: LogIndex): LogEntry[] {
    return this.#entries.slice(fromIndex - this.firstIndex, toIndex + 1 - this.firstIndex);
  }

  /**
   * The total size of the entries after `index`, up to and including `toIndex`. Returns 0 if either
   * index is not in the log.
   */
  bytesAfter(index: LogIndex, toIndex: LogIndex): number {
    const [from, to] = [
      this.#cumulativeBytes[index - this.firstIndex],
      this.#cumulativeBytes[toIndex - this.firstIndex],
    ];
    return from === undefined || to === undefined ? 0 : to - from;
  }

  /**
   * Entries from `fromIndex` to `toIndex`, limited to `maxBytes`. The first entry is included even
   * if it is larger.
   */
  rangeUpToBytes(fromIndex: LogIndex, toIndex: LogIndex, maxBytes: number): LogEntry[] {
    let bytes = 0;
    let endIndex = fromIndex;
    for (; endIndex <= toIndex; endIndex += 1) {
      const entry = this.entryAt(endIndex);
      assert(entry !== null, `entry ${endIndex} is missing`);
      bytes += entrySizeBytes(entry);
      if (bytes > maxBytes && endIndex > fromIndex) break;
    }
    return this.range(fromIndex, endIndex - 1);
  }

  /**
   * The index up to which the log may be compacted after a snapshot at `snapshotIndex`. The last
   * entries that the snapshot covers stay in the log: at most `maxEntries` of them, totalling at
   * most `maxBytes`.
   */
  compactableUpTo(snapshotIndex: LogIndex, maxEntries: number, maxBytes: number): LogIndex {
    const minCompactIndex = Math.max(snapshotIndex - maxEntries, this.#lastCompacted.index);
    let compactIndex = snapshotIndex;
    for (let bytes = 0; compactIndex > minCompactIndex; compactIndex -= 1) {
      const entry = this.entryAt(compactIndex);
      assert(entry !== null, `entry ${compactIndex} is missing`);
      bytes += entrySizeBytes(entry);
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
    return this.#firstIndexWithTermAbove(term - 1);
  }

  /** The index of the last entry with this term, or null if the log has none. */
  lastIndexOfTerm(term: Term): LogIndex | null {
    const index = this.#firstIndexWithTermAbove(term) - 1;
    return this.termAt(index) === term ? index : null;
  }

  /** The terms of the newest `maxEntries` entries, run-length encoded, oldest first. */
  termRuns(maxEntries: number): TermRun[] {
    const runs: { term: Term; count: number }[] = [];
    const fromIndex = Math.max(this.firstIndex, this.lastIndex - maxEntries + 1);
    for (let index = this.lastIndex; index >= fromIndex;) {
      const start = Math.max(fromIndex, this.firstIndexOfTermAt(index));
      runs.push({ term: this.entryAt(index)?.term ?? 0, count: index - start + 1 });
      index = start - 1;
    }
    return runs.reverse();
  }

  /**
   * The first index whose term is above `term`, or `lastIndex + 1` if there is none. Binary search
   * works because terms never decrease.
   */
  #firstIndexWithTermAbove(term: Term): LogIndex {
    let low = 0;
    let high = this.#entries.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#entries[middle]?.term ?? 0) > term) high = middle;
      else low = middle + 1;
    }
    return this.firstIndex + low;
  }
}
