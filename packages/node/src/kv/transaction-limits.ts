import { BODY_VALUES_MAX, FRAME_BODY_MAX_BYTES } from "@quorate/wire";
import type { StoreRefusal } from "./commands/kv-result.ts";

/** What a transaction costs. Every member applies it in one turn of the loop, and the reply is one frame. */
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

/** MessagePack values of a record, and of each kind of step in a TxnReply without its records. */
const RECORD_VALUES = 7;
export const STEP_VALUES = { put: 3, range: 5, deleteRange: 4, txn: 4 } as const;
/** Values of a TxnReply around its steps, with spare for fields that later versions add. */
const ENVELOPE_VALUES = 16;

export function noCost(): TransactionCost {
  return { keys: 0, deleted: 0, records: 0, recordBytes: 0, stepValues: 0 };
}

/** The limit of docs/reference/store.md that `cost` exceeds, or null. */
export function refuseCost(cost: TransactionCost): StoreRefusal | null {
  const { keys, deleted, records, recordBytes, stepValues } = cost;
  if (keys > TRANSACTION_KEYS_MAX) {
    return tooLarge(`looks at no more than ${TRANSACTION_KEYS_MAX} keys`);
  }
  if (deleted > DELETED_MAX) return tooLarge(`deletes no more than ${DELETED_MAX} keys`);
  if (records > RECORDS_MAX) {
    return tooLarge(`is answered with no more than ${RECORDS_MAX} records`);
  }
  if (recordBytes > RECORD_BYTES_MAX) {
    return tooLarge(`is answered with no more than ${RECORD_BYTES_MAX} bytes of keys and values`);
  }
  if (ENVELOPE_VALUES + stepValues + records * RECORD_VALUES <= BODY_VALUES_MAX) return null;
  return tooLarge("with this many nested operations is answered with fewer records");
}

/** Whether a reply of this cost is certain not to fit into a frame. */
export function exceedsFrame({ records, recordBytes }: TransactionCost): boolean {
  return records * RECORD_VALUES > BODY_VALUES_MAX || recordBytes > FRAME_BODY_MAX_BYTES;
}

function tooLarge(limit: string): StoreRefusal {
  return { code: "tooLarge", message: `a transaction ${limit}: split it` };
}
