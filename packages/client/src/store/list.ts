import {
  type KeyRecord,
  type RangeReply,
  type RangeSelection,
  type SortTarget,
  visitPackedRecords,
} from "@quorate/wire";
import type { ClientCalls } from "../connection/client-calls.ts";
import { trackRemainingLimits } from "./call-scope.ts";
import type { RequestLimits } from "../arguments/options-argument.ts";
import { readPage } from "./range-reader.ts";
import type { ReadMode } from "./range-options.ts";
import { type StoredRecord, storedRecord } from "../values/stored-record.ts";

/** Records that were all read at the same revision. */
export interface ListResult {
  /**
   * The store's revision at the time of the read. A watch from the next revision misses nothing.
   */
  readonly revision: number;
  readonly kvs: readonly StoredRecord[];
  /** Number of keys in the range, ignoring the limit and the filters. */
  readonly count: number;
  /** Whether the limit cut off any records. */
  readonly more: boolean;
  /** Upper bound on the result's staleness in ms; 0 for a linearizable read. */
  readonly ageMs: number;
}

type Compare = (a: KeyRecord, b: KeyRecord) => number;

/**
 * Reads the whole selection into memory. The result matches etcd's, even if it takes several
 * requests.
 */
export async function list(
  calls: ClientCalls,
  selection: RangeSelection,
  readMode: ReadMode,
  limits: RequestLimits,
): Promise<ListResult> {
  const merger = new PageMerger(selection);
  const remainingRequestLimits = trackRemainingLimits(calls.context.platform.stack, limits);
  for (let next: RangeSelection | null = merger.nextSelection; next !== null;) {
    const page = await readPage(calls, { ...next, countsRest: true }, readMode, {
      firstPageRevision: merger.revision,
      limits: remainingRequestLimits(),
    });
    next = merger.add(page);
  }
  return merger.result();
}

/** Merges the pages of a range that arrive in separate replies. */
class PageMerger {
  /** The selection for the next request. */
  nextSelection: RangeSelection;
  readonly #selection: RangeSelection;
  /** The limit plus one, to detect whether there are more records. Infinity without a limit. */
  readonly #fetchLimit: number;
  /**
   * Set if the request has a sort target but no sort order. etcd then applies the limit first, and
   * sorts only the keys within the limit.
   */
  readonly #sortsAfterLimit: boolean;
  readonly #compare: Compare;
  #kvs: StoredRecord[] = [];
  #count = 0;
  #firstPage: RangeReply | null = null;

  constructor(selection: RangeSelection) {
    const { limit, sortTarget, sortOrder, keysOnly } = selection;
    const hasTargetWithoutOrder = sortOrder === "none" && sortTarget !== "key";
    this.#selection = selection;
    this.#fetchLimit = limit === 0 ? Infinity : limit + 1;
    this.#sortsAfterLimit = hasTargetWithoutOrder && limit > 0 && !hasRevisionFilter(selection);
    this.#compare = compareBy(sortTarget, sortOrder === "descend");
    this.nextSelection = {
      ...selection,
      limit: limit === 0 ? 0 : this.#fetchLimit,
      sortOrder: hasTargetWithoutOrder && !this.#sortsAfterLimit ? "ascend" : sortOrder,
      sortTarget: this.#sortsAfterLimit ? "key" : sortTarget,
      // Sorting by value needs the values.
      keysOnly: keysOnly && sortTarget !== "value",
    };
  }

  /** The revision at which all pages are read, or null before the first page. */
  get revision(): number | null {
    return this.#firstPage === null ? null : this.nextSelection.revision;
  }

  /**
   * Adds one reply's records. `page.rest` is the part of the key range that the node has not
   * scanned yet. Returns the selection for the next request, or null when the list is complete.
   */
  add(page: RangeReply): RangeSelection | null {
    const { sortTarget, revision } = this.nextSelection;
    // Pages that are sorted by key can simply be appended. That is also true in descending order,
    // because the node then starts at the end of the range.
    const isInKeyOrder = sortTarget === "key";
    this.#count += page.count;
    // A decoded record holds typed-array views of the reply's buffer. Copy each record at once, so
    // that its views are short-lived. If hundreds of views survive a garbage collection, V8 may
    // allocate all later views directly in the old generation of its heap. That doubles the cost of
    // a `list` call.
    const appendCopy = (record: KeyRecord): void => void this.#kvs.push(storedRecord(record));
    if (page.packed === undefined) for (const record of page.kvs) appendCopy(record);
    else visitPackedRecords(page.packed, appendCopy);
    if (this.#firstPage === null) this.#firstPage = page;
    else if (!isInKeyOrder && (page.rest === null || this.#kvs.length >= 2 * this.#fetchLimit)) {
      // Sort and trim only after the last page, or once twice the limit has accumulated. Sorting
      // after every page would take quadratic time.
      this.#kvs = this.#kvs.sort(this.#compare).slice(0, this.#fetchLimit);
    }
    if (page.rest === null) return null;
    const recordsLeftToFetch = isInKeyOrder
      ? this.#fetchLimit - this.#kvs.length
      : this.#fetchLimit;
    this.nextSelection = {
      ...this.nextSelection,
      ...page.rest,
      revision: revision === 0 ? page.revision : revision,
      limit: recordsLeftToFetch === Infinity ? 0 : recordsLeftToFetch,
      // Once the limit is reached, the rest is only counted.
      countOnly: this.#selection.countOnly || recordsLeftToFetch === 0,
    };
    return this.nextSelection;
  }

  result(): ListResult {
    const { limit, keysOnly } = this.#selection;
    if (this.#sortsAfterLimit) this.#kvs.sort(this.#compare);
    const more = limit > 0 && this.#kvs.length > limit;
    const kvs = more ? this.#kvs.slice(0, limit) : this.#kvs;
    return {
      revision: this.#firstPage?.revision ?? 0,
      kvs: keysOnly && !this.nextSelection.keysOnly ? kvs.map(withoutValue) : kvs,
      count: this.#count,
      more,
      ageMs: this.#firstPage?.ageMs ?? 0,
    };
  }
}

function hasRevisionFilter(selection: RangeSelection): boolean {
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = selection;
  return [minModRevision, maxModRevision, minCreateRevision, maxCreateRevision].some(
    (revisionBound) => revisionBound > 0,
  );
}

/** Ties are broken by key. */
function compareBy(target: SortTarget, isDescending: boolean): Compare {
  const byTarget = COMPARATORS[target];
  const sign = isDescending ? -1 : 1;
  return (a, b) => {
    const order = byTarget(a, b);
    return order === 0 ? COMPARATORS.key(a, b) : sign * order;
  };
}

const COMPARATORS: Readonly<Record<SortTarget, Compare>> = {
  key: (a, b) => Buffer.compare(a.key, b.key),
  version: (a, b) => a.version - b.version,
  create: (a, b) => a.createRevision - b.createRevision,
  mod: (a, b) => a.modRevision - b.modRevision,
  value: (a, b) => Buffer.compare(a.value, b.value),
};

function withoutValue(record: KeyRecord): StoredRecord {
  return storedRecord({ ...record, value: new Uint8Array(0) });
}
