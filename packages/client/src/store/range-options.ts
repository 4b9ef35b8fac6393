import {
  type KeyRange,
  type RangeSelection,
  type ReadConsistency,
  SORT_ORDERS,
  SORT_TARGETS,
  type SortOrder,
  type SortTarget,
} from "@quorate/wire";
import type { RequestOptions } from "../connection/client-options.ts";
import type { KnownNodes } from "../connection/known-nodes.ts";
import { endpointArgument } from "../arguments/endpoint-argument.ts";
import type { PassedOptions } from "../arguments/options-argument.ts";

/**
 * Filters the key-value records that a range read returns. The revision bounds are inclusive. They
 * do not affect the result's `count` of keys in the range.
 */
export interface RecordFilter {
  readonly minModRevision?: number;
  readonly maxModRevision?: number;
  readonly minCreateRevision?: number;
  readonly maxCreateRevision?: number;
  /** Maximum number of records. Default 0: no limit. */
  readonly limit?: number;
  /** Return only keys and metadata: each record's value is left empty. */
  readonly keysOnly?: boolean;
}

/** Selects records and their order. */
export interface SelectOptions extends RecordFilter {
  /**
   * Read at this revision. Default 0: the current one. Fails with `compacted` if the revision has
   * been compacted, and with `futureRevision` if it does not exist yet.
   */
  readonly revision?: number;
  /**
   * `ascend` or `descend`. The default, `none`, returns the records in key order. If `sortBy` is
   * set while `order` is `none`, the first `limit` records are selected in key order, and only
   * those are sorted, as in etcd.
   */
  readonly order?: SortOrder;
  /** `key` (the default), `version`, `create`, `mod` or `value`. */
  readonly sortBy?: SortTarget;
  /** Return only the number of keys, and no records. */
  readonly countOnly?: boolean;
}

/** The consistency of a read, and the node that serves it. */
interface ReadOptions extends RequestOptions {
  /** Default `linearizable`. */
  readonly consistency?: ReadConsistency;
  /** Allows a stale read, of data that is at most this many ms out of date. */
  readonly maxStalenessMs?: number;
  /** Read only from this node (`host:port`). */
  readonly endpoint?: string;
}

export interface ListOptions extends SelectOptions, ReadOptions {}

/** Options for streaming any number of records. `timeoutMs` applies to each request. */
export interface RangeOptions extends RecordFilter, ReadOptions {
  /** Read at this revision. Default 0: the store's revision at the time when iteration starts. */
  readonly revision?: number;
}

const REVISION_FILTER_OPTIONS = [
  "minModRevision",
  "maxModRevision",
  "minCreateRevision",
  "maxCreateRevision",
];
export const READ_OPTIONS: readonly string[] = [
  "timeoutMs",
  "signal",
  "consistency",
  "maxStalenessMs",
  "endpoint",
];
export const RANGE_OPTIONS: readonly string[] = [
  ...READ_OPTIONS,
  ...REVISION_FILTER_OPTIONS,
  "limit",
  "keysOnly",
  "revision",
];
const SORT_AND_COUNT_OPTIONS = ["order", "sortBy", "countOnly"];
export const LIST_OPTIONS: readonly string[] = [...RANGE_OPTIONS, ...SORT_AND_COUNT_OPTIONS];
/** The options of a read inside a transaction. */
export const SELECT_OPTIONS: readonly string[] = LIST_OPTIONS.filter(
  (name) => !READ_OPTIONS.includes(name),
);

/** @throws RequestError `invalid`. */
export function parseRangeSelection(range: KeyRange, options: PassedOptions): RangeSelection {
  return {
    key: range.key,
    rangeEnd: range.rangeEnd,
    revision: options.integer("revision", 0) ?? 0,
    limit: options.integer("limit", 0) ?? 0,
    sortOrder: options.oneOf("order", SORT_ORDERS),
    sortTarget: options.oneOf("sortBy", SORT_TARGETS),
    keysOnly: options.flag("keysOnly", false),
    countOnly: options.flag("countOnly", false),
    minModRevision: options.integer("minModRevision", 0) ?? 0,
    maxModRevision: options.integer("maxModRevision", 0) ?? 0,
    minCreateRevision: options.integer("minCreateRevision", 0) ?? 0,
    maxCreateRevision: options.integer("maxCreateRevision", 0) ?? 0,
  };
}

/**
 * The parsed options of a read. `pinnedTo` is the only endpoint that may serve the read, or null if
 * any node may.
 */
export interface ReadMode {
  readonly consistency: ReadConsistency;
  readonly maxStalenessMs: number | null;
  readonly pinnedTo: string | null;
}

/**
 * Validates the options of a read. If the caller chose an `endpoint`, also marks that endpoint as
 * trusted: its node may then determine which cluster the client talks to.
 *
 * @throws RequestError `invalid`.
 */
export function parseReadMode(
  options: PassedOptions,
  nodes: Pick<KnownNodes, "has" | "trust">,
): ReadMode {
  const endpoint = options.get("endpoint");
  const isKnown = typeof endpoint === "string" && nodes.has(endpoint);
  const pinnedTo = endpoint === null || isKnown ? endpoint : endpointArgument("endpoint", endpoint);
  const { consistency, maxStalenessMs } = options.freshness();
  if (pinnedTo !== null) nodes.trust(pinnedTo);
  return { consistency, maxStalenessMs, pinnedTo };
}
