/*
 * Transactions with optimistic concurrency control. The user's function reads from one revision,
 * and its writes commit only if everything it read is unchanged. The transaction therefore behaves
 * as if it had run entirely at the moment of its commit. If it wrote nothing, it behaves as if it
 * had run at the revision that it read.
 */
import { invalidArgument } from "../arguments/invalid-argument.ts";
import { toRequestOptions } from "../store/call-scope.ts";
import { PassedOptions } from "../arguments/options-argument.ts";
import type { ClientDependencies } from "../locks/holder.ts";
import { type Conflict, RetriedCall, TRANSACT_OPTIONS } from "./retried-call.ts";
import { type ByteSource, keyArgument, valueArgument } from "../arguments/byte-argument.ts";
import { isUnbounded, type Keys, parseKeysArgument } from "../values/keys.ts";
import { storedRecord, type StoredRecord } from "../values/stored-record.ts";
import type { PutOptions } from "../store/write-options.ts";
import {
  ENTRY_DATA_MAX_BYTES,
  durationOfId,
  type KeyRange,
  LIMITS,
  StoredDigits,
} from "@quorate/wire";
import { UNCONDITIONAL_WRITE_RULES, COMMON_PUT_RULES } from "../arguments/foreign-options.ts";
import type { ClientCalls } from "../connection/client-calls.ts";
import { RequestError } from "../runtime/request-error.ts";
import { deleteRange, put as putOperation } from "../store/operations.ts";
import type { Step } from "../store/step.ts";
import type { Branches } from "../store/transaction.ts";
import { quotedKey, requireExactJson } from "./decoder.ts";
import { keyId, TxReads } from "./tx-reads.ts";
import { type Expiry, EXPIRY_OPTIONS, expiryOptions } from "../store/ttl-options.ts";
import type { OrDefault } from "../arguments/or-default.ts";

/**
 * The most conditions or operations that any cluster allows in a transaction. The leader also
 * enforces its own `max-txn-ops`.
 */
const TXN_OPERATIONS_MAX: number = LIMITS.longTransactionOperations.value;
const PUT_OPTION_RULES = [...COMMON_PUT_RULES, ...UNCONDITIONAL_WRITE_RULES];
/**
 * A commit normally has extra reads (probes) in its failure branch, to find out which keys
 * conflicted. The probes repeat the key of every condition, which makes the request bigger. A
 * commit above this size is sent without them.
 */
const CONFLICT_PROBES_MAX_COMMIT_BYTES: number = ENTRY_DATA_MAX_BYTES / 4;

export interface TransactOptions {
  /**
   * Timeout in ms for all attempts together, including the time that the function takes. Default:
   * the client's `timeoutMs`, which restarts whenever the call advances in the client's queue for a
   * contended key.
   */
  readonly timeoutMs?: number;
  /** The maximum number of times that the function runs. Default: as many as the timeout allows. */
  readonly maxAttempts?: number;
  /**
   * Aborting it fails the call with `canceled`. The commit may already have been sent, so check the
   * error's `outcome`.
   */
  readonly signal?: AbortSignal;
}

export interface TxListOptions {
  /** Maximum number of keys. Default 0: all. */
  readonly limit?: number;
}

export type TxPutOptions = Pick<PutOptions, "lease" | "ttlMs" | "keepTtl" | "ignoreLease">;

/**
 * One attempt of a transaction. Its reads see the store at one revision, plus its own writes. Those
 * writes are not committed yet, so their `createRevision`, `modRevision` and `version` are all 0.
 */
export interface Tx {
  /** Counts from 1. */
  readonly attempt: number;
  /** Aborts when the call times out or is canceled, or the client closes. */
  readonly signal: AbortSignal;
  /** Reads a key. The transaction conflicts if the key is then created, changed or deleted. */
  get(key: ByteSource): Promise<{ readonly found: StoredRecord | null }>;
  /**
   * Reads a set of keys, in key order. The transaction conflicts if a key in the set is then
   * created, changed or deleted. If `limit` truncates the result, the keys beyond the limit cause
   * no conflict.
   */
  list(
    keys: Keys,
    options?: OrDefault<TxListOptions>,
  ): Promise<{ readonly kvs: readonly StoredRecord[] }>;
  /** Sets a key when the transaction commits. */
  put(key: ByteSource, value: ByteSource, options?: OrDefault<TxPutOptions>): void;
  /** Deletes a key when the transaction commits. */
  delete(key: ByteSource): void;
}

export async function transact<Result>(
  deps: ClientDependencies,
  run: (tx: Tx) => Result | Promise<Result>,
  options: OrDefault<TransactOptions>,
): Promise<Result> {
  if (typeof run !== "function") throw invalidArgument("transaction", run, "a function of tx");
  const call = new RetriedCall(deps.calls, new PassedOptions(options, TRANSACT_OPTIONS));
  return await call.run(null, () => runOnce(deps, call, run));
}

