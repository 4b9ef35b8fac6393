import type { EntryId, LogEntry, LogIndex, Term } from "@quorate/wire";
import { assert } from "./assert.ts";

/** Assumed size of an entry without its data. */
export const ENTRY_OVERHEAD_BYTES = 32;
/** What an entry's objects take in memory, beyond {@link entrySizeBytes}. */
export const ENTRY_OBJECT_BYTES = 256;

/** The size of an entry for flow control and batch limits: its data plus a fixed overhead. */
export function entrySizeBytes(entry: LogEntry): number {
  return entry.data.byteLength + ENTRY_OVERHEAD_BYTES;
}

/** A {@link LogOutline} as plain data. Later changes of the log do not affect it. */
export interface OutlineImage {
  /** The first entry of each term, oldest first. */
  readonly termStarts: readonly EntryId[];
  /** Running totals of the entries' sizes. Entry i has the size `totals[i + 1] - totals[i]`. */
  readonly totals: Float64Array;
  /** The no-op and configuration entries, which are few. */
  readonly nonCommands: readonly LogEntry[];
}

/**
 * Everything about a log except the data of its commands, in eight bytes per entry. That is all
 * that Raft's rules depend on. Indexes are contiguous, and terms never decrease.
 */
export class LogOutline {
  #lastCompacted: EntryId;
  #termStarts: EntryId[];
  /** Images share this array, so an element that is in use is never overwritten. */
  #totals: Float64Array;
  #count: number;
  #nonCommands: LogEntry[];

  /** The log starts after `beforeFirst`, the last compacted entry (index and term 0 if none). */
  constructor(beforeFirst: EntryId, image?: OutlineImage) {
    this.#lastCompacted = beforeFirst;
    this.#termStarts = [...(image?.termStarts ?? [])];
    this.#totals = image?.totals ?? new Float64Array(1);
    this.#count = this.#totals.length - 1;
    this.#nonCommands = [...(image?.nonCommands ?? [])];
  }

  /** The index and term of the last compacted entry. Both are 0 if nothing has been compacted. */
  get beforeFirst(): EntryId {
    return this.#lastCompacted;
  }

  get firstIndex(): LogIndex {
    return this.#lastCompacted.index + 1;
  }

  get lastIndex(): LogIndex {
    return this.#lastCompacted.index + this.#count;
  }

  get lastTerm(): Term {
    return this.#termStarts.at(-1)?.term ?? this.#lastCompacted.term;
  }

  /**
   * The term of the entry at `index`, which may be the last compacted entry. Null for any other
   * index outside the log.
   */
  termAt(index: LogIndex): Term | null {
    if (index === this.#lastCompacted.index) return this.#lastCompacted.term;
    if (index < this.firstIndex || index > this.lastIndex) return null;
    return this.#termStarts.findLast((start) => start.index <= index)?.term ?? null;
  }

  /** The {@link entrySizeBytes} of the entries from `fromIndex` to `toIndex`, which the log has. */
  bytesOf(fromIndex: LogIndex, toIndex: LogIndex): number {
    const before = this.#totals[fromIndex - this.firstIndex];
    const after = this.#totals[toIndex + 1 - this.firstIndex];
    assert(
      before !== undefined && after !== undefined && toIndex <= this.lastIndex,
      "a size of entries that are not in the log",
    );
    return after - before;
  }

  /**
   * The last index, at most `toIndex`, up to which the entries from `fromIndex` fit in `maxBytes`.
   * The first entry is included even if it is larger. Each entry counts `extraBytes` more.
   */
  lastIndexWithin(
    fromIndex: LogIndex,
    toIndex: LogIndex,
    maxBytes: number,
    extraBytes = 0,
  ): LogIndex {
    let low = fromIndex;
    let high = toIndex;
    while (low < high) {
      const middle = Math.ceil((low + high) / 2);
      const bytes = this.bytesOf(fromIndex, middle) + (middle + 1 - fromIndex) * extraBytes;
      if (bytes > maxBytes) high = middle - 1;
      else low = middle;
    }
    return low;
  }

  /** Adds one entry at the end. */
  append(entry: LogEntry): void {
    const { index, term } = entry;
    assert(index === this.lastIndex + 1, `entry ${index} after ${this.lastIndex}`);
    assert(term >= this.lastTerm, `term ${term} after term ${this.lastTerm}`);
    if (this.#count === 0 || term > this.lastTerm) this.#termStarts.push({ index, term });
    // Copy the data, which may be a view of a whole message.
    if (entry.kind !== "command") {
      this.#nonCommands.push({ ...entry, data: new Uint8Array(entry.data) });
    }
    if (this.#count + 1 === this.#totals.length) {
      const grown = new Float64Array(Math.ceil(1.5 * this.#totals.length) + 16);
      grown.set(this.#totals);
      this.#totals = grown;
    }
    this.#totals[this.#count + 1] = (this.#totals[this.#count] ?? 0) + entrySizeBytes(entry);
    this.#count += 1;
  }

  /** Drops the entries up to `index`, which a snapshot covers (Raft §7). */
  compactTo(index: LogIndex): void {
    const term = this.termAt(index);
    assert(term !== null, `compacting to ${index}, which is not in the log`);
    this.keepOnly({ index, term }, this.lastIndex);
  }

  /**
   * Keeps the entries after `beforeFirst`, up to `lastIndex`. If there are none, `beforeFirst` may
   * be any entry that a snapshot covers.
   */
  protected keepOnly(beforeFirst: EntryId, lastIndex: LogIndex): void {
    const firstIndex = beforeFirst.index + 1;
    const count = lastIndex - beforeFirst.index;
    const offset = firstIndex - this.firstIndex;
    const firstTerm = count === 0 ? null : this.termAt(firstIndex);
    const laterStarts = this.#termStarts.filter(
      ({ index }) => index > firstIndex && index <= lastIndex,
    );
    this.#termStarts =
      firstTerm === null ? [] : [{ index: firstIndex, term: firstTerm }, ...laterStarts];
    this.#totals =
      count === 0 ? new Float64Array(1) : this.#totals.slice(offset, offset + count + 1);
    this.#nonCommands = this.#nonCommands.filter(
      ({ index }) => index >= firstIndex && index <= lastIndex,
    );
    this.#count = count;
    this.#lastCompacted = beforeFirst;
  }

  /** The first index whose term is above `term`, or `lastIndex + 1` if there is none. */
  protected firstIndexWithTermAbove(term: Term): LogIndex {
    return this.#termStarts.find((start) => start.term > term)?.index ?? this.lastIndex + 1;
  }

  image(): OutlineImage {
    return {
      termStarts: [...this.#termStarts],
      totals: this.#totals.subarray(0, this.#count + 1),
      nonCommands: [...this.#nonCommands],
    };
  }
}
