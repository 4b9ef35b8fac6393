import type { ByteSource } from "../arguments/byte-argument.ts";
import type { StoredRecord } from "../values/stored-record.ts";
import type { InvalidValueError, Validator } from "./decoder.ts";

/**
 * The state of a {@link Mirror}, which is a local copy of a set of keys.
 * - `current`: a node sends the changes as they happen, and the copy is at most 6 s old.
 * - `disconnected`: the copy may be outdated. The mirror is reconnecting, is catching up, was
 * denied access, or awaits a quorum's confirmation of a stale load.
 * - `closed`: the copy is no longer updated.
 */
export type MirrorState = "current" | "disconnected" | "closed";

export interface MirrorOptions<Value = unknown> {
  /**
   * Parses each value as JSON, once per change. Pass a validator instead of `true` to also check
   * the value and infer its type. Readers get a frozen copy of the result. Instances of classes
   * other than `Map`, `Set` and `Date`, such as a `URL` or your own, are kept as they are.
   */
  readonly json?: true | Validator<Value, unknown>;
  /**
   * With `"stale"`, any member can serve the first load, so that a service can start while the
   * cluster has no quorum. The mirror is then `disconnected` until a quorum confirms its copy.
   * Default: `"linearizable"`.
   */
  readonly consistency?: "linearizable" | "stale";
  /** Implies `"stale"`, and limits how far behind the member that serves the first load may be. */
  readonly maxStalenessMs?: number;
  /**
   * Called once for each invalid value, including those of the first load. With this option, such
   * a key keeps the last valid value that the mirror has seen, until it is repaired or deleted.
   */
  readonly onInvalid?: (entry: InvalidEntry) => void;
  /** The timeout of each request that loads a page of keys, in ms. Default: the client's. */
  readonly timeoutMs?: number;
  /** Aborting it cancels the first load, or closes the mirror. */
  readonly signal?: AbortSignal;
  /**
   * Called with each new state and the error that caused it. It is also called in two cases where
   * the state may be unchanged: when access is denied, and after a cluster restore (with the error
   * `historyChanged`).
   */
  readonly onStateChange?: (state: MirrorState, error: Error | null) => void;
}

/** A key with a valid value. */
export interface MirrorEntry<Value> {
  /** The key as UTF-8. */
  readonly key: string;
  readonly value: Value;
  readonly record: StoredRecord;
}

/** A key whose value could not be parsed, or was rejected by the validator. */
export interface InvalidEntry {
  /** The key as UTF-8. */
  readonly key: string;
  readonly error: InvalidValueError;
  readonly record: StoredRecord;
  /** What readers get instead. Only with the option `onInvalid`, and if the mirror has seen a valid value. */
  readonly lastValid?: MirrorEntry<unknown>;
}

/**
 * A change to one key. `previous` is the key's old value, or undefined if the key was absent or had
 * no valid value.
 */
export type MirrorEvent<Value> = { readonly previous: Value | undefined } & (
  | ({ readonly type: "put" } & MirrorEntry<Value>)
  | ({ readonly type: "invalid" } & InvalidEntry)
  | {
      readonly type: "delete";
      readonly key: string;
      /** Set if the key's TTL or lease ran out. A mirror that had to reload does not know. */
      readonly reason?: "expired";
    }
);

/** The difference between a mirror's contents at two points in time. */
export interface MirrorChange<Value> {
  /** The mirror's revision after the change. */
  readonly revision: number;
  /** At most one for each key, in key order. */
  readonly events: readonly MirrorEvent<Value>[];
  /**
   * Whether the cluster was rebuilt or restored since the previous change. If so, earlier revisions
   * cannot be compared with the new ones.
   */
  readonly historyChanged: boolean;
}

/** The changes of a mirror, for a `for await` loop. */
export interface MirrorChangeStream<Value>
  extends AsyncIterableIterator<MirrorChange<Value>>, AsyncDisposable {
  next(): Promise<IteratorResult<MirrorChange<Value>, undefined>>;
  /** Ends the stream, but not the mirror. Leaving a loop early calls this, as does `await using`. */
  return(): Promise<IteratorResult<MirrorChange<Value>, undefined>>;
}

/**
 * A local copy of a set of keys, with synchronous reads. It always equals the store at
 * {@link revision}, so reads with no `await` between them see all of a transaction or none of it.
 * It follows the store through failovers, restarts, compactions and restores until it is closed.
 * The one exception to equality is a value that the option `onInvalid` keeps. All readers get the
 * same values, so these are read-only: `structuredClone` one to edit it. Bytes are copied at each
 * access, so read them into a variable before a loop.
 */
export interface Mirror<Value = StoredRecord> extends AsyncDisposable {
  /**
   * The store revision that the copy reflects. It only increases, unless the cluster is rebuilt or
   * restored.
   */
  readonly revision: number;
  /**
   * Whether the copy is being kept up to date. Reads work in every state. This field and
   * {@link ageMs} are accurate even right after this process was paused.
   */
  readonly state: MirrorState;
  /**
   * How stale the copy may be, in ms: it has every write that was acknowledged more than this long
   * ago. This is an upper bound, and is usually below 3,000. After a stale load it is Infinity,
   * until a quorum confirms the copy.
   */
  readonly ageMs: number;
  /** Why the mirror is disconnected or closed. Null if it is current, or {@link close} was called. */
  readonly error: Error | null;
  /** The number of keys, including those with invalid values. */
  readonly size: number;
  /**
   * The value of `key`, which includes the prefix, or undefined if there is no such key.
   *
   * @throws RequestError `invalid` if the key is not among the mirrored ones, or an
   *   {@link InvalidValueError} if its value is invalid and `onInvalid` has kept no earlier one.
   */
  get(key: ByteSource): Value | undefined;
  /** Whether `key` exists, even with an invalid value. */
  has(key: ByteSource): boolean;
  /** The keys with valid or kept values, in key order. Later changes do not affect the array. */
  entries(): readonly MirrorEntry<Value>[];
  /** The keys with invalid values, in key order. */
  invalidEntries(): readonly InvalidEntry[];
  /**
   * Streams the changes that happen after this call, for a `for await` loop. If the mirror has to
   * reload all keys, the difference from its old copy arrives as a change.
   * Unread changes are merged, so even a slow loop makes the mirror retain at most one old value
   * per key. The loop ends with {@link close} or when the client is closed, and fails with
   * `canceled` if a signal aborts.
   */
  changes(options?: { readonly signal?: AbortSignal }): MirrorChangeStream<Value>;
  /**
   * Resolves once the mirror has reached `revision`, such as that of your own write. If that
   * revision changed none of the mirrored keys, the mirror learns of it from the node's next
   * progress report. Rejects with `historyChanged` if the cluster is rebuilt or restored during the
   * wait.
   */
  waitFor(
    revision: number,
    options?: { readonly timeoutMs?: number; readonly signal?: AbortSignal },
  ): Promise<void>;
  /** Stops updating the copy. Its contents stay readable. */
  close(): Promise<void>;
}
