import type { RangeSelection } from "@quorate/wire";
import type { ModelRecord } from "./model-store.ts";

/** The reply to a range request. */
export interface ModelSelection {
  readonly kvs: readonly ModelRecord[];
  readonly count: number;
  readonly more: boolean;
}

const COMPARE: Readonly<
  Record<RangeSelection["sortTarget"], (a: ModelRecord, b: ModelRecord) => number>
> = {
  key: (a, b) => compareText(a.key, b.key),
  value: (a, b) => compareText(a.value, b.value),
  version: (a, b) => a.version - b.version,
  create: (a, b) => a.createRevision - b.createRevision,
  mod: (a, b) => a.modRevision - b.modRevision,
};

/**
 * Filters, sorts and limits `records` as etcd does. They must be all the records of the range, in
 * key order.
 */
export function applySelection(
  records: readonly ModelRecord[],
  selection: RangeSelection,
): ModelSelection {
  const { limit, sortOrder, sortTarget, keysOnly, countOnly } = selection;
  const count = records.length;
  if (countOnly) return { kvs: [], count, more: false };
  const bounds = [
    selection.minModRevision,
    selection.maxModRevision,
    selection.minCreateRevision,
    selection.maxCreateRevision,
  ];
  const isFiltered = bounds.some((bound) => bound > 0);
  let kvs = records.filter((record) => passesRevisionFilters(record, selection));
  // With a limit but no sort order or revision filter, etcd reads only the first `limit + 1` keys
  // and sorts just those, even if `sortTarget` is not the key.
  if (limit > 0 && sortOrder === "none" && !isFiltered) kvs = kvs.slice(0, limit + 1);
  const sign = sortOrder === "descend" ? -1 : 1;
  kvs = kvs.toSorted((a, b) => sign * COMPARE[sortTarget](a, b));
  const more = limit > 0 && kvs.length > limit;
  if (more) kvs = kvs.slice(0, limit);
  return { kvs: keysOnly ? kvs.map((record) => ({ ...record, value: "" })) : kvs, count, more };
}

function passesRevisionFilters(record: ModelRecord, selection: RangeSelection): boolean {
  const { modRevision, createRevision } = record;
  return (
    isWithin(modRevision, selection.minModRevision, selection.maxModRevision) &&
    isWithin(createRevision, selection.minCreateRevision, selection.maxCreateRevision)
  );
}

function isWithin(revision: number, min: number, max: number): boolean {
  return revision >= min && (max === 0 || revision <= max);
}

function compareText(a: string, b: string): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}
