/* Parts of transactions as the protocol has them. Unlike the library's `op`, these validate nothing. */
import type {
  Compare,
  KeyRange,
  Operation,
  PutOperation,
  RangeSelection,
  Transaction,
} from "@quorate/wire";
import { bytes, rangeAt } from "../kv/store-under-test.ts";

export const MIB: number = 1024 * 1024;
export const NO_BYTES: Uint8Array = new Uint8Array(0);

export const filled = (length: number): Uint8Array => new Uint8Array(length).fill(120);

export function times<T>(count: number, make: (at: number) => T): T[] {
  return Array.from({ length: count }, (_, at) => make(at));
}

/** The key number `at` under a prefix of one letter: 8 bytes, or padded to `length`. */
export function keyAt(prefix: string, at: number, length = 8): Uint8Array {
  return bytes(`${prefix}/${String(at).padStart(6, "0")}`.padEnd(length, "x"));
}

export const only = (key: Uint8Array): KeyRange => ({ key, rangeEnd: NO_BYTES });

/** The first `count` keys of {@link keyAt}. */
export function first(prefix: string, count: number): KeyRange {
  return { key: bytes(`${prefix}/`), rangeEnd: keyAt(prefix, count) };
}

export function put(
  key: Uint8Array,
  value: Uint8Array = NO_BYTES,
  more: Partial<PutOperation> = {},
): Operation {
  const plain = { lease: null, ignoreValue: false, ignoreLease: false, prevKv: false };
  return { kind: "put", key, value, ...plain, ...more };
}

export function read(
  range: KeyRange,
  more: Partial<RangeSelection> = {},
): Extract<Operation, { kind: "range" }> {
  return { ...rangeAt("", 0), ...range, ...more };
}

export function remove(range: KeyRange, prevKv = false): Operation {
  return { kind: "deleteRange", ...range, prevKv };
}

export function isAbsent(key: Uint8Array): Compare {
  return { ...only(key), target: "version", result: "equal", operand: 0 };
}

export function unconditional(...success: readonly Operation[]): Transaction {
  return { compare: [], success, failure: [] };
}

/** Any number of operations up to 64,000 in one transaction, nested in groups of 40. */
export function nested(operations: readonly Operation[]): Transaction {
  if (operations.length <= 40) return unconditional(...operations);
  return nested(
    times(Math.ceil(operations.length / 40), (at) => ({
      kind: "txn",
      ...unconditional(...operations.slice(40 * at, 40 * at + 40)),
    })),
  );
}

/** Transactions that together do all `operations`, each within the limits. */
export function inBatches(operations: readonly Operation[], size = 4000): Transaction[] {
  return times(Math.ceil(operations.length / size), (at) =>
    nested(operations.slice(size * at, size * (at + 1))),
  );
}
