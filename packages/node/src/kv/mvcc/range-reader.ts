import type {
  KeyRange,
  KeyRecord,
  PackedRecords,
  RangeRequest,
  RangeSelection,
} from "@quorate/wire";
import { LIMITS, unclearedBytes } from "@quorate/wire";
import type { Steps } from "../../ports/work.ts";
import { leaseIdOf } from "../primitives/lease-id.ts";
import { type CountedPart, countPart } from "./key-count.ts";
import { endOf, isOneKey, keyAfter, type VersionVisitor } from "./key-range.ts";
import type { Pacer } from "./pace.ts";
import type { RangeSource, SizedSource } from "./sort-versions.ts";
import { sortAndLimit, sortAndLimitInSteps } from "./sort-versions.ts";
import type { RevisionPoint, VersionStore } from "./version-store.ts";
import { NO_SLOT } from "./version-table.ts";

/**
 * A large key range is read in parts, one part per event loop iteration, so that the read does not
 * block the node. These are the maximum number of keys and of bytes in one part.
 */
const PART_KEYS_MAX = 4096;
const PART_BYTES_MAX: number = 256 * 1024;
/** A result with more records than this is too large for any reply, so it is not sorted. */
const SORTED_RECORDS_MAX = 2 * LIMITS.returnedRecords.value;
/** The estimated CPU cost of sorting, per record. ports/work.ts defines the unit. */
export const SORT_WORK_PER_RECORD = 8;

/** The records selected from a whole range. */
export interface SelectedRecords {
  /**
   * The ids of the selected records. The store gives each version of each key a numeric id.
   * Variables named `version` in this file hold such an id, whereas a record's `version` field is
   * etcd's per-key write counter.
   */
  readonly versionIds: readonly number[];
  /** Number of keys in the range, before the limit and filters are applied. */
  readonly count: number;
  /** Whether the limit left out records. */
  readonly more: boolean;
}

/**
 * The options for reading one part of a range. `wantsPacked` asks for the records in a compact
 * encoding. `countsRest` asks to keep counting keys after `limit` is reached.
 */
export type PartSelection = RangeSelection & Pick<RangeRequest, "wantsPacked" | "countsRest">;

/** The records selected from the first part of a range. */
export interface SelectedPart extends CountedPart {
  readonly kvs: readonly KeyRecord[];
  /**
   * The records in a compact, columnar encoding. Used instead of `kvs` if the request set
   * `wantsPacked`.
   */
  readonly packed?: PackedRecords;
}

/**
 * Selects records from a whole range, with etcd's semantics. That includes a quirk that etcd's
 * clients expect. If a request sorts by something other than the key, and gives neither a sort
 * order nor a filter, then only the first `limit` + 1 keys are sorted.
 */
export function* selectAll(
  store: SizedSource,
  selection: RangeSelection,
  visitKeys: (visitor: VersionVisitor) => Steps<void>,
  pacer: Pick<Pacer, "shouldYield">,
): Steps<SelectedRecords> {
  const { limit, sortOrder, sortTarget, countOnly } = selection;
  const filtered = hasFilter(selection);
  const limitsBeforeSort = limit > 0 && sortOrder === "none" && !filtered;
  const versionIds: number[] = [];
  let count = 0;
  yield* visitKeys((version) => {
    count += 1;
    const isWanted = !countOnly && (!limitsBeforeSort || versionIds.length <= limit);
    if (isWanted && passesFilters(store, selection, version)) versionIds.push(version);
    return true;
  });
  const more = limit > 0 && versionIds.length > limit;
  const resultCount = more ? limit : versionIds.length;
  const needsSort =
    resultCount <= SORTED_RECORDS_MAX && (sortOrder === "descend" || sortTarget !== "key");
  if (needsSort) {
    return {
      versionIds: yield* sortAndLimitInSteps(store, selection, versionIds, pacer),
      count,
      more,
    };
  }
  versionIds.length = resultCount;
  return { versionIds, count, more };
}

/**
 * Selects records from as much of a range as one event loop iteration may scan. If the records are
 * wanted in key order, the scan stops once it has `limit` of them. For any other order, the whole
 * part is scanned and sorted, and its first `limit` records are returned.
 */
export function selectPart(
  store: VersionStore,
  selection: PartSelection,
  revision: number,
): SelectedPart {
  const { limit, sortOrder, sortTarget, keysOnly } = selection;
  if (selection.countOnly && !isOneKey(selection)) {
    return { kvs: [], ...countPart(store, selection, revision, PART_KEYS_MAX) };
  }
  const endOfRevision = { revision, sub: Infinity };
  const isByKey = sortTarget === "key" || sortOrder === "none";
  const part = new PartCollector(store, selection, isByKey ? limit : 0);
  const isDescending = isByKey && sortOrder === "descend";
  const rest = isDescending
    ? visitDescending(store, selection, endOfRevision, part)
    : visitAscending(store, selection, endOfRevision, part);
  const selectedVersions = isByKey
    ? part.versionIds
    : sortAndLimit(store, selection, part.versionIds);
  store.work += SORT_WORK_PER_RECORD * part.versionIds.length;
  const countBeyondLimit =
    rest !== null && part.isAtLimit && selection.countsRest === true
      ? countPart(store, rest, revision, PART_KEYS_MAX - part.scannedKeys)
      : { count: 0, rest };
  const totals = { count: part.count + countBeyondLimit.count, rest: countBeyondLimit.rest };
  return selection.wantsPacked === true
    ? { kvs: [], packed: packRecords(store, selectedVersions, keysOnly), ...totals }
    : { kvs: selectedVersions.map((version) => store.recordOf(version, !keysOnly)), ...totals };
}

