import type { Keys, QuorateClient } from "@quorate/client/lib";

/** The number of keys deleted per request. */
const BATCH_KEYS = 10_000;

type Deletion = Awaited<ReturnType<QuorateClient["deleteRange"]>>;

/**
 * Deletes any number of keys in batches. Resolves with the last result, the total count, and the
 * revision of the first batch.
 */
export async function deleteInBatches(
  client: QuorateClient,
  keys: Keys,
): Promise<Deletion & { readonly firstRevision: number }> {
  let deleted = 0;
  let firstRevision: number | null = null;
  for (;;) {
    // Find each batch at the current revision, because the deletes may cause an older revision to
    // be compacted.
    const batch = await findFirstBatch(client, keys);
    const change = await client.deleteRange(batch ?? keys);
    deleted += change.deleted;
    firstRevision ??= change.revision;
    if (batch === null) return { ...change, deleted, firstRevision };
  }
}

/** The range of the first batch, or null if all remaining keys fit in one. */
async function findFirstBatch(client: QuorateClient, keys: Keys): Promise<Keys | null> {
  let from: Uint8Array | null = null;
  let count = 0;
  for await (const { key } of client.range(keys, { keysOnly: true, limit: BATCH_KEYS + 1 })) {
    from ??= key;
    count += 1;
    if (count > BATCH_KEYS) return { from, to: key };
  }
  return null;
}
