import type { LeaseId } from "@quorate/wire";

/** A lease id as two 32-bit words. Both are 0 for no lease. */
export interface LeaseWords {
  readonly leaseHigh: number;
  readonly leaseLow: number;
}

const NO_LEASE: LeaseWords = { leaseHigh: 0, leaseLow: 0 };

export function leaseWords(lease: LeaseId | null): LeaseWords {
  if (lease === null) return NO_LEASE;
  const digits = lease.padStart(16, "0");
  return {
    leaseHigh: Number.parseInt(digits.slice(0, 8), 16),
    leaseLow: Number.parseInt(digits.slice(8), 16),
  };
}

export function leaseIdOf({ leaseHigh, leaseLow }: LeaseWords): LeaseId | null {
  if (leaseHigh === 0) return leaseLow === 0 ? null : leaseLow.toString(16);
  return `${leaseHigh.toString(16)}${leaseLow.toString(16).padStart(8, "0")}`;
}

/** The id as a signed 64-bit integer, which is how etcd compares leases. No lease is 0. */
export function leaseNumber(lease: LeaseId | null): bigint {
  return lease === null ? 0n : BigInt.asIntN(64, BigInt(`0x${lease}`));
}
