import type { StoredRecord } from "./stored-record.ts";

export interface WatchOptions {
  /** The first revision that is told. Default 0: what happens once the watch is open. */
  readonly startRevision?: number;
  /** Whether events have what the key held before. Default: no. */
  readonly prevKv?: boolean;
  /** Without puts. */
  readonly noPut?: boolean;
  /** Without deletes. */
  readonly noDelete?: boolean;
  /**
   * How long it may be without a node that serves it, in ms, before it ends with an error. Default
   * Infinity: it goes on once there is one.
   */
  readonly timeoutMs?: number;
  /** Ends it when it is aborted: a RequestError `canceled`. */
  readonly signal?: AbortSignal;
}

/** A change of one key. */
export interface KeyEvent {
  readonly type: "put" | "delete";
  /** Of a deleted key only `key` and `modRevision` are told: the rest is 0 and empty. */
  readonly kv: StoredRecord;
  /** What the key held before, where it was asked for and is still known; null: nothing. */
  readonly prevKv: StoredRecord | null;
}

/** Everything that one change of the store did to the keys that are watched. */
export interface WatchChange {
  readonly revision: number;
  /** In the order in which they were done. */
  readonly events: readonly KeyEvent[];
}

/**
 * Changes of some keys, one value for each revision: in order, without a gap, and each once. Where its
 * node is lost, it goes on at another by itself.
 *
 * It ends with an error: `compacted` where the next change is forgotten, with the `compactRevision` from
 * which another watch can go on; `historyChanged` after a rebuild or a restore; `canceled` and `closed`.
 *
 * Whoever reads slowly loses nothing, and slows nobody down: the client keeps 1 MiB of changes for a
 * watch and 64 MiB for all, then closes the watch at the node, and opens it again where it stood once
 * they are read.
 */
export interface Watch extends AsyncIterableIterator<WatchChange>, AsyncDisposable {
  /**
   * Fulfilled once a node tells the changes, with the first revision that it tells: nothing is missed
   * from then on. Rejected where the watch ends before.
   */
  readonly opened: Promise<number>;
  /** All changes up to this revision were handed over; 0 before it is open. */
  readonly revision: number;
  next(): Promise<IteratorResult<WatchChange, undefined>>;
  /** Ends it without an error. What a loop calls that is left early, and `await using`. */
  return(): Promise<IteratorResult<WatchChange, undefined>>;
}
