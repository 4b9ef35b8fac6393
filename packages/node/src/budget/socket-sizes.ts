import type { UnauthenticatedLimits } from "@quorate/wire/net";
import type { MemoryBudget } from "./memory-budget.ts";

/* Resident memory for each idle connection of the native protocol, measured and rounded up. */
const PLAIN_BYTES: number = 20 * 1024;
const ENCRYPTED_BYTES: number = 72 * 1024;

export function connectionBytes(isEncrypted: boolean): number {
  return isEncrypted ? ENCRYPTED_BYTES : PLAIN_BYTES;
}

/**
 * Computes how many sockets may be open without having sent their hello (first message). Such
 * sockets are not charged to the memory budget yet. So they are limited to the number that would
 * fit into `unauthenticatedPool`, the memory pool for unauthenticated clients.
 */
export function unauthenticatedLimits(
  { unauthenticatedPool }: MemoryBudget,
  hasTls: boolean,
): UnauthenticatedLimits {
  const totalMax = Math.max(
    64,
    Math.floor(unauthenticatedPool.capacityBytes / connectionBytes(hasTls)),
  );
  // Without TLS no per-address limit is needed: a socket can send its hello at once, and at the
  // total limit the oldest socket is closed.
  return { totalMax, perAddressMax: hasTls ? Math.floor(totalMax / 2) : Infinity };
}
