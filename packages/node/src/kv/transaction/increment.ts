import { type IncrementOperation, isTtlLeaseId, type PutOperation } from "@quorate/wire";
import type { StoreRefusal } from "../commands/kv-result.ts";
import { NO_SLOT } from "../mvcc/version-table.ts";
import { hasFeature } from "../primitives/features.ts";
import type { KvState } from "../state/kv-state.ts";

const COUNTER_MAX_BYTES = String(Number.MIN_SAFE_INTEGER).length;

export const INVALID_COUNTER: StoreRefusal = {
  code: "invalid",
  reason: "invalidCounter",
  message:
    "cannot increment the key: its value must be a plain decimal integer such as 42 or -7, and both that and the sum must be within ±(2^53 - 1)",
};

/**
 * The plain put that an increment comes to, or null if the key cannot be counted with. No earlier
 * step of a valid transaction can have written the key, so its stored value counts.
 * @param revision The revision before the transaction, so that a retry gets the original sum.
 */
export function resolveIncrement(
  state: KvState,
  { increment, ...put }: IncrementOperation,
  revision: number,
): PutOperation | null {
  const store = state.versions;
  const version = store.findAt(put.key, { revision, sub: Infinity });
  const exists = version !== NO_SLOT;
  const sum = (exists ? parseCounter(store.viewOf(version)) : 0) + increment;
  if (!Number.isSafeInteger(sum)) return null;
  const value = Buffer.from(String(sum));
  // Not a program's own lease, which it may revoke on seeing that the key existed.
  const addsTtl =
    put.lease !== null &&
    (isTtlLeaseId(put.lease) ? hasFeature(state, "incrementAddsTtl") : state.isExpiryId(put.lease));
  const ignoreLease = exists && (!addsTtl || store.hasLease(version));
  return { ...put, value, ignoreLease, lease: ignoreLease ? null : put.lease };
}

/** NaN unless `value` is exactly what an increment would write. */
function parseCounter(value: Uint8Array): number {
  if (value.length > COUNTER_MAX_BYTES) return Number.NaN;
  const text = String.fromCodePoint(...value);
  const count = Number(text);
  return Number.isSafeInteger(count) && String(count) === text ? count : Number.NaN;
}