/** Collects the records of one part, and tracks whether the part is full. */
class PartCollector {
  readonly versionIds: number[] = [];
  count = 0;
  scannedKeys = 0;
  readonly #store: VersionStore;
  readonly #selection: RangeSelection;
  readonly #limit: number;
  #bytes = 0;

  constructor(store: VersionStore, selection: RangeSelection, limit: number) {
    this.#store = store;
    this.#selection = selection;
    this.#limit = limit;
  }

  get isAtLimit(): boolean {
    return this.#limit > 0 && this.versionIds.length >= this.#limit;
  }

  get isFull(): boolean {
    return this.isAtLimit || this.scannedKeys >= PART_KEYS_MAX || this.#bytes >= PART_BYTES_MAX;
  }

  /**
   * Counts a scanned key, and collects its record if the request selects it. `version` is the
   * record's id, or {@link NO_SLOT} if the key did not exist at the revision being read.
   */
  add(version: number): void {
    this.scannedKeys += 1;
    if (version === NO_SLOT) return;
    this.count += 1;
    const { countOnly, keysOnly, sortTarget } = this.#selection;
    if (countOnly || !passesFilters(this.#store, this.#selection, version)) return;
    this.versionIds.push(version);
    const isKeyOnly = keysOnly && sortTarget !== "value";
    this.#bytes += isKeyOnly ? this.#store.keyOf(version).length : this.#store.bytesOf(version);
  }
}

/** Adds keys to `part` until it is full. Returns the rest of the range, or null. */
export function visitAscending(
  store: VersionStore,
  range: KeyRange,
  revisionPoint: RevisionPoint,
  part: Pick<PartCollector, "isFull" | "add">,
): KeyRange | null {
  if (isOneKey(range)) {
    part.add(store.findAt(range.key, revisionPoint));
    return null;
  }
  const end = endOf(range);
  let rest: KeyRange | null = null;
  store.visitFrom(range.key, (slot) => {
    if (end !== null && !store.isKeyBefore(slot, end)) return false;
    if (part.isFull) {
      rest = { key: store.keyOf(store.newestVersionOf(slot)).slice(), rangeEnd: range.rangeEnd };
      return false;
    }
    part.add(store.versionAt(slot, revisionPoint));
    return true;
  });
  return rest;
}

export function visitDescending(
  store: VersionStore,
  range: KeyRange,
  revisionPoint: RevisionPoint,
  part: Pick<PartCollector, "isFull" | "add">,
): KeyRange | null {
  if (isOneKey(range)) return visitAscending(store, range, revisionPoint, part);
  let rest: KeyRange | null = null;
  store.visitBelow(endOf(range), (slot) => {
    if (store.isKeyBefore(slot, range.key)) return false;
    if (part.isFull) {
      rest = { key: range.key, rangeEnd: keyAfter(store.keyOf(store.newestVersionOf(slot))) };
      return false;
    }
    part.add(store.versionAt(slot, revisionPoint));
    return true;
  });
  return rest;
}

export function hasFilter(selection: RangeSelection): boolean {
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = selection;
  return minModRevision + maxModRevision + minCreateRevision + maxCreateRevision > 0;
}

export function passesFilters(
  store: RangeSource,
  selection: RangeSelection,
  version: number,
): boolean {
  if (!hasFilter(selection)) return true;
  const { modRevision, createRevision } = store.fieldsOf(version);
  return (
    isWithin(modRevision, selection.minModRevision, selection.maxModRevision) &&
    isWithin(createRevision, selection.minCreateRevision, selection.maxCreateRevision)
  );
}

/** Both bounds are inclusive, and 0 means unbounded. */
function isWithin(revision: number, min: number, max: number): boolean {
  return (min === 0 || revision >= min) && (max === 0 || revision <= max);
}

export function comparisonBy(
  store: RangeSource,
  target: RangeSelection["sortTarget"],
): (a: number, b: number) => number {
  switch (target) {
    case "key":
      return (a, b) => Buffer.compare(store.keyOf(a), store.keyOf(b));
    case "value":
      return (a, b) => Buffer.compare(store.viewOf(a), store.viewOf(b));
    case "version":
      return (a, b) => store.fieldsOf(a).version - store.fieldsOf(b).version;
    case "create":
      return (a, b) => store.fieldsOf(a).createRevision - store.fieldsOf(b).createRevision;
    case "mod":
      return (a, b) => store.fieldsOf(a).modRevision - store.fieldsOf(b).modRevision;
  }
}

/**
 * Packs the records of `versions` for a reply. The store keeps each key directly before its value,
 * so one copy moves both.
 */
function packRecords(
  store: VersionStore,
  versions: readonly number[],
  keysOnly: boolean,
): PackedRecords {
  let sizeBytes = 0;
  for (const version of versions) {
    sizeBytes += keysOnly ? store.keyBytesOf(version) : store.bytesOf(version);
  }
  const bytes = unclearedBytes(sizeBytes);
  const columns: PackedRecords["columns"][number][] = [];
  let at = 0;
  for (const version of versions) {
    const keyBytes = store.keyBytesOf(version);
    const pairBytes = keysOnly ? keyBytes : store.bytesOf(version);
    const fields = store.fieldsOf(version);
    store.copyPair(version, pairBytes, bytes, at);
    at += pairBytes;
    columns.push(keyBytes, pairBytes - keyBytes);
    columns.push(fields.createRevision, fields.modRevision, fields.version, leaseIdOf(fields));
  }
  return { bytes, columns };
}
