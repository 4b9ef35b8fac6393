import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { readBackupFile } from "@quorate/wire/backup";
import { BackupError } from "@quorate/client/lib";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { KvStateMachine } from "../../src/kv/kv-state-machine.ts";
import { bytes, loadInto } from "../kv/store-under-test.ts";
import { Counter, EmbeddedMembers, LONG_TIMEOUT, send } from "./embedded-members.ts";

test("saveBackup() during writes captures all earlier writes, the leases and the application state", async (t) => {
  const members = await EmbeddedMembers.prepare(t, 3);
  const nodes = await members.startThree();
  const [a] = nodes;
  const { client } = a;
  await send(a, 4);
  await using lease = await client.grantLease(600_000, LONG_TIMEOUT);
  await client.put("leased", "x", { lease, ...LONG_TIMEOUT });
  const large = new Uint8Array(300_000).fill(7);
  for (const key of "abcdefgh") await client.put(key, large, LONG_TIMEOUT);
  const { revision } = await client.put("z", "before", LONG_TIMEOUT);

  const loaded = { counter: new Counter(), path: join(temporaryFolder(t), "a.snap") };
  const chunks: Uint8Array[] = [];
  const streamed = await client.saveBackup(async (chunk) => {
    chunks.push(chunk);
    await client.put("z", `during ${chunks.length}`, LONG_TIMEOUT);
  }, LONG_TIMEOUT);
  assert.deepEqual(
    [streamed.header.revision, Buffer.concat(chunks).length],
    [revision, streamed.sizeBytes],
  );

  const saved = await client.saveBackup(loaded.path, LONG_TIMEOUT);
  const store = new KvStateMachine(loaded.counter);
  const content: Uint8Array[] = [];
  const onContent = (chunk: Uint8Array): void => void content.push(Buffer.from(chunk));
  assert.deepEqual(await readBackupFile(loaded.path, { onContent }), saved);
  await loadInto(store, Buffer.concat(content));
  const { stateHash, keys, leases, hasApplication, node, timeMs } = saved.header;
  assert.deepEqual([stateHash, keys, leases, hasApplication], [store.stateHash(), 10, 1, true]);
  assert.deepEqual(store.get(bytes("z"))?.value, bytes(`during ${chunks.length}`));
  assert.deepEqual(store.leaseKeys(lease.id), [bytes("leased")]);
  assert.equal(loaded.counter.count, 5);
  assert.deepEqual([store.compactRevision, store.historyBytes], [store.revision, 0]);
  assert.equal(nodes.find(({ id }) => id === node)?.status().lastBackupAtMs, timeMs);
});

test("an aborted or failed saveBackup() leaves no file and releases the node's backup stream", async (t) => {
  const members = await EmbeddedMembers.prepare(t, 1);
  const node = await members.start("a");
  const { client } = node;
  for (const key of "ab") await client.put(key, new Uint8Array(1_000_000), LONG_TIMEOUT);
  const folder = temporaryFolder(t);
  const path = join(folder, "a.snap");
  // A node streams two backups at most, so a leak would refuse the third.
  for (const stage of ["receiving", "receiving", "receiving", "verifying"]) {
    const controller = new AbortController();
    const saving = client.saveBackup(path, {
      ...LONG_TIMEOUT,
      signal: controller.signal,
      onProgress: (progress) => (progress.stage === stage ? controller.abort() : undefined),
    });
    await assert.rejects(saving, { code: "canceled" });
  }
  const full = new Error("the bucket is full");
  await assert.rejects(
    client.saveBackup(() => Promise.reject(full), LONG_TIMEOUT),
    full,
  );
  await assert.rejects(client.saveBackup(join(folder, "none", "a"), LONG_TIMEOUT), BackupError);
  await assert.rejects(client.saveBackup(""), { code: "invalid" });
  assert.deepEqual([readdirSync(folder), node.status().lastBackupAtMs], [[], null]);
});

test("when the application's save() fails during a backup, only that backup fails", async (t) => {
  const members = await EmbeddedMembers.prepare(t, 1);
  const node = await members.start("a");
  const bug = new Error("cannot serialize ".repeat(1000));
  const saves = [
    () => assert.fail(bug),
    () => "text",
    () => Promise.reject(bug),
    () => [bytes("a"), "text"],
    async function* () {
      yield bytes("a");
      await Promise.reject(bug);
    },
  ];
  for (const save of saves) {
    await send(node, 1);
    Object.assign(node.counter, { save });
    const saving = node.client.saveBackup(() => undefined, LONG_TIMEOUT);
    await assert.rejects(saving, { code: "conflict", message: /application's save\(\)/u });
  }
  Reflect.deleteProperty(node.counter, "save");
  await node.client.saveBackup(() => undefined, LONG_TIMEOUT);
  assert.deepEqual([node.failure, node.counter.count], [null, saves.length]);
});
