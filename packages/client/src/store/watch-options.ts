import type { RequestError } from "../runtime/request-error.ts";
import type { StoredRecord } from "../values/stored-record.ts";

export interface WatchOptions {
  /** The first revision to deliver. Default 0: only changes made after the watch opens. */
  readonly startRevision?: number;
  /** Include each key's previous record in its events. Default: false. */
  readonly prevKv?: boolean;
  /** Omit put events. */
  readonly noPut?: boolean;
  /** Omit delete events. */
  readonly noDelete?: boolean;
  /**
   * Also yield progress notifications: a change with empty `events`, sent when the revision has
   * advanced but no watched key has changed.
   */
  readonly progressNotify?: boolean;
  /** Called with the node's revision each time that a node begins to serve the watch. */
  readonly onConnect?: (revision: number) => void;
  /**
   * Called each time that the watch loses its connection to a node, or fails to open on a node. The
   * watch then looks for another node. The error's code is `unreachable`, or an access error such
   * as `unauthenticated`.
   */
  readonly onDisconnect?: (error: RequestError) => void;
  /**
   * How long the watch may stay disconnected, in ms, before it ends with an error. By default it
   * retries forever while no node is reachable, but gives up after 60 s if access is denied.
   */
  readonly timeoutMs?: number;
  /** Aborting it ends the watch with a RequestError `canceled`. */
  readonly signal?: AbortSignal;
}

/** A change to one key. */
export interface KeyEvent {
  readonly type: "put" | "delete";
  /** Set for a delete that happened because the key's TTL or lease ran out. */
  readonly reason?: "expired";
  /** For a delete, only `key` and `modRevision` are set. The other fields are 0 or empty. */
  readonly kv: StoredRecord;
  /**
   * The key's previous record. Null if `prevKv` was not requested, the key did not exist, or the
   * record has been compacted.
   */
  readonly prevKv: StoredRecord | null;
}

/** All events of one revision for the watched keys. */
export interface WatchChange {
  readonly revision: number;
  /** In the order in which they were applied. */
  readonly events: readonly KeyEvent[];
}

/**
 * A stream of changes to a set of keys, one value per revision: in order, without gaps or
 * duplicates. If its node fails or lags, the watch automatically resumes on another.
 *
 * It can end with these errors:
 * - `compacted`: the next change has been compacted. A new watch can start at the error's
 * `compactRevision`.
 * - `historyChanged`: the cluster was rebuilt or restored.
 * - `canceled` or `closed`.
 * - An authentication or permission error, if it occurs before the watch has opened, or if it
 * persists.
 *
 * A slow reader loses nothing and slows down no one else. The client buffers 1 MiB of changes per
 * watch and 64 MiB in total. Beyond that it closes the stream, and reopens it at the same revision
 * once the reader has caught up.
 */
export interface Watch<Change = WatchChange>
  extends AsyncIterableIterator<Change>, AsyncDisposable {
  /**
   * Resolves once a node has opened the watch, with the first revision that the watch covers. No
   * change is missed from then on. Rejects if the watch ends before it opens.
   */
  readonly opened: Promise<number>;
  /** All changes up to this revision have been delivered. 0 until the watch is open. */
  readonly revision: number;
  next(): Promise<IteratorResult<Change, undefined>>;
  /**
   * Ends the watch without an error. Leaving a `for await` loop early calls this, as does `await
   * using`.
   */
  return(): Promise<IteratorResult<Change, undefined>>;
}
