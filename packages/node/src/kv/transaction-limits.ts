import { BODY_VALUES_MAX, FRAME_BODY_MAX_BYTES } from "@quorate/wire";
import type { StoreRefusal } from "./commands/kv-result.ts";

/**
 * The cost of a transaction. It is limited because every member applies it in one event loop
 * iteration, and the reply is one frame.
 */
export interface TransactionCost {
  /** Keys that its conditions, reads and deletes scan. */
  keys: number;
  deleted: number;
  /** Records in its reply. */
  records: number;
  /** Bytes of their keys and values. */
  recordBytes: number;
  /** MessagePack values of its reply, apart from the records. */
  stepValues: number;
}

export const TRANSACTION_KEYS_MAX = 100_000;
const DELETED_MAX = 20_000;
const RECORDS_MAX = 8000;
const RECORD_BYTES_MAX: number = 6 * 1024 * 1024;

/**
 * Number of MessagePack values in a record, and in each kind of TxnReply step without its records.
 */
const RECORD_VALUES = 7;
export const STEP_VALUES = { put: 3, range: 5, deleteRange: 4, txn: 4 } as const;
/** MessagePack values in a TxnReply apart from its steps, with a margin for future fields. */
const ENVELOPE_VALUES = 16;

export function noCost(): TransactionCost {
  return { keys: 0, deleted: 0, records: 0, recordBytes: 0, stepValues: 0 };
}

/** Returns a refusal if `cost` exceeds a limit in docs/reference/store.md, and otherwise null. */
export function refuseCost(cost: TransactionCost): StoreRefusal | null {
  const { keys, deleted, records, recordBytes, stepValues } = cost;
  if (keys > TRANSACTION_KEYS_MAX) {
    return tooLarge(`one request can scan at most ${TRANSACTION_KEYS_MAX} keys`);
  }
  if (deleted > DELETED_MAX) return tooLarge(`one request can delete at most ${DELETED_MAX} keys`);
  if (records > RECORDS_MAX) {
    return tooLarge(`one request can return at most ${RECORDS_MAX} records`);
  }
  if (recordBytes > RECORD_BYTES_MAX) {
    return tooLarge(`one request can return at most ${RECORD_BYTES_MAX} bytes of keys and values`);
  }
  if (ENVELOPE_VALUES + stepValues + records * RECORD_VALUES <= BODY_VALUES_MAX) return null;
  return tooLarge("the reply would have too many records and nested operations");
}

/** Whether a reply of this cost is certain not to fit into a frame. */
export function exceedsFrame({ records, recordBytes }: TransactionCost): boolean {
  return records * RECORD_VALUES > BODY_VALUES_MAX || recordBytes > FRAME_BODY_MAX_BYTES;
}

/** The messages do not say "transaction", because a client's deleteRange is sent as one too. */
function tooLarge(limit: string): StoreRefusal {
  return { code: "tooLarge", message: `${limit}: split the request` };
}
