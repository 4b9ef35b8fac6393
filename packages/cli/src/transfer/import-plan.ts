import type { QuorateClient } from "@quorate/wire/client";

import { BATCH_BYTES, BATCH_KEYS, type KeyWriterOptions } from "./key-writer.ts";
import { findPending } from "./pending-puts.ts";
import type { NumberedKey } from "./read-keys.ts";

export type ImportAction = "create" | "change" | "leave";

/** What an import would do with each of `keys`, in their order. It only reads the store. */
export async function* planImport(
  client: QuorateClient,
  keys: AsyncIterable<NumberedKey>,
  { ifAbsent }: KeyWriterOptions,
): AsyncGenerator<{ readonly key: Buffer; readonly action: ImportAction }> {
  for await (const batch of batchesOf(keys)) {
    const { pending } = await findPending(client, batch, ifAbsent);
    const revisions = new Map(pending.map(({ key, modRevision }) => [key, modRevision]));
    for (const key of batch) {
      const revision = revisions.get(key);
      const write = revision === 0 ? "create" : "change";
      yield { key: key.key, action: revision === undefined ? "leave" : write };
    }
  }
}

async function* batchesOf(keys: AsyncIterable<NumberedKey>): AsyncGenerator<NumberedKey[]> {
  let batch: NumberedKey[] = [];
  let bytes = 0;
  for await (const key of keys) {
    batch.push(key);
    bytes += key.key.length + key.value.length;
    if (batch.length < BATCH_KEYS && bytes < BATCH_BYTES) continue;
    yield batch;
    [batch, bytes] = [[], 0];
  }
  yield batch;
}
