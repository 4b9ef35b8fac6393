import {
  type Compare,
  ENTRY_DATA_MAX_BYTES,
  type KeyRange,
  type LeaseId,
  LIMITS,
} from "@quorate/wire";
import { type ByteSource, keyArgument, valueArgument } from "../arguments/byte-argument.ts";
import { UNCONDITIONAL_MISREADINGS, VALUE_MISREADINGS } from "../arguments/foreign-options.ts";
import { invalidArgument } from "../arguments/invalid-argument.ts";
import { optionsOf } from "../store/limits-left.ts";
import { PassedOptions } from "../arguments/options-argument.ts";
import { RequestError } from "../runtime/request-error.ts";
import { compare } from "../store/compare.ts";
import { isUnbounded, type Keys, keysArgument, keysOf } from "../values/keys.ts";
import { leaseArgument } from "../store/lease-argument.ts";
import type { ListResult } from "../store/list.ts";
import { deleteRange, put as putOperation } from "../store/operations.ts";
import type { Reads } from "../store/reads.ts";
import { type StoredRecord, storedRecord } from "../values/stored-record.ts";
import type { Branches } from "../store/transaction.ts";
import type { CallScope } from "../store/call-scope.ts";
import { quotedKey } from "./decoder.ts";
import type { Tx, TxPutOptions } from "./transact-options.ts";
import { ttlOption } from "../store/ttl-leases.ts";

/** The store's limit on the conditions of a transaction, and on its operations. */
const STEPS_MAX: number = LIMITS.transactionOperations.value;
const PUT_OPTIONS = ["lease", "ignoreLease", "ttlMs"];
const PUT_MISREADINGS = [...VALUE_MISREADINGS, ...UNCONDITIONAL_MISREADINGS];
const KEYS_SHOWN = 3;

interface Write {
  readonly key: Uint8Array;
  /** Null: the key is deleted. */
  readonly put: Put | null;
}

interface Put {
  readonly value: Uint8Array;
  readonly lease: LeaseId | null;
  readonly ignoreLease: boolean;
  readonly ttlMs: number | null;
}

/** Records what the function reads and writes, and turns that into one conditional transaction. */
export class TxAttempt implements Tx {
  readonly attempt: number;
  /** The snapshot is gone. The attempt is void, even if the function caught the read's error. */
  isCompacted = false;
  readonly #reads: Reads;
  readonly #scope: CallScope;
  /** Together they hold if everything that was read is still the same. */
  readonly #conditions = new Map<string, Compare>();
  readonly #writes = new Map<string, Write>();
  /** The read that fixes the snapshot's revision. */
  #first: Promise<ListResult> | null = null;
  #pendingReads = 0;
  #isOver = false;

  constructor(reads: Reads, scope: CallScope, attempt: number) {
    this.attempt = attempt;
    this.#reads = reads;
    this.#scope = scope;
  }

  get signal(): AbortSignal {
    return this.#scope.signal;
  }

  async get(key: ByteSource, options?: unknown): Promise<{ readonly found: StoredRecord | null }> {
    const { kvs } = await this.list(keyArgument(key), options);
    return { found: kvs[0] ?? null };
  }

