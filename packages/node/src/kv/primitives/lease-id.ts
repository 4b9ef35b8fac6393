import type { LeaseId } from "@quorate/wire";

/** A lease id as two 32-bit words. Both are 0 for no lease. */
export interface LeaseWords {
  readonly leaseHigh: number;
  readonly leaseLow: number;
}

const NO_LEASE: LeaseWords = { leaseHigh: 0, leaseLow: 0 };

/**
 * The id that was converted last. A conversion costs a good part of a small put, and the puts of a
 * batch mostly have one id.
 */
let last: { readonly id: LeaseId | null; readonly words: LeaseWords } = {
  id: null,
  words: NO_LEASE,
};

export function leaseWords(id: LeaseId | null): LeaseWords {
  if (id === null) return NO_LEASE;
  if (id === last.id) return last.words;
  const digits = id.padStart(16, "0");
  const leaseHigh = Number.parseInt(digits.slice(0, 8), 16);
  const leaseLow = Number.parseInt(digits.slice(8), 16);
  last = { id, words: { leaseHigh, leaseLow } };
  return last.words;
}

export function leaseIdOf({ leaseHigh, leaseLow }: LeaseWords): LeaseId | null {
  if (leaseHigh === 0) return leaseLow === 0 ? null : leaseLow.toString(16);
  if (leaseHigh === last.words.leaseHigh && leaseLow === last.words.leaseLow) return last.id;
  const id = `${leaseHigh.toString(16)}${leaseLow.toString(16).padStart(8, "0")}`;
  last = { id, words: { leaseHigh, leaseLow } };
  return id;
}

/** The id as a signed 64-bit integer, which is how etcd compares leases. No lease is 0. */
export function leaseNumber(lease: LeaseId | null): bigint {
  return lease === null ? 0n : BigInt.asIntN(64, BigInt(`0x${lease}`));
}
