import type { RangeReply } from "../../protocol/client-messages.ts";
import type { KeyRecord, RangeSelection, SortTarget } from "../../protocol/store.ts";
import type { ClientCalls } from "../client-calls.ts";
import { limitsLeft } from "../limits-left.ts";
import type { RequestLimits } from "../options-argument.ts";
import { readPart } from "./range-part.ts";
import type { Reading } from "./range-options.ts";
import { type StoredRecord, storedRecord } from "./stored-record.ts";

/** Some records, all as they were at one revision. */
export interface ListResult {
  /** The store's revision when they were read. A watch from the next one on misses nothing. */
  readonly revision: number;
  readonly kvs: readonly StoredRecord[];
  /** How many keys there are, whatever the limit and the filters leave of them. */
  readonly count: number;
  /** Whether the limit left out records. */
  readonly more: boolean;
  /** How old the answer may be at most, in ms; 0 for a linearizable read. */
  readonly ageMs: number;
}

type Compare = (a: KeyRecord, b: KeyRecord) => number;

/** Reads the whole selection into memory, with etcd's results whatever the size of its parts. */
export async function list(
  calls: ClientCalls,
  selection: RangeSelection,
  reading: Reading,
  limits: RequestLimits,
): Promise<ListResult> {
  const parts = new ListParts(selection);
  const left = limitsLeft(calls.context.platform.stack, limits);
  for (let wanted: RangeSelection | null = parts.wanted; wanted !== null;) {
    const part = await readPart(calls, wanted, reading, {
      first: parts.revision,
      limits: left(),
    });
    wanted = parts.add(part);
  }
  return parts.result();
}

/** Puts the parts that nodes answer together. */
class ListParts {
  /** What to ask for next. */
  wanted: RangeSelection;
  readonly #selection: RangeSelection;
  /** One more than were asked for, to see whether there are more; Infinity: all. */
  readonly #max: number;
  /** Without an order, etcd looks at the first keys only, and sorts those. */
  readonly #sortsAfterCut: boolean;
  readonly #compare: Compare;
  #kvs: StoredRecord[] = [];
  #count = 0;
  #first: RangeReply | null = null;

  constructor(selection: RangeSelection) {
    const { limit, sortTarget, sortOrder, keysOnly } = selection;
    const isUnordered = sortOrder === "none" && sortTarget !== "key";
    this.#selection = selection;
    this.#max = limit === 0 ? Infinity : limit + 1;
    this.#sortsAfterCut = isUnordered && limit > 0 && !hasFilter(selection);
    this.#compare = compareBy(sortTarget, sortOrder === "descend");
    this.wanted = {
      ...selection,
      limit: limit === 0 ? 0 : this.#max,
      sortOrder: isUnordered && !this.#sortsAfterCut ? "ascend" : sortOrder,
      sortTarget: this.#sortsAfterCut ? "key" : sortTarget,
      // They are needed to be sorted by.
      keysOnly: keysOnly && sortTarget !== "value",
    };
  }

  /** That all parts are read at; null before the first. */
  get revision(): number | null {
    return this.#first === null ? null : this.wanted.revision;
  }

  /** What to ask for next; null: nothing. */
  add(part: RangeReply): RangeSelection | null {
    const { sortTarget, revision } = this.wanted;
    // Downwards, nodes begin with the last part.
    const isInKeyOrder = sortTarget === "key";
    this.#count += part.count;
    for (const record of part.kvs) this.#kvs.push(storedRecord(record));
    if (this.#first === null) this.#first = part;
    else if (!isInKeyOrder && (part.rest === null || this.#kvs.length >= 2 * this.#max)) {
      // Not after each part: the time would grow with the square of the range.
      this.#kvs = this.#kvs.sort(this.#compare).slice(0, this.#max);
    }
    if (part.rest === null) return null;
    const missing = isInKeyOrder ? this.#max - this.#kvs.length : this.#max;
    this.wanted = {
      ...this.wanted,
      ...part.rest,
      revision: revision === 0 ? part.revision : revision,
      limit: missing === Infinity ? 0 : missing,
      // Enough are there. The rest is only counted.
      countOnly: this.#selection.countOnly || missing === 0,
    };
    return this.wanted;
  }

  result(): ListResult {
    const { limit, keysOnly } = this.#selection;
    if (this.#sortsAfterCut) this.#kvs.sort(this.#compare);
    const more = limit > 0 && this.#kvs.length > limit;
    const kvs = more ? this.#kvs.slice(0, limit) : this.#kvs;
    return {
      revision: this.#first?.revision ?? 0,
      kvs: keysOnly && !this.wanted.keysOnly ? kvs.map(withoutValue) : kvs,
      count: this.#count,
      more,
      ageMs: this.#first?.ageMs ?? 0,
    };
  }
}

function hasFilter(selection: RangeSelection): boolean {
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = selection;
  return [minModRevision, maxModRevision, minCreateRevision, maxCreateRevision].some(
    (by) => by > 0,
  );
}

/** Equal ones stay in the order of their keys. */
function compareBy(target: SortTarget, isDescending: boolean): Compare {
  const byTarget = COMPARE[target];
  const sign = isDescending ? -1 : 1;
  return (a, b) => {
    const order = byTarget(a, b);
    return order === 0 ? COMPARE.key(a, b) : sign * order;
  };
}

const COMPARE: Readonly<Record<SortTarget, Compare>> = {
  key: (a, b) => Buffer.compare(a.key, b.key),
  version: (a, b) => a.version - b.version,
  create: (a, b) => a.createRevision - b.createRevision,
  mod: (a, b) => a.modRevision - b.modRevision,
  value: (a, b) => Buffer.compare(a.value, b.value),
};

function withoutValue(record: KeyRecord): StoredRecord {
  return storedRecord({ ...record, value: new Uint8Array(0) });
}