  async list(keys: Keys, options?: unknown): Promise<{ readonly kvs: readonly StoredRecord[] }> {
    this.#requireOpen();
    refuseOptions(options);
    const range = keysArgument(keys);
    // Taken now: a write that follows this call must not show in its result.
    const own = new Map([...this.#writes].filter(([, { key }]) => contains(range, key)));
    const isKnown = range.rangeEnd.byteLength === 0 && own.size > 0;
    const stored = isKnown ? [] : await this.#read(range);
    const kvs = stored.filter(({ key }) => !own.has(nameOf(key)));
    for (const { key, put } of own.values()) if (put !== null) kvs.push(draftOf(key, put));
    return { kvs: kvs.sort((a, b) => Buffer.compare(a.key, b.key)) };
  }

  put(key: ByteSource, value: ByteSource, options?: TxPutOptions): void {
    this.#requireOpen();
    const [keyBytes, valueBytes] = [keyArgument(key), valueArgument(value)];
    let expiry = expiryOptions(new PassedOptions(options, PUT_OPTIONS, PUT_MISREADINGS));
    const earlier = this.#writes.get(nameOf(keyBytes));
    // Only the last write of a key is sent, so the lease to keep is that of the write it replaces.
    if (earlier !== undefined && expiry.ignoreLease) {
      if (earlier.put === null) {
        const message = `ignoreLease needs a key, but the transaction deleted ${quotedKey(keyBytes)}`;
        throw new RequestError("keyNotFound", "notApplied", { message });
      }
      expiry = earlier.put;
    }
    this.#writes.set(nameOf(keyBytes), { key: keyBytes, put: { ...expiry, value: valueBytes } });
  }

  delete(key: ByteSource, options?: unknown): void {
    this.#requireOpen();
    refuseOptions(options);
    const keyBytes = keyArgument(key);
    this.#writes.set(nameOf(keyBytes), { key: keyBytes, put: null });
  }

  /** The function has settled. */
  end(): void {
    this.#isOver = true;
  }

  /**
   * The TTLs that {@link branches} needs leases for, or null if there is nothing to commit.
   *
   * @throws RequestError `invalid`, `tooManyOperations` or `tooLarge`.
   */
  prepare(): readonly number[] | null {
    // The writes that depend on that read would be lost, and the others committed without them.
    if (this.#pendingReads > 0) throw misuseError("returned before one of its reads had finished");
    const writes = [...this.#writes.values()];
    if (writes.length === 0) return null;
    requireAtMost("tooManyOperations", writes.length, STEPS_MAX, "writes # keys");
    const reads = "writes, and has read # keys and ranges, counting each key in a range";
    requireAtMost("tooManyOperations", this.#conditions.size, STEPS_MAX, reads);
    const sizeBytes = writes.reduce(
      (sum, { key, put }) => sum + key.length + (put?.value.length ?? 0),
      0,
    );
    requireAtMost("tooLarge", sizeBytes, ENTRY_DATA_MAX_BYTES, "writes # bytes");
    return writes.flatMap(({ put }) => put?.ttlMs ?? []);
  }

  branches(leaseOf: (ttlMs: number) => LeaseId): Branches {
    const success = [...this.#writes.values()].map(({ key, put }) => {
      if (put === null) return deleteRange(key);
      const lease = put.ttlMs === null ? put.lease : leaseOf(put.ttlMs);
      return putOperation(key, put.value, { lease, ignoreLease: put.ignoreLease });
    });
    return { compare: [...this.#conditions.values()], success };
  }

  /** The keys that were read, for an error message. */
  describeReads(): string {
    const conditions = [...this.#conditions.values()];
    const shown = conditions
      .slice(0, KEYS_SHOWN)
      .map(({ key, rangeEnd }) =>
        rangeEnd.byteLength === 0 ? quotedKey(key) : `the range from ${quotedKey(key)}`,
      );
    return shown.join(", ") + (conditions.length > KEYS_SHOWN ? ", …" : "");
  }

  async #read(range: KeyRange): Promise<readonly StoredRecord[]> {
    this.#pendingReads += 1;
    try {
      const { kvs, revision } = await this.#readSnapshot(keysOf(range));
      // This condition finds every put in the range. A deleted key needs one of its own.
      const name = `${nameOf(range.key)} ${nameOf(range.rangeEnd)}`;
      const isOneKey = range.rangeEnd.byteLength === 0;
      if (!isOneKey || kvs.length === 0) {
        this.#conditions.set(name, compare(keysOf(range), "mod", "<", revision + 1));
      }
      for (const { key, modRevision } of kvs) {
        this.#conditions.set(`${nameOf(key)} `, compare(key, "mod", "=", modRevision));
      }
      return kvs;
    } catch (error) {
      if (error instanceof RequestError && error.code === "compacted") this.isCompacted = true;
      throw error;
    } finally {
      this.#pendingReads -= 1;
    }
  }

  async #readSnapshot(keys: Keys): Promise<Pick<ListResult, "kvs" | "revision">> {
    if (this.#first === null) {
      this.#first = this.#reads.list(keys, optionsOf(this.#scope.left()));
      return await this.#first;
    }
    const { revision } = await this.#first;
    // The store was empty. In a request, revision 0 would mean the current one.
    if (revision === 0) return { kvs: [], revision };
    // All nodes hold the same data at a given revision, so this read needs no quorum.
    const options = { ...optionsOf(this.#scope.left()), revision, consistency: "stale" } as const;
    return { kvs: (await this.#reads.list(keys, options)).kvs, revision };
  }

  #requireOpen(): void {
    this.signal.throwIfAborted();
    if (this.#isOver) throw misuseError("has already returned");
  }
}

function expiryOptions(passed: PassedOptions): Omit<Put, "value"> {
  const lease = passed.get("lease");
  return {
    ttlMs: ttlOption(passed),
    lease: lease === null ? null : leaseArgument("lease", lease),
    ignoreLease: passed.flag("ignoreLease", false),
  };
}

/** The client's methods of the same names take options, so a JavaScript program may pass some. */
function refuseOptions(options: unknown): void {
  if (options === undefined || options === null) return;
  throw invalidArgument("options", options, "none, because only tx.put takes options");
}

function misuseError(what: string): RequestError {
  const message = `the transaction's function ${what}: await everything that uses tx inside it`;
  return new RequestError("invalid", "notApplied", { message });
}

function requireAtMost(
  code: "tooManyOperations" | "tooLarge",
  count: number,
  max: number,
  what: string,
): void {
  if (count <= max) return;
  const message = `the transaction ${what.replace("#", String(count))}; the limit is ${max}: split it into several`;
  throw new RequestError(code, "notApplied", { message });
}

function contains({ key: first, rangeEnd }: KeyRange, key: Uint8Array): boolean {
  if (rangeEnd.byteLength === 0) return Buffer.compare(first, key) === 0;
  return (
    Buffer.compare(first, key) <= 0 && (isUnbounded(rangeEnd) || Buffer.compare(key, rangeEnd) < 0)
  );
}

function draftOf(key: Uint8Array, { value, lease }: Put): StoredRecord {
  return storedRecord({ key, value, createRevision: 0, modRevision: 0, version: 0, lease });
}

function nameOf(key: Uint8Array): string {
  return Buffer.from(key).toString("hex");
}