async function runOnce<Result>(
  { calls, writes }: ClientDependencies,
  call: RetriedCall,
  run: (tx: Tx) => Result | Promise<Result>,
): Promise<{ readonly result: Result } | Conflict> {
  const tx = new TxAttempt(calls, call);
  let result: Result;
  try {
    result = await call.runCallback(() => run(tx));
  } catch (error) {
    if (tx.reads.compactionConflict !== null && !call.signal.aborted) {
      return tx.reads.compactionConflict;
    }
    throw error;
  } finally {
    tx.end();
  }
  if (tx.reads.compactionConflict !== null) return tx.reads.compactionConflict;
  if (!tx.prepareCommit()) return { result };
  // The signal aborts if the cluster was restored from a backup, or recovered after losing its
  // quorum. Do not commit then: such a cluster reuses revision numbers, so the conditions could
  // match values that this attempt never read.
  call.signal.throwIfAborted();
  const commit = await writes
    .txn(tx.buildCommit(), toRequestOptions(call.remainingLimits()))
    .catch((error: unknown) => {
      throw tx.explainError(error);
    });
  return commit.succeeded ? { result } : tx.reads.buildConflict(commit.responses);
}

interface Write {
  readonly key: Uint8Array;
  /** Null: the key is deleted. */
  readonly put: Put | null;
}

interface Put extends Expiry {
  readonly value: Uint8Array;
}

/** Records what the function reads and writes, and turns that into one conditional transaction. */
class TxAttempt implements Tx {
  readonly attempt: number;
  readonly reads: TxReads;
  readonly signal: AbortSignal;
  readonly #writes = new Map<string, Write>();
  readonly #digits = new StoredDigits();
  #hasEnded = false;

  constructor(calls: ClientCalls, call: RetriedCall) {
    this.attempt = call.attemptNumber;
    this.reads = new TxReads(calls, call);
    this.signal = call.signal;
  }

  async get(key: ByteSource, options?: unknown): Promise<{ readonly found: StoredRecord | null }> {
    requireNoOptions(options);
    const { kvs } = await this.list(keyArgument(key));
    return { found: kvs[0] ?? null };
  }

