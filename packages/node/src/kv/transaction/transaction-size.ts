import type { Operation, Transaction } from "@quorate/wire";
import { LIMITS } from "@quorate/wire";

/** The number of MessagePack values needed to encode each part of a transaction. */
const MESSAGEPACK_VALUES = { txn: 5, compare: 6, put: 8, range: 14, deleteRange: 5 };

/**
 * The number of MessagePack values in a transaction as it is encoded in the log, or when forwarded
 * to the leader.
 */
export function countEncodedValues({ compare, success, failure }: Transaction): number {
  let count = MESSAGEPACK_VALUES.txn + MESSAGEPACK_VALUES.compare * compare.length;
  for (const step of success) {
    count += step.kind === "txn" ? countEncodedValues(step) : MESSAGEPACK_VALUES[step.kind];
  }
  for (const step of failure) {
    count += step.kind === "txn" ? countEncodedValues(step) : MESSAGEPACK_VALUES[step.kind];
  }
  return count;
}

/**
 * The length that is compared with `max-txn-ops`. As in etcd, it is the longest of `compare`,
 * `success` and `failure`, plus the length of the longest nested transaction.
 */
export function transactionLength({ compare, success, failure }: Transaction): number {
  const nested = Math.max(longestNestedLength(success), longestNestedLength(failure));
  return Math.max(compare.length, success.length, failure.length) + nested;
}

function longestNestedLength(operations: readonly Operation[]): number {
  let length = 0;
  for (const step of operations) {
    if (step.kind === "txn") length = Math.max(length, transactionLength(step));
  }
  return length;
}

/** Whether the transaction exceeds the default `max-txn-ops`. */
export function isLongTransaction(transaction: Transaction): boolean {
  return transactionLength(transaction) > LIMITS.transactionOperations.value;
}

/**
 * An upper bound on a transaction's writes: the totals over both branches, including nested
 * transactions.
 */
export interface PossibleWrites {
  puts: number;
  deletes: number;
  /** The total size of the puts' keys and values. */
  putBytes: number;
  largestValueBytes: number;
}

export function writesIn(transaction: Transaction): PossibleWrites {
  const writes = { puts: 0, deletes: 0, putBytes: 0, largestValueBytes: 0 };
  addWrites(writes, transaction.success);
  addWrites(writes, transaction.failure);
  return writes;
}

function addWrites(writes: PossibleWrites, operations: readonly Operation[]): void {
  for (const step of operations) {
    if (step.kind === "txn") {
      addWrites(writes, step.success);
      addWrites(writes, step.failure);
    } else if (step.kind === "put") {
      writes.puts += 1;
      writes.putBytes += step.key.length + step.value.length;
      writes.largestValueBytes = Math.max(writes.largestValueBytes, step.value.length);
    } else if (step.kind === "deleteRange") {
      writes.deletes += 1;
    }
  }
}
