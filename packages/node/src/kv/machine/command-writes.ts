import { asTtlLeaseId, expiryId, type LeaseId, LIMITS } from "@quorate/wire";
import type { KeyWrite, Lifetime } from "./key-writes.ts";
import { NO_OWNER } from "../access/rights.ts";
import { NO_SLOT } from "../mvcc/version-table.ts";
import { leaseIdOf } from "../primitives/lease-id.ts";
import type { KvState } from "../state/kv-state.ts";

/** Logs of data format 15 have TTLs, which share leases. A replay must get the same, so these never change. */
const WINDOW_MIN_MS = 100;
const WINDOWS_PER_TTL_MIN = 50;
/** The ids of commands' leases begin with this. A client's random id seldom does, and may. */
const ID_PREFIX = asTtlLeaseId("c0de000000").slice(0, -6);
/** A prime that fits the other six digits. */
const ID_COUNT = 16_777_213;
const ID_STEP = 1_000_003;

export function mayBeLeaseOfCommands(id: LeaseId): boolean {
  return id.startsWith(ID_PREFIX);
}

/**
 * Writes the keys of a state machine's command, in one revision. This must not fail, because the
 * leader's draft has already moved on.
 */
export function applyCommandWrites(state: KvState, writes: readonly KeyWrite[]): void {
  const revision = state.revision + 1;
  let sub = 0;
  for (const [key, value, lifetime] of writes) {
    if (value === null) {
      const slot = state.versions.find(key);
      if (slot !== NO_SLOT) state.delete(slot, { revision, sub: sub++ });
    } else {
      const lease = lifetime === null ? null : leaseFor(state, key, lifetime);
      state.put(key, value, { revision, sub: sub++, lease });
    }
  }
  if (sub > 0) state.revision = revision;
}

function leaseFor(state: KvState, key: Uint8Array, lifetime: Lifetime): LeaseId | null {
  if (lifetime === "keep") {
    const version = state.versions.find(key);
    return version === NO_SLOT ? null : leaseIdOf(state.versions.fieldsOf(version));
  }
  if ("expiresAtMs" in lifetime) return expiryId(lifetime.expiresAtMs);
  return leaseEndingAt(state, endOfWindow(state.clusterTimeMs, lifetime.ttlMs));
}

/** Rounds up by at most 2 %, to a multiple of a power of two, so that different TTLs share ends. */
function endOfWindow(nowMs: number, ttlMs: number): number {
  let widthMs = WINDOW_MIN_MS;
  while (2 * widthMs * WINDOWS_PER_TTL_MIN <= ttlMs) widthMs *= 2;
  return Math.ceil((nowMs + ttlMs) / widthMs) * widthMs;
}

/** The id follows from the end. One that is full, or is somebody else's, leads on to the next. */
function leaseEndingAt({ leases, clusterTimeMs, versions }: KvState, endsAtMs: number): LeaseId {
  for (let number = Math.floor(endsAtMs / WINDOW_MIN_MS); ; number += ID_STEP) {
    const id = ID_PREFIX + (number % ID_COUNT).toString(16).padStart(6, "0");
    const lease = leases.find(id);
    versions.work += 5;
    if (lease === null) {
      leases.add({ id, owner: NO_OWNER, ttlMs: endsAtMs - clusterTimeMs, endsAtMs });
    } else if (lease.endsAtMs !== endsAtMs || lease.owner !== NO_OWNER) continue;
    if (leases.keySlotsOf(id).size < LIMITS.leaseKeys.value) return id;
  }
}
