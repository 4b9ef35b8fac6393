/** A store of numbered keys with values of 100 bytes. */
import { createHash } from "node:crypto";
import { op, type QuorateClient } from "@quorate/client/lib";

const KEYS_PER_TXN = 100;

function keyOf(number: number): string {
  return `all/${String(number).padStart(9, "0")}`;
}

export async function fill(client: QuorateClient, keys: number): Promise<void> {
  let next = 0;
  const write = async (): Promise<void> => {
    while (next < keys) {
      const first = next;
      next += KEYS_PER_TXN;
      const success = Array.from({ length: Math.min(KEYS_PER_TXN, keys - first) }, (_, at) =>
        op.put(keyOf(first + at), "x".repeat(100)),
      );
      await client.txn({ success });
    }
  };
  await Promise.all(Array.from({ length: 16 }, write));
}

/** A hash of every key with its value and revisions, as a client reads them. */
export async function hashOfKeys(client: QuorateClient, revision: number): Promise<string> {
  const hash = createHash("sha256");
  for await (const record of client.range({ prefix: "all/" }, { revision })) {
    const { key, value, createRevision, modRevision, version } = record;
    hash.update(key).update(value).update(`${createRevision} ${modRevision} ${version}`);
  }
  return hash.digest("hex").slice(0, 16);
}

export function overwriteSomeKey(client: QuorateClient, keys: number): Promise<unknown> {
  const number = Math.floor(Math.random() * keys);
  return client.put(keyOf(number), String(Math.random()).padEnd(100));
}
