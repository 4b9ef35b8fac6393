import { anyStatus, type QuorateClient } from "@quorate/client/lib";
import { type KeyTotals, quotaOfChange } from "@quorate/wire";
import { formatBytes } from "@quorate/wire/text";

import { jsonCount, type JsonValue } from "../output/json.ts";

export interface GrowthReport {
  /** Null if the import fits, or if the user may not see the quota. */
  readonly warning: string | null;
  readonly fields: Readonly<Record<string, JsonValue>>;
}

/** How much of its quota the store would use after an import that adds `change`. */
export async function reportGrowth(
  client: QuorateClient,
  change: KeyTotals,
  hasPuts: boolean,
): Promise<GrowthReport> {
  const status = await anyStatus(client);
  const { keyCount, payloadBytes = null, storeBytes = 0, storeMaxBytes: maxBytes = 0 } = status;
  if (payloadBytes === null) {
    return { warning: null, fields: { storeBytesAfter: null, storeMaxBytes: null } };
  }
  const quota = { maxBytes, roomBytes: status.storeRoomBytes ?? Infinity };
  const addedBytes = Math.floor(quotaOfChange({ payloadBytes, keyCount }, change, quota));
  const afterBytes = storeBytes + addedBytes;
  const fields = { storeBytesAfter: jsonCount(afterBytes), storeMaxBytes: jsonCount(maxBytes) };
  // A full store refuses every put, even one that adds nothing.
  const isFull = storeBytes >= maxBytes;
  if (!hasPuts || (!isFull && afterBytes <= maxBytes)) return { warning: null, fields };
  const [size, limit] = [afterBytes, maxBytes].map((bytes) => formatBytes(bytes, "binary"));
  const problem = isFull ? "is already full" : `would need ${size}`;
  const warning =
    `the import would not fit: the store ${problem}, and its quota is ${limit}. ` +
    "Delete keys first, or raise the nodes' memory limit or their setting store-max-bytes";
  return { warning, fields };
}
