/*
 * From data format 16 on, a key's expiry time stands where a lease id would, and no lease exists for
 * it. Two ranges of ids are reserved for that. They are negative as signed numbers, so neither etcd
 * nor our clients draw them at random.
 */
import type { LeaseId } from "./store.ts";

/** The first 5 of 16 digits. The other 11 are a time, in ms since 1970. */
const EXPIRY_MARK = "e7710";
/** The same for a TTL in ms. Only a request has one, because the leader replaces it by a time. */
const DURATION_MARK = "e7711";
const NUMBER_DIGITS = 11;

/** The first 20 bits of an {@link expiryId}. */
export const EXPIRY_ID_BITS: number = Number.parseInt(EXPIRY_MARK, 16);

/** The latest expiry time that an id can hold, in the year 2527. */
export const EXPIRY_MAX_MS: number = 16 ** NUMBER_DIGITS - 1;

/** The id of keys that expire at `timeMs`, a whole number from 0 to {@link EXPIRY_MAX_MS}. */
export function expiryId(timeMs: number): LeaseId {
  return EXPIRY_MARK + toDigits(timeMs);
}

/** The id that asks the leader for an expiry time `ttlMs` from now, which is a whole number. */
export function durationId(ttlMs: number): LeaseId {
  return DURATION_MARK + toDigits(ttlMs);
}

/** The time in an {@link expiryId}. Null for any other id. */
export function expiryOfId(id: LeaseId | null): number | null {
  return numberAfter(EXPIRY_MARK, id);
}

/** The TTL in a {@link durationId}. Null for any other id. */
export function durationOfId(id: LeaseId | null): number | null {
  return numberAfter(DURATION_MARK, id);
}

export function isExpiryLeaseId(id: LeaseId): boolean {
  return hasMark(EXPIRY_MARK, id);
}

export function isDurationId(id: LeaseId): boolean {
  return hasMark(DURATION_MARK, id);
}

/** Whether the id is in either range, so that no lease can be granted with it. */
export function isReservedLeaseId(id: LeaseId): boolean {
  return isExpiryLeaseId(id) || isDurationId(id);
}

/** Why such an id is not granted, renewed or revoked. */
export function reservedLeaseMessage(id: LeaseId): string {
  return `${id} is not a lease, but stands for a key's expiry time: delete the key, or put it again with a new TTL`;
}

/** In two parts, because V8 prints a small integer in hexadecimal much faster than a large one. */
function toDigits(value: number): string {
  const high = Math.floor(value / 2 ** 24).toString(16);
  const low = (value % 2 ** 24).toString(16);
  return high.padStart(NUMBER_DIGITS - 6, "0") + low.padStart(6, "0");
}

function numberAfter(mark: string, id: LeaseId | null): number | null {
  return id !== null && hasMark(mark, id) ? Number.parseInt(id.slice(mark.length), 16) : null;
}

function hasMark(mark: string, id: LeaseId): boolean {
  return id.length === mark.length + NUMBER_DIGITS && id.startsWith(mark);
}