  async list(
    keys: Keys,
    options?: OrDefault<TxListOptions>,
  ): Promise<{ readonly kvs: readonly StoredRecord[] }> {
    this.#requireOpen();
    const limit = limitOption(options);
    const range = parseKeysArgument(keys, options);
    // Copy the buffered writes before awaiting: a write that follows this call must not show in its
    // result.
    const bufferedWrites = new Map([...this.#writes].filter(([, { key }]) => contains(range, key)));
    const isBufferedKey = range.rangeEnd.byteLength === 0 && bufferedWrites.size > 0;
    const deletedCount =
      limit === 0 ? 0 : [...bufferedWrites.values()].filter(({ put }) => put === null).length;
    const readLimit = Math.min(limit + deletedCount, Number.MAX_SAFE_INTEGER);
    const stored = isBufferedKey ? [] : await this.reads.read(range, readLimit);
    const kvs = stored.filter(({ key }) => !bufferedWrites.has(keyId(key)));
    for (const { key, put } of bufferedWrites.values()) {
      if (put !== null) kvs.push(uncommittedRecord(key, put));
    }
    kvs.sort((a, b) => Buffer.compare(a.key, b.key));
    return {
      kvs: (limit === 0 ? kvs : kvs.slice(0, limit)).map((record) => this.#withExactJson(record)),
    };
  }

  put(key: ByteSource, value: ByteSource, options?: OrDefault<TxPutOptions>): void {
    this.#requireOpen();
    const keyBytes = keyArgument(key);
    const valueBytes = valueArgument(this.#withStoredDigits(keyBytes, value));
    let expiry = expiryOptions(new PassedOptions(options, EXPIRY_OPTIONS, PUT_OPTION_RULES));
    const earlierWrite = this.#writes.get(keyId(keyBytes));
    // If this attempt has already written the key, `keepTtl` means the expiry of that write. Copy
    // it, because only the last write of a key is sent.
    if (earlierWrite !== undefined && expiry.ignoreLease) {
      if (earlierWrite.put === null) {
        const message = `keepTtl and ignoreLease need a key, but the transaction deleted ${quotedKey(keyBytes)}`;
        throw new RequestError("keyNotFound", "notApplied", { message });
      }
      expiry = earlierWrite.put;
    }
    this.#writes.set(keyId(keyBytes), { key: keyBytes, put: { ...expiry, value: valueBytes } });
  }

  delete(key: ByteSource, options?: unknown): void {
    this.#requireOpen();
    requireNoOptions(options);
    const keyBytes = keyArgument(key);
    this.#writes.set(keyId(keyBytes), { key: keyBytes, put: null });
  }

  /** Call once the user's function has returned or thrown. Later reads and writes are refused. */
  end(): void {
    this.#hasEnded = true;
  }

  /**
   * Checks that the attempt can be committed. Returns false if there is nothing to commit.
   * @throws RequestError `invalid`, `tooManyOperations` or `tooLarge`.
   */
  prepareCommit(): boolean {
    // Refuse to commit while a read is pending: the writes that depend on that read would be
    // missing from the commit.
    if (this.reads.pendingCount > 0) {
      throw misuseError("returned before one of its reads had finished");
    }
    const writes = [...this.#writes.values()];
    if (writes.length === 0) return false;
    requireAtMost("tooManyOperations", writes.length, TXN_OPERATIONS_MAX, "writes # keys");
    const readsMessage = "writes, and has read # keys and ranges, counting each key in a range";
    requireAtMost(
      "tooManyOperations",
      this.reads.conditions.length,
      TXN_OPERATIONS_MAX,
      readsMessage,
    );
    requireAtMost("tooLarge", sizeOf(writes), ENTRY_DATA_MAX_BYTES, "writes # bytes");
    return true;
  }

  /**
   * Adds the numbers of keys written and read to a `tooManyOperations` error. Reads become
   * conditions of the commit, so the user may not realize that they count towards the limit.
   */
  explainError(error: unknown): unknown {
    if (!(error instanceof RequestError) || error.code !== "tooManyOperations") return error;
    const message = `the transaction writes ${this.#writes.size} keys, and has read ${this.reads.conditions.length} keys and ranges, counting each key in a range; ${error.message}`;
    return new RequestError(error.code, error.outcome, { message, attempts: error.attempts });
  }

  buildCommit(): Branches<Step<unknown>[], ReturnType<TxReads["conflictProbes"]>> {
    const success = [...this.#writes.values()].map(({ key, put }) => {
      if (put === null) return deleteRange(key);
      return putOperation(key, put.value, { lease: put.lease, ignoreLease: put.ignoreLease });
    });
    const compare = this.reads.conditions;
    const sizeBytes = compare.reduce(
      (sum, { key, rangeEnd }) => sum + key.length + rangeEnd.length,
      sizeOf([...this.#writes.values()]),
    );
    const failure =
      sizeBytes <= CONFLICT_PROBES_MAX_COMMIT_BYTES ? this.reads.conflictProbes() : [];
    return { compare, success, failure };
  }

  /** What a transaction parses, it may write back. */
  #withExactJson(record: StoredRecord): StoredRecord {
    const json = (): unknown => {
      requireExactJson(record);
      const parsed = storedRecord(record).json();
      this.#digits.record(keyId(record.key), record.text());
      return parsed;
    };
    return Object.defineProperty(record, "json", { value: json });
  }

  /** Bytes stay as they are, because they may be a copy of another value, or signed. */
  #withStoredDigits(key: Uint8Array, value: ByteSource): ByteSource {
    if (!this.#digits.isNeeded || typeof value !== "string") return value;
    return this.#digits.restore(keyId(key), value);
  }

  #requireOpen(): void {
    this.signal.throwIfAborted();
    if (this.#hasEnded) throw misuseError("has already returned");
  }
}

/**
 * Rejects options for `tx.get` and `tx.delete`. A JavaScript program may pass some, because
 * `client.get` and `client.delete` accept them.
 */
function requireNoOptions(options: unknown): void {
  if (options === undefined || options === null) return;
  throw invalidArgument("options", options, "none, because only tx.put and tx.list take options");
}

/**
 * Returns the limit, or 0 for none. Rejects the other options of `client.list`, because ignoring
 * them would give a wrong result.
 */
function limitOption(options: OrDefault<TxListOptions> | undefined): number {
  const limit = new PassedOptions(options, ["limit"]).integer("limit", 0) ?? 0;
  const unsupportedOption = Object.keys(options ?? {}).find((name) => name !== "limit");
  if (unsupportedOption === undefined) return limit;
  throw invalidArgument("options", unsupportedOption, "limit, the only option of tx.list");
}

function sizeOf(writes: readonly Write[]): number {
  return writes.reduce((sum, { key, put }) => sum + key.length + (put?.value.length ?? 0), 0);
}

function misuseError(mistake: string): RequestError {
  const message = `the transaction's function ${mistake}: await everything that uses tx inside it`;
  return new RequestError("invalid", "notApplied", { message });
}

/**
 * Throws if `count` exceeds `max`. In the error message, the `#` in `messageTemplate` is replaced
 * by `count`.
 */
function requireAtMost(
  code: "tooManyOperations" | "tooLarge",
  count: number,
  max: number,
  messageTemplate: string,
): void {
  if (count <= max) return;
  const message = `the transaction ${messageTemplate.replace("#", String(count))}; the limit is ${max}: split it into several`;
  throw new RequestError(code, "notApplied", { message });
}

function contains({ key: rangeStart, rangeEnd }: KeyRange, key: Uint8Array): boolean {
  if (rangeEnd.byteLength === 0) return Buffer.compare(rangeStart, key) === 0;
  return (
    Buffer.compare(rangeStart, key) <= 0 &&
    (isUnbounded(rangeEnd) || Buffer.compare(key, rangeEnd) < 0)
  );
}

/** The record of a write that is not committed yet. */
export function uncommittedRecord(
  key: Uint8Array,
  { value, lease }: Pick<Put, "value" | "lease">,
): StoredRecord {
  // A TTL becomes a time only when it is committed.
  const shownLease = durationOfId(lease) === null ? lease : null;
  const revisions = { createRevision: 0, modRevision: 0, version: 0 };
  return storedRecord({ key, value, ...revisions, lease: shownLease });
}
