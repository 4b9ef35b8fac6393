/* The parts of the store's requests: the names and meanings are those of etcd v3. */
import type { KeyValue } from "./requests/get.ts";

/** A lease's id: 1 to 16 hexadecimal digits in lower case, without leading zeros, as etcdctl prints it. */
export type LeaseId = string;

/**
 * Keys in the order of their bytes. `rangeEnd` is empty: only `key`. It is one zero byte: `key` and all
 * that follow. Otherwise: from `key` up to, and without, `rangeEnd`.
 */
export interface KeyRange {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

/** What a key holds, or held. */
export interface KeyRecord extends KeyValue {
  readonly key: Uint8Array;
  /** The lease that the key ends with; null: it stays. */
  readonly lease: LeaseId | null;
}

export const SORT_TARGETS = ["key", "version", "create", "mod", "value"] as const;
export type SortTarget = (typeof SORT_TARGETS)[number];
export const SORT_ORDERS = ["none", "ascend", "descend"] as const;
export type SortOrder = (typeof SORT_ORDERS)[number];

/** Which records of a range are wanted, and how. */
export interface RangeSelection extends KeyRange {
  /** As the store was at this revision; 0: as it is. */
  readonly revision: number;
  /** Most records; 0: all. */
  readonly limit: number;
  readonly sortOrder: SortOrder;
  readonly sortTarget: SortTarget;
  /** The values are left out: empty. */
  readonly keysOnly: boolean;
  /** Only the count is told. */
  readonly countOnly: boolean;
  /** Inclusive; 0: none. They apply before the limit, and do not change the count. */
  readonly minModRevision: number;
  readonly maxModRevision: number;
  readonly minCreateRevision: number;
  readonly maxCreateRevision: number;
}

export const COMPARE_RESULTS = ["equal", "greater", "less", "notEqual"] as const;
export type CompareResult = (typeof COMPARE_RESULTS)[number];

/**
 * Holds where it holds for every key of the range. A key that does not exist has version, revisions
 * and lease 0, and no value that it could be compared by.
 */
export type Compare = KeyRange & { readonly result: CompareResult } & (
    | { readonly target: "version" | "create" | "mod"; readonly operand: number }
    | { readonly target: "value"; readonly operand: Uint8Array }
    | { readonly target: "lease"; readonly operand: LeaseId | null }
  );

export interface PutOperation {
  readonly kind: "put";
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** Null: the key stays until it is deleted. */
  readonly lease: LeaseId | null;
  /** The key keeps the value that it has; `value` is empty. */
  readonly ignoreValue: boolean;
  /** The key keeps the lease that it has; `lease` is null. */
  readonly ignoreLease: boolean;
  /** Whether the answer has what the key held before. */
  readonly prevKv: boolean;
}

export interface DeleteOperation extends KeyRange {
  readonly kind: "deleteRange";
  /** Whether the answer has what was deleted. */
  readonly prevKv: boolean;
}

/** One step of a transaction. */
export type Operation =
  | PutOperation
  | DeleteOperation
  | (RangeSelection & { readonly kind: "range" })
  | (Transaction & { readonly kind: "txn" });

/** Does `success` where everything in `compare` holds, `failure` where not: as one change. */
export interface Transaction {
  readonly compare: readonly Compare[];
  readonly success: readonly Operation[];
  readonly failure: readonly Operation[];
}

/** What the steps of the branch that was taken did, in their order. */
export interface TransactionAnswer {
  readonly succeeded: boolean;
  readonly responses: readonly OperationAnswer[];
}

export type OperationAnswer =
  | { readonly kind: "put"; readonly prevKv: KeyRecord | null }
  | {
      readonly kind: "deleteRange";
      readonly deleted: number;
      /** In the order of the keys; empty unless they were asked for. */
      readonly prevKvs: readonly KeyRecord[];
    }
  | {
      readonly kind: "range";
      readonly kvs: readonly KeyRecord[];
      /** Keys in the range, whatever the limit and the filters leave of them. */
      readonly count: number;
      /** Whether the limit cut records. */
      readonly more: boolean;
    }
  | (TransactionAnswer & { readonly kind: "txn" });

/** A change of a key. Of a deleted key only `key` and `modRevision` are told: the rest is 0 and empty. */
export interface WatchEvent {
  readonly type: "put" | "delete";
  readonly kv: KeyRecord;
  /** What the key held before, where it was asked for and is still known. */
  readonly prevKv: KeyRecord | null;
}
