import type { UnauthenticatedLimits } from "@quorate/wire/net";
import type { MemoryBudget } from "./memory-budget.ts";

/* Resident memory for each idle connection of the native protocol, measured and rounded up. */
const PLAIN_BYTES: number = 20 * 1024;
const ENCRYPTED_BYTES: number = 72 * 1024;

export function connectionBytes(isEncrypted: boolean): number {
  return isEncrypted ? ENCRYPTED_BYTES : PLAIN_BYTES;
}

/**
 * Sockets have no account before their hello, so their number follows from the pool for
 * unauthenticated clients.
 */
export function unauthenticatedLimits(
  { strangers }: MemoryBudget,
  hasTls: boolean,
): UnauthenticatedLimits {
  const totalMax = Math.max(64, Math.floor(strangers.capacityBytes / connectionBytes(hasTls)));
  // Without TLS, a socket is ready for its hello at once, and the oldest one gives way.
  return { totalMax, perAddressMax: hasTls ? Math.floor(totalMax / 2) : Infinity };
}
