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
  if (addedBytes <= 0 || afterBytes <= maxBytes) return { warning: null, fields };
  const [size, limit] = [afterBytes, maxBytes].map((bytes) => formatBytes(bytes, "binary"));
  const warning =
    `the import would not fit: the store would need ${size}, and its quota is ${limit}. ` +
    "Delete keys first, or raise the nodes' memory limit or their setting store-max-bytes";
  return { warning, fields };
}
