/*
 * The size limits that apply until the store level reaches 6. A member that supports only lower
 * levels cannot read a larger value or entry.
 */
import type { ClientRequest } from "@quorate/wire";
import type { Refusal } from "../refusal.ts";
import { writesIn } from "../../kv/transaction/transaction-size.ts";

const LEGACY_VALUE_MAX_BYTES: number = 1024 * 1024;
export const LEGACY_ENTRY_MAX_BYTES: number = 1536 * 1024;

/**
 * Refuses a request with a value that is too large for older Quorate releases. Returns null if all
 * its values fit.
 */
export function checkValueSizes(request: ClientRequest): Refusal | null {
  const sizeBytes = largestValueOf(request);
  if (sizeBytes <= LEGACY_VALUE_MAX_BYTES) return null;
  return largeValueRefusal("a value", LEGACY_VALUE_MAX_BYTES, sizeBytes);
}

export function largeValueRefusal(what: string, maxBytes: number, sizeBytes: number): Refusal {
  const message =
    `${what} has at most ${maxBytes} bytes, not ${sizeBytes}, while a member runs an older ` +
    "version or has not been up yet: upgrade or start that member, and run quorate finish-upgrade if the upgrade is held";
  return { code: "notUpgraded", message };
}

function largestValueOf(request: ClientRequest): number {
  if (request.type === "Put") return request.value.length;
  return request.type === "Txn" ? writesIn(request.transaction).largestValueBytes : 0;
}
