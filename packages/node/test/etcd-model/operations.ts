/**
 * Requests to an etcd v3 store and its answers as plain objects, with etcd's names in camelCase.
 *
 * Keys and values are text with one character (0 to 255) for each byte: `Buffer.from(text,
 * "latin1")`. Such text sorts as its bytes do. A field left out of a request is zero, as in etcd.
 * Answers have all their fields; only `prevKv` may be missing.
 */
export type ByteText = string;

export interface PutRequest {
  readonly kind: "put";
  readonly key: ByteText;
  readonly value?: ByteText;
  readonly lease?: number;
  readonly prevKv?: boolean;
  readonly ignoreValue?: boolean;
  readonly ignoreLease?: boolean;
}

export interface RangeRequest {
  readonly kind: "range";
  readonly key: ByteText;
  readonly rangeEnd?: ByteText;
  readonly limit?: number;
  readonly revision?: number;
  readonly sortOrder?: "NONE" | "ASCEND" | "DESCEND";
  readonly sortTarget?: "KEY" | "VERSION" | "CREATE" | "MOD" | "VALUE";
  readonly serializable?: boolean;
  readonly keysOnly?: boolean;
  readonly countOnly?: boolean;
  readonly minModRevision?: number;
  readonly maxModRevision?: number;
  readonly minCreateRevision?: number;
  readonly maxCreateRevision?: number;
}

export interface DeleteRangeRequest {
  readonly kind: "deleteRange";
  readonly key: ByteText;
  readonly rangeEnd?: ByteText;
  readonly prevKv?: boolean;
}

/** Compares with the field that `target` names; the others do not count. */
export interface Compare {
  readonly result: "EQUAL" | "GREATER" | "LESS" | "NOT_EQUAL";
  readonly target: "VERSION" | "CREATE" | "MOD" | "VALUE" | "LEASE";
  readonly key: ByteText;
  readonly rangeEnd?: ByteText;
  readonly version?: number;
  readonly createRevision?: number;
  readonly modRevision?: number;
  readonly value?: ByteText;
  readonly lease?: number;
}

export interface TxnRequest {
  readonly kind: "txn";
  readonly compare: readonly Compare[];
  readonly success: readonly RequestOp[];
  readonly failure: readonly RequestOp[];
}

/** `empty` is an operation without content, which etcd refuses. */
export type RequestOp =
  | PutRequest
  | RangeRequest
  | DeleteRangeRequest
  | TxnRequest
  | { readonly kind: "empty" };

export type EtcdOperation =
  | Exclude<RequestOp, { kind: "empty" }>
  | { readonly kind: "compact"; readonly revision: number; readonly physical?: boolean }
  | { readonly kind: "leaseGrant"; readonly id: number; readonly ttl: number }
  | { readonly kind: "leaseRevoke"; readonly id: number }
  | { readonly kind: "leaseKeepAlive"; readonly id: number }
  | { readonly kind: "leaseTimeToLive"; readonly id: number; readonly keys?: boolean }
  | { readonly kind: "leaseLeases" };

export interface KeyValue {
  readonly key: ByteText;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  readonly value: ByteText;
  readonly lease: number;
}

/** The names of etcd's errors, without those that need a large request or a full disk. */
export type EtcdError =
  | "EmptyKey"
  | "KeyNotFound"
  | "ValueProvided"
  | "LeaseProvided"
  | "TooManyOps"
  | "DupKey"
  | "Compacted"
  | "Future"
  | "LeaseNotFound"
  | "LeaseExists"
  | "TTLTooLarge";

export interface Refusal {
  readonly error: EtcdError;
}

/** `revision` is 0 in the header of a transaction inside another one. */
export interface Header {
  readonly header: { readonly revision: number };
}

export interface PutAnswer extends Header {
  readonly prevKv?: KeyValue;
}

export interface RangeAnswer extends Header {
  readonly kvs: readonly KeyValue[];
  readonly more: boolean;
  readonly count: number;
}

export interface DeleteRangeAnswer extends Header {
  readonly deleted: number;
  readonly prevKvs: readonly KeyValue[];
}

export interface TxnAnswer extends Header {
  readonly succeeded: boolean;
  readonly responses: readonly ResponseOp[];
}

export type ResponseOp = PutAnswer | RangeAnswer | DeleteRangeAnswer | TxnAnswer;

/** `ttl` is in seconds: what was granted, or what is left. */
export interface LeaseAnswer extends Header {
  readonly id: number;
  readonly ttl: number;
}

export interface TimeToLiveAnswer extends LeaseAnswer {
  readonly grantedTtl: number;
  /** In the order of their bytes; etcd's own order changes. */
  readonly keys: readonly ByteText[];
}

export interface LeasesAnswer extends Header {
  /** Sorted by expiry, earliest first. */
  readonly leases: readonly number[];
}

/** An answer of compact or leaseRevoke is a header alone. */
export type EtcdAnswer =
  | ResponseOp
  | Header
  | LeaseAnswer
  | TimeToLiveAnswer
  | LeasesAnswer
  | Refusal;

export interface WatchOptions {
  readonly key: ByteText;
  readonly rangeEnd?: ByteText;
  readonly prevKv?: boolean;
  readonly filters?: readonly ("NOPUT" | "NODELETE")[];
}

/** The `kv` of a DELETE has only its key and `modRevision`; the rest is zero or empty. */
export interface WatchEvent {
  readonly type: "PUT" | "DELETE";
  readonly kv: KeyValue;
  readonly prevKv?: KeyValue;
}

/** All events of one revision, in the order of the changes. */
export interface RevisionEvents {
  readonly revision: number;
  readonly events: readonly WatchEvent[];
}
