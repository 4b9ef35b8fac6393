import type { ByteSource } from "../arguments/byte-argument.ts";
import type { Keys } from "../values/keys.ts";
import type { StoredRecord } from "../values/stored-record.ts";
import type { PutOptions } from "../store/write-options.ts";

export interface TransactOptions {
  /**
   * Timeout in ms for all attempts together, including the time that the function takes. Default:
   * the client's `timeoutMs`, which starts again while the call moves up in a hot key's queue.
   */
  readonly timeoutMs?: number;
  /** How often the function may run. Default: as often as the timeout allows. */
  readonly maxAttempts?: number;
  /** Aborting it fails the call with `canceled`. Check `outcome`: the commit may be under way. */
  readonly signal?: AbortSignal;
}

export interface TxListOptions {
  /** Maximum number of keys. Default 0: all. */
  readonly limit?: number;
}

export type TxPutOptions = Pick<PutOptions, "lease" | "ignoreLease" | "ttlMs">;

/**
 * One attempt of a transaction. Its reads see the store at one revision, plus its own writes. The
 * record of an own write has no revisions yet: they and its `version` are 0.
 */
export interface Tx {
  /** Counts from 1. */
  readonly attempt: number;
  /** Aborts when the call times out or is canceled, or the client closes. */
  readonly signal: AbortSignal;
  /** Reads a key. The transaction conflicts if the key is then created, changed or deleted. */
  get(key: ByteSource): Promise<{ readonly found: StoredRecord | null }>;
  /**
   * Reads a set of keys, in key order. The transaction conflicts with any change to the set, except
   * to keys that `limit` cut off.
   */
  list(keys: Keys, options?: TxListOptions): Promise<{ readonly kvs: readonly StoredRecord[] }>;
  /** Sets a key when the transaction commits. */
  put(key: ByteSource, value: ByteSource, options?: TxPutOptions): void;
  /** Deletes a key when the transaction commits. */
  delete(key: ByteSource): void;
}
