import { expandGuardedWrite, type GuardedWrite, type Transaction } from "@quorate/wire";
import { readUint64, setSafeInteger, readUint32 } from "../encoding/integers.ts";
import { leaseIdOf, leaseWords } from "../primitives/lease-id.ts";

/*
 * A guarded write is the compact encoding of a compare-and-swap on one key, used from store level
 * 10 on. It is the body of a txn whose header has FLAG_GUARDED:
 *
 * u16 flags | u16 key length | u64 operand | lease id or 0 | key | value
 *
 * The operand is the number to compare with. For the flags, see docs/reference/protocol.md.
 */
const FIXED_BYTES = 20;

export function guardedBodyBytes({ key, value }: GuardedWrite): number {
  return FIXED_BYTES + key.length + value.length;
}

export function writeGuardedBody(
  data: Uint8Array,
  view: DataView,
  at: number,
  write: GuardedWrite,
): void {
  const { leaseHigh, leaseLow } = leaseWords(write.lease);
  view.setUint16(at, write.flags);
  view.setUint16(at + 2, write.key.length);
  setSafeInteger(view, at + 4, write.operand);
  view.setUint32(at + 12, leaseHigh);
  view.setUint32(at + 16, leaseLow);
  data.set(write.key, at + FIXED_BYTES);
  data.set(write.value, at + FIXED_BYTES + write.key.length);
}

/** Reads from `at` to the end of `data`. Returns null if the body is malformed. */
export function readGuardedBody(data: Uint8Array, at: number): Transaction | null {
  const flagsAndKeyLength = readUint32(data, at);
  const valueAt = at + FIXED_BYTES + (flagsAndKeyLength & 0xffff);
  if (valueAt > data.length) return null;
  return expandGuardedWrite({
    flags: flagsAndKeyLength >>> 16,
    operand: readUint64(data, at + 4),
    lease: leaseIdOf({ leaseHigh: readUint32(data, at + 12), leaseLow: readUint32(data, at + 16) }),
    key: data.subarray(at + FIXED_BYTES, valueAt),
    value: data.subarray(valueAt),
  });
}
