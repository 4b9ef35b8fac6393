import type { WritePosition } from "@quorate/wire";
import type { RequestOptions, WriteOptions } from "../connection/client-options.ts";
import type { PutChoices } from "./operations.ts";
import type { StoredRecord } from "../values/stored-record.ts";

export interface PutOptions extends WriteOptions, PutChoices {}

export interface DeleteOptions extends WriteOptions {
  /** Return the deleted record. */
  readonly prevKv?: boolean;
}

export interface DeleteRangeOptions extends RequestOptions {
  /** Return the deleted records. */
  readonly prevKv?: boolean;
}

/** The result of deleting keys atomically. If there were none, the revision is unchanged. */
export interface DeleteRangeResult extends WritePosition {
  readonly deleted: number;
  /** The deleted records in key order, if requested. */
  readonly prevKvs: readonly StoredRecord[];
}

export interface ConditionalPutOptions
  extends RequestOptions, Pick<PutOptions, "lease" | "ttlMs" | "keepTtl"> {}

/** The result of a conditional put. */
export interface ConditionalPutResult extends WritePosition {
  /** Whether the value was written. */
  readonly succeeded: boolean;
  /**
   * The key's current record if the condition failed. Null if it succeeded, or the key does not
   * exist.
   */
  readonly found: StoredRecord | null;
}

/**
 * The expected state of a key: a record read earlier, or its modRevision. Null or 0 means that the
 * key did not exist.
 */
export type UnchangedSince = number | { readonly modRevision: number } | null;

export interface CompactResult {
  /** The store's revision. */
  readonly revision: number;
}
