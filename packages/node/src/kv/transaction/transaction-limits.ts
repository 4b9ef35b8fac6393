import type { Transaction } from "@quorate/wire";
import { BODY_VALUES_MAX, FRAME_BODY_MAX_BYTES, LIMITS } from "@quorate/wire";
import type { StoreRefusal } from "../commands/kv-result.ts";
import { hasFeature, type StoreLevel } from "../primitives/features.ts";
import { isLongTransaction } from "./transaction-size.ts";

/**
 * Limits on the cost of a transaction. Exceeding a limit changes the transaction's result, so all
 * members must use the same limits, whatever their release. Limits therefore change only with the
 * store level.
 */
export interface CostLimits {
  /**
   * The store's fixed limit on operations. A member's `max-txn-ops` setting must not affect how a
   * log entry is applied.
   */
  readonly operations: number;
  /**
   * If true, `LIMITS.scannedKeys` applies to keys scanned by reads, conditions and deletes. If
   * false, it applies only to keys scanned by reads.
   */
  readonly countsEveryScan: boolean;
  readonly deletedKeys: number;
  readonly records: number;
  /** The maximum number of MessagePack values in the reply. */
  readonly replyValues: number;
}

/**
 * Together, a transaction's conditions and deletes may scan this many times the number of keys in
 * the store. Only the keys scanned beyond that count towards `LIMITS.rescannedKeys`.
 */
export const UNCHARGED_FULL_SCANS = 3;

/** The limits for stores below level 7, which lack the `largeRevisions` feature. */
export const LEGACY_LIMITS: CostLimits = {
  operations: LIMITS.transactionOperations.value,
  countsEveryScan: true,
  deletedKeys: 20_000,
  records: LIMITS.returnedRecords.value,
  replyValues: BODY_VALUES_MAX,
};
const DEFAULT_LIMITS: CostLimits = {
  ...LEGACY_LIMITS,
  countsEveryScan: false,
  deletedKeys: Infinity,
};
/**
 * Higher limits for transactions with more operations than the default `max-txn-ops`. Shorter
 * transactions keep the default limits, because they may come from clients without the capability
 * `large-revisions`, which cannot decode such long replies.
 */
const LONG_TRANSACTION_LIMITS: CostLimits = {
  ...DEFAULT_LIMITS,
  operations: LIMITS.longTransactionOperations.value,
  records: LIMITS.longReturnedRecords.value,
  replyValues: LIMITS.transactionFrameValues.value,
};

export function limitsOf(
  store: { readonly level: StoreLevel },
  transaction: Transaction,
): CostLimits {
  if (!hasFeature(store, "largeRevisions")) return LEGACY_LIMITS;
  return isLongTransaction(transaction) ? LONG_TRANSACTION_LIMITS : DEFAULT_LIMITS;
}

/**
 * The cost of a transaction. It is limited because reads hold all their keys in memory, and the
 * reply must fit in one frame.
 */
export interface TransactionCost {
  /** The number of keys scanned. {@link CostLimits.countsEveryScan} says which scans count. */
  keys: number;
  /**
   * The number of keys scanned by conditions and deletes, minus a free allowance of
   * {@link UNCHARGED_FULL_SCANS} times the store's key count. Negative until the allowance is used
   * up. If `countsEveryScan` is set, these scans are added to `keys` instead.
   */
  excessScannedKeys: number;
  deletedKeys: number;
  /** The number of key-value records in the reply. */
  records: number;
  /** The total size of the keys and values in the reply. */
  recordBytes: number;
  /** The number of MessagePack values that encode the operations' results, excluding the records. */
  stepValues: number;
}

/** The number of MessagePack values that encode one record. */
export const MSGPACK_VALUES_PER_RECORD = 7;
/**
 * The number of MessagePack values that encode each kind of step, without its records. A step is
 * one operation's result in a TxnReply.
 */
export const MSGPACK_VALUES_PER_STEP = { put: 3, range: 5, deleteRange: 4, txn: 4 } as const;
/** MessagePack values in a TxnReply apart from its steps, with a margin for future fields. */
const ENVELOPE_MSGPACK_VALUES = 16;

export function noCost(): TransactionCost {
  return {
    keys: 0,
    excessScannedKeys: 0,
    deletedKeys: 0,
    records: 0,
    recordBytes: 0,
    stepValues: 0,
  };
}

/** Returns a refusal if `cost` exceeds a limit, and otherwise null. */
export function checkCost(cost: TransactionCost, limits: CostLimits): StoreRefusal | null {
  const { keys, deletedKeys, records, recordBytes, stepValues } = cost;
  if (deletedKeys > limits.deletedKeys) {
    return tooLarge(`one request can delete at most ${limits.deletedKeys} keys`);
  }
  if (keys > LIMITS.scannedKeys.value) {
    return tooLarge(`one request can scan at most ${LIMITS.scannedKeys.value} keys`);
  }
  if (cost.excessScannedKeys > LIMITS.rescannedKeys.value) {
    return tooLarge(
      `the conditions and deletes of one request can scan the store ${UNCHARGED_FULL_SCANS} times, and ${LIMITS.rescannedKeys.value} more keys`,
    );
  }
  if (records > limits.records) {
    return tooLarge(`one request can return at most ${limits.records} records`, deletedKeys > 0);
  }
  if (recordBytes > LIMITS.returnedBytes.value) {
    return tooLarge(
      `one request can return at most ${LIMITS.returnedBytes.value} bytes of keys and values`,
      deletedKeys > 0,
    );
  }
  if (
    ENVELOPE_MSGPACK_VALUES + stepValues + records * MSGPACK_VALUES_PER_RECORD <=
    limits.replyValues
  ) {
    return null;
  }
  return tooLarge("the reply would have too many records and nested operations");
}

/** Whether a reply of this cost is certain not to fit into a frame. */
export function exceedsFrame({ records, recordBytes }: TransactionCost): boolean {
  return (
    records * MSGPACK_VALUES_PER_RECORD > BODY_VALUES_MAX || recordBytes > FRAME_BODY_MAX_BYTES
  );
}

/**
 * Builds the refusal for an exceeded limit. `limitText` should say "request" and not "transaction",
 * because the client also sends a plain deleteRange as a transaction.
 */
function tooLarge(limitText: string, mayReturnPrevKv = false): StoreRefusal {
  const prevKvHint = mayReturnPrevKv ? ", or delete without previous values (prev_kv, prevKv)" : "";
  return { code: "tooLarge", message: `${limitText}: split the request${prevKvHint}` };
}
