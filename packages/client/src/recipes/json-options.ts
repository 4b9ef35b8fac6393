import type { LeaseId } from "@quorate/wire";
import type { ListResult } from "../store/list.ts";
import type { ListOptions } from "../store/range-options.ts";
import type { WatchOptions } from "../store/watch-options.ts";
import type { PutOptions } from "../store/write-options.ts";
import type { InvalidValueError } from "./decoder.ts";
import type { TransactOptions } from "./transact-options.ts";

/** A key with its parsed and validated value. */
export interface JsonRecord<Value> {
  /** The key as UTF-8. */
  readonly key: string;
  readonly value: Value;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  readonly lease: LeaseId | null;
}

export interface JsonGetResult<Value> {
  /** Null if the key does not exist. */
  readonly found: JsonRecord<Value> | null;
  /** The store revision at which the key was read. */
  readonly revision: number;
}

export interface JsonListResult<Value> extends Omit<ListResult, "kvs"> {
  readonly kvs: readonly JsonRecord<Value>[];
}

/** A change to one key. */
export type JsonEvent<Value> = {
  /** The key as UTF-8. */
  readonly key: string;
  /** The previous record, if it was requested, existed and has not been compacted. */
  readonly prevKv: JsonRecord<Value> | null;
} & (
  | { readonly type: "put"; readonly kv: JsonRecord<Value> }
  | { readonly type: "delete"; readonly kv: null }
);

/** All events of one revision for the watched keys. */
export interface JsonChange<Value> {
  readonly revision: number;
  readonly events: readonly JsonEvent<Value>[];
}

export interface InvalidValueOptions {
  /** Receives each invalid value, which is then left out. Default: the first one is an error. */
  readonly onInvalid?: (error: InvalidValueError) => void;
}

export interface JsonListOptions extends Omit<ListOptions, "keysOnly">, InvalidValueOptions {}

export interface JsonWatchOptions extends WatchOptions, InvalidValueOptions {}

export type JsonPutOptions = Omit<PutOptions, "ignoreValue">;

/** Without `lease` or `ttlMs`, the key keeps its lease, and so expires when it would have. */
export interface JsonUpdateOptions extends TransactOptions, Pick<PutOptions, "lease" | "ttlMs"> {}
