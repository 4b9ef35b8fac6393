import type { WritePosition } from "../../protocol/client-messages.ts";
import type { RequestOptions, WriteOptions } from "../client-options.ts";
import type { PutChoices } from "./operations.ts";
import type { StoredRecord } from "./stored-record.ts";

export interface PutOptions extends WriteOptions, PutChoices {}

export interface DeleteOptions extends WriteOptions {
  /** Whether the answer has what the key held. */
  readonly prevKv?: boolean;
}

export interface DeleteRangeOptions extends RequestOptions {
  /** Whether the answer has what was deleted. */
  readonly prevKv?: boolean;
}

/** Keys that were removed as one change. Where there were none, the revision has not moved. */
export interface DeleteRangeResult extends WritePosition {
  readonly deleted: number;
  /** What was deleted, where that was asked for, in the order of the keys. */
  readonly prevKvs: readonly StoredRecord[];
}

export interface ConditionalPutOptions extends RequestOptions, Pick<PutChoices, "lease"> {}

/** What became of a put that had a condition. */
export interface ConditionalPutResult extends WritePosition {
  /** Whether the value was put. */
  readonly succeeded: boolean;
  /** What the key holds instead, where it was not; null: nothing. */
  readonly found: StoredRecord | null;
}

/** What a program knows of a key: what it read there, or its modRevision. Null or 0: there was no such key. */
export type UnchangedSince = number | { readonly modRevision: number } | null;

export interface CompactResult {
  /** The store's revision. */
  readonly revision: number;
}
