import type { ReadConsistency } from "../../protocol/client-messages.ts";
import type { KeyRange, RangeSelection, SortOrder, SortTarget } from "../../protocol/store.ts";
import { SORT_ORDERS, SORT_TARGETS } from "../../protocol/store.ts";
import type { RequestOptions } from "../client-options.ts";
import type { KnownNodes } from "../known-nodes.ts";
import { endpointArgument } from "../endpoint-argument.ts";
import type { PassedOptions } from "../options-argument.ts";

/** Which records of some keys are read. The revisions are inclusive, and leave the count as it is. */
export interface RecordFilter {
  readonly minModRevision?: number;
  readonly maxModRevision?: number;
  readonly minCreateRevision?: number;
  readonly maxCreateRevision?: number;
  /** Most records. Default 0: all. */
  readonly limit?: number;
  /** Leaves out the values: they are empty. */
  readonly keysOnly?: boolean;
}

/** Which records are read, and in which order. */
export interface SelectOptions extends RecordFilter {
  /**
   * As the store was at this revision. Default 0: as it is. `compacted` where that is forgotten,
   * `futureRevision` where it is yet to come.
   */
  readonly revision?: number;
  /** Default `none`: by the key, or by `sortBy` the first `limit` of the keys alone, as etcd does. */
  readonly order?: SortOrder;
  /** Default `key`. */
  readonly sortBy?: SortTarget;
  /** Tells the number of keys and no record. */
  readonly countOnly?: boolean;
}

/** How fresh a read is, and who is asked. */
interface ReadOptions extends RequestOptions {
  /** Default `linearizable`. */
  readonly consistency?: ReadConsistency;
  /** A stale answer that may not be older than this; makes the read a stale one. */
  readonly maxStalenessMs?: number;
  /** Asks this node (`host:port`) and no other. */
  readonly endpoint?: string;
}

export interface ListOptions extends SelectOptions, ReadOptions {}

/** For reading however many records one after the other. `timeoutMs` is for each part of them. */
export interface RangeOptions extends RecordFilter, ReadOptions {
  /** As the store was at this revision. Default 0: as it is when the first record is asked for. */
  readonly revision?: number;
}

const FILTERS = ["minModRevision", "maxModRevision", "minCreateRevision", "maxCreateRevision"];
const READ_OPTIONS = ["timeoutMs", "signal", "consistency", "maxStalenessMs", "endpoint"];
export const RANGE_OPTIONS: readonly string[] = [
  ...READ_OPTIONS,
  ...FILTERS,
  "limit",
  "keysOnly",
  "revision",
];
const ORDER_OPTIONS = ["order", "sortBy", "countOnly"];
export const LIST_OPTIONS: readonly string[] = [...RANGE_OPTIONS, ...ORDER_OPTIONS];
/** Of a read within a transaction. */
export const SELECT_OPTIONS: readonly string[] = LIST_OPTIONS.filter(
  (name) => !READ_OPTIONS.includes(name),
);

/** @throws RequestError `invalid`. */
export function selectionArgument(range: KeyRange, passed: PassedOptions): RangeSelection {
  return {
    ...range,
    revision: passed.count("revision", 0) ?? 0,
    limit: passed.count("limit", 0) ?? 0,
    sortOrder: passed.word("order", SORT_ORDERS),
    sortTarget: passed.word("sortBy", SORT_TARGETS),
    keysOnly: passed.flag("keysOnly", false),
    countOnly: passed.flag("countOnly", false),
    minModRevision: passed.count("minModRevision", 0) ?? 0,
    maxModRevision: passed.count("maxModRevision", 0) ?? 0,
    minCreateRevision: passed.count("minCreateRevision", 0) ?? 0,
    maxCreateRevision: passed.count("maxCreateRevision", 0) ?? 0,
  };
}

/** How a selection is to be read. */
export interface Reading {
  readonly consistency: ReadConsistency;
  readonly maxStalenessMs: number | null;
  readonly pinnedTo: string | null;
}

/** @throws RequestError `invalid`. */
export function readingArgument(
  passed: PassedOptions,
  known: Pick<KnownNodes, "has" | "trust">,
): Reading {
  const endpoint = passed.get("endpoint");
  const isKnown = typeof endpoint === "string" && known.has(endpoint);
  const pinnedTo = endpoint === null || isKnown ? endpoint : endpointArgument("endpoint", endpoint);
  const { consistency, maxStalenessMs } = passed.freshness();
  if (pinnedTo !== null) known.trust(pinnedTo);
  return { consistency, maxStalenessMs, pinnedTo };
}
