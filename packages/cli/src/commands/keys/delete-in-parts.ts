import type { Keys, QuorateClient } from "@quorate/wire/client";

/** Half of what the store deletes as one change. */
const PART_KEYS = 10_000;

/** Deletes any number of keys in several changes; resolves with how many, and the last change. */
export async function deleteInParts(
  client: QuorateClient,
  keys: Keys,
): Promise<Awaited<ReturnType<QuorateClient["deleteRange"]>>> {
  let deleted = 0;
  for (;;) {
    // Read anew for each part: what was deleted may push an older revision out of the history.
    const part = await firstKeys(client, keys);
    const change = await client.deleteRange(part ?? keys);
    deleted += change.deleted;
    if (part === null) return { ...change, deleted };
  }
}

/** The first of many keys; null: there are not that many. */
async function firstKeys(client: QuorateClient, keys: Keys): Promise<Keys | null> {
  let from: Uint8Array | null = null;
  let count = 0;
  for await (const { key } of client.range(keys, { keysOnly: true, limit: PART_KEYS + 1 })) {
    from ??= key;
    count += 1;
    if (count > PART_KEYS) return { from, to: key };
  }
  return null;
}
