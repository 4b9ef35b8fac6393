import type { LeaseId } from "@quorate/wire";
import type { ByteText, ModelRecord } from "./model-store.ts";

const KEYS_PER_ENTRY = 10_000;

/** Whether the id is in one of the two ranges that stand for expiry times and TTLs. */
export function isInReservedRange(id: LeaseId): boolean {
  return /^e771[01][0-9a-f]{11}$/u.test(id);
}

/** The expiry time that an id of the first range holds. Infinity for any other. */
export function timeInId(id: LeaseId | null): number {
  const digits = /^e7710([0-9a-f]{11})$/u.exec(id ?? "")?.[1];
  return digits === undefined ? Infinity : Number(`0x${digits}`);
}

/**
 * The keys that one `maintain` entry deletes, sorted. `expiring` are the records that have an expiry
 * time. Those with the same time and revision go together or not at all.
 */
export function dueKeys(
  expiring: readonly ModelRecord[],
  throughMs: number,
  sparedPrefixes: readonly ByteText[],
): ByteText[] {
  const inOrder = expiring
    .filter(({ lease }) => timeInId(lease) <= throughMs)
    .toSorted((a, b) => a.modRevision - b.modRevision)
    .toSorted((a, b) => timeInId(a.lease) - timeInId(b.lease));
  const groups = Map.groupBy(inOrder, ({ lease, modRevision }) => `${lease} ${modRevision}`);
  const due: ByteText[] = [];
  let seenCount = 0;
  for (const group of groups.values()) {
    if (seenCount >= KEYS_PER_ENTRY) break;
    seenCount += group.length;
    const keys = group.map(({ key }) => key);
    const isSpared = keys.some((key) => sparedPrefixes.some((prefix) => key.startsWith(prefix)));
    if (!isSpared) due.push(...keys);
  }
  return due.toSorted((a, b) => (a < b ? -1 : 1));
}
