import type { KeyRecord, RangeSelection } from "@quorate/wire";
import { compareBytes } from "./compare-bytes.ts";

export type RecordRevisions = Pick<KeyRecord, "createRevision" | "modRevision" | "version">;

/**
 * The record accessors needed for filtering and sorting. The store and a transaction's draft
 * provide them.
 */
export interface RangeSource {
  keyOf(version: number): Uint8Array;
  viewOf(version: number): Uint8Array;
  fieldsOf(version: number): RecordRevisions;
}

const FIELDS = { version: "version", create: "createRevision", mod: "modRevision" } as const;

/** The first `limit` versions (0: all) in the selection's order. `versions` are in key order. */
export function firstSorted(
  store: RangeSource,
  { sortOrder, sortTarget, limit }: RangeSelection,
  versions: readonly number[],
): number[] {
  const count = limit > 0 ? Math.min(limit, versions.length) : versions.length;
  const direction = sortOrder === "descend" ? -1 : 1;
  if (sortTarget === "key") {
    return direction > 0 ? versions.slice(0, count) : versions.slice(-count).reverse();
  }
  if (sortTarget === "value") {
    const valueOf = (version: number): Uint8Array => store.viewOf(version);
    return smallest(versions, count, valueOf, (a, b) => direction * compareBytes(a, b));
  }
  const field = FIELDS[sortTarget];
  const numberOf = (version: number): number => store.fieldsOf(version)[field];
  return smallest(versions, count, numberOf, (a, b) => direction * (a - b));
}

/** A stable partial sort. It never sorts more than twice `count` versions at a time. */
function smallest<Rank>(
  versions: readonly number[],
  count: number,
  rankOf: (version: number) => Rank,
  compare: (a: Rank, b: Rank) => number,
): number[] {
  const kept: { readonly version: number; readonly rank: Rank }[] = [];
  const trim = (): void => {
    kept.sort((a, b) => compare(a.rank, b.rank));
    kept.length = count;
  };
  let last: Rank | undefined;
  for (const version of versions) {
    const rank = rankOf(version);
    if (last !== undefined && compare(rank, last) >= 0) continue;
    if (kept.push({ version, rank }) < 2 * count) continue;
    trim();
    last = kept.at(-1)?.rank;
  }
  trim();
  return kept.map(({ version }) => version);
}
