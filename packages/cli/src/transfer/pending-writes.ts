import { type QuorateClient, RequestError, type StoredRecord } from "@quorate/client/lib";

import type { KeyWithLineNumber } from "./read-keys.ts";
import type { ImportExpiry } from "./import-expiry.ts";

/**
 * Limits the range read that looks up a batch of keys: it may return this many records for each key
 * in the batch. If the read hits that limit, the keys that it did not find are read one by one.
 */
const SCANNED_RECORDS_PER_KEY_MAX = 4;

export interface CompareOptions {
  /** Whether existing keys keep their values. */
  readonly ifAbsent: boolean;
  /** Whether the values that would be overwritten are wanted. */
  readonly diff: boolean;
}

/** A key to put or delete, and what the store has for it. */
export interface PendingWrite {
  readonly key: KeyWithLineNumber;
  /** Absent if the key does not exist. */
  readonly stored?: Pick<StoredRecord, "modRevision" | "lease"> & {
    readonly hasSameValue: boolean;
    readonly valueBytes: number;
    /** Null without `diff`, because a batch of small values may replace large ones. */
    readonly value: Uint8Array | null;
  };
  readonly keepsLease?: boolean;
  readonly isDelete?: boolean;
}

/** What a batch of lines comes to. Lines that are in neither list match the store already. */
export interface BatchPlan {
  readonly pending: readonly PendingWrite[];
  /** The lines whose time has passed, and that delete nothing. */
  readonly expired: readonly KeyWithLineNumber[];
  /** Whether any key of the batch exists. */
  readonly someExist: boolean;
}

/** Compares a batch of lines, whose keys must differ, with the store. */
export async function planBatch(
  client: QuorateClient,
  keys: readonly KeyWithLineNumber[],
  expiry: ImportExpiry,
  options: CompareOptions,
): Promise<BatchPlan> {
  const diff = await readStored(client, keys, options.diff);
  const pending: PendingWrite[] = [];
  const expired: KeyWithLineNumber[] = [];
  const planWrite = async (write: PendingWrite): Promise<void> => {
    const { key, stored } = write;
    const effect = await expiry.effectOf(key);
    if (effect === "delete" && stored !== undefined) pending.push({ ...write, isDelete: true });
    else if (effect !== "put") expired.push(key);
    else if (stored === undefined) pending.push(write);
    else if (!options.ifAbsent) {
      const keepsLease = await expiry.suits(stored.lease, key);
      if (!keepsLease || !stored.hasSameValue) pending.push({ ...write, keepsLease });
    }
  };
  await Promise.all([...diff.existing, ...diff.unseen.map((key) => ({ key }))].map(planWrite));
  return { pending, expired, someExist: diff.existing.length > 0 };
}

async function readStored(
  client: QuorateClient,
  keys: readonly KeyWithLineNumber[],
  keepsValues: boolean,
): Promise<BatchDiff> {
  const diff = new BatchDiff(keys, keepsValues);
  const inOrder = keys.toSorted((one, other) => Buffer.compare(one.key, other.key));
  const last = inOrder.at(-1);
  if (last === undefined) return diff;
  const [first = last] = inOrder;
  // The keys are usually adjacent in the store too, so one range read finds them. The range's end
  // is exclusive, so the last key is read separately.
  const limit = SCANNED_RECORDS_PER_KEY_MAX * keys.length;
  const isComplete =
    first === last ||
    (await compareRange(client.range({ from: first.key, to: last.key }, { limit }), diff)) < limit;
  const keysToReadSingly = isComplete ? [last] : diff.unseen;
  await Promise.all(
    keysToReadSingly.map(async ({ key }) => {
      const { kvs } = await client.list(key);
      for (const stored of kvs) diff.compareWithStored(stored);
    }),
  );
  return diff;
}

/** Returns the number of records, or Infinity if the user may not read the whole range. */
async function compareRange(
  records: AsyncIterable<StoredRecord>,
  diff: BatchDiff,
): Promise<number> {
  let count = 0;
  try {
    for await (const stored of records) {
      diff.compareWithStored(stored);
      count += 1;
    }
    return count;
  } catch (error) {
    // The user may have rights to each key, but not to what lies between them.
    if (error instanceof RequestError && error.code === "permissionDenied") return Infinity;
    throw error;
  }
}

/** Compares a batch's keys with the stored records, as those are read. */
class BatchDiff {
  readonly existing: PendingWrite[] = [];
  readonly #keepsValues: boolean;
  readonly #unseen: Map<string, KeyWithLineNumber>;

  constructor(keys: readonly KeyWithLineNumber[], keepsValues: boolean) {
    this.#keepsValues = keepsValues;
    this.#unseen = new Map(keys.map((key) => [key.key.toString("latin1"), key]));
  }

  /** Keys for which no stored record has been seen. */
  get unseen(): KeyWithLineNumber[] {
    return [...this.#unseen.values()];
  }

  compareWithStored({ key: storedKey, value, lease, modRevision }: StoredRecord): void {
    const keyText = Buffer.from(storedKey).toString("latin1");
    const key = this.#unseen.get(keyText);
    if (key === undefined) return;
    this.#unseen.delete(keyText);
    const hasSameValue = key.value.equals(value);
    const kept = this.#keepsValues ? value : null;
    const stored = { modRevision, lease, hasSameValue, valueBytes: value.length, value: kept };
    this.existing.push({ key, stored });
  }
}
