import { expiryOfId, type LeaseId } from "@quorate/wire";
import { toLatin1 } from "../values/keys.ts";

/**
 * Whether `key` is named like the key of a lock, a semaphore or an election: `name/LEASE-ID`.
 * Clients write that id in hex or decimal, and as a signed or unsigned number.
 */
export function isLockKey(key: Uint8Array, lease: LeaseId | null): boolean {
  if (lease === null || expiryOfId(lease) !== null) return false;
  const unsigned = BigInt(`0x${lease}`);
  return [unsigned, BigInt.asIntN(64, unsigned)].some((id) =>
    [16, 10].some((radix) => toLatin1(key).endsWith(`/${id.toString(radix)}`)),
  );
}
