import assert from "node:assert/strict";
import { test } from "node:test";
import { ALL_KEYS, QuorateClient } from "@quorate/client/lib";
import { eventually, GENEROUS_MS } from "@quorate/testkit/eventually";
import type { NodeConfig } from "../../src/config/node-config.ts";
import { MAGIC, PREAMBLE_BYTES } from "../../src/kv/encoding/snapshot-format.ts";
import { formatNumberOfLevel, NEWEST_LEVEL } from "../../src/kv/primitives/features.ts";
import type { PersistBatch } from "../../src/raft/index.ts";
import { openDirectory } from "../../src/server/open-directory.ts";
import type { QuorateServer } from "../../src/server/server.ts";
import { startServer } from "../../src/server/server.ts";
import { StorageError } from "../../src/storage/index.ts";
import { writeSnapshot } from "../contracts/snapshot-store.ts";
import { leaderOf, localConfigs, startOne } from "./local-servers.ts";

const VALUE = Buffer.alloc(8 * 1024, "v");

/** Puts `count` values of 8 KiB; the store grows by them. */
async function write(server: QuorateServer, prefix: string, count: number): Promise<void> {
  const client = new QuorateClient({ endpoints: [server.listenAddress], timeoutMs: GENEROUS_MS });
  const keys = Array.from({ length: count }, (_, number) => `${prefix}-${number}`);
  // One after the other: together they would share an entry of the log.
  for (const key of keys) await client.put(key, VALUE);
  await client.close();
}

/** All keys of the store, with what they hold. */
async function keysOf(server: QuorateServer): Promise<string[]> {
  await using client = new QuorateClient({ endpoints: [server.listenAddress], timeoutMs: 60_000 });
  const { kvs } = await client.list(ALL_KEYS);
  return kvs.map((record) => `${record.keyText()} ${record.modRevision} ${record.text()}`);
}

function compacting(config: NodeConfig | undefined): NodeConfig {
  assert.ok(config !== undefined);
  return { ...config, snapshotLogBytes: 512 * 1024, trailingEntries: 10 };
}

// Rules: S19
test("server: a node compacts its log, and restarts from the snapshot and the remaining entries (§7)", async (t) => {
  const configs = await localConfigs(t, 1);
  const config = compacting(configs[0]);
  const first = await startOne(t, config);
  await leaderOf([first]);
  for (let round = 0; round < 5; round++) await write(first, `round-${round}`, 40);
  const { snapshotIndex, snapshotBytes, firstLogIndex } = await eventually("a snapshot", () => {
    const status = first.status();
    return status.snapshotIndex > 60 ? status : undefined;
  });
  assert.ok(firstLogIndex > snapshotIndex - 20);
  assert.ok(snapshotBytes > 60 * VALUE.length);
  const before = await keysOf(first);
  assert.equal(before.length, 200);
  await first.stop();
  const second = await startOne(t, { ...config, bootstrap: false });
  assert.deepEqual(await keysOf(second), before);
  await second.stop();
});

/**
 * Writes a complete snapshot with incompatible content, at index 5 and term 2, into a new
 * directory.
 */
async function withForeignSnapshot(config: NodeConfig, content: Uint8Array): Promise<void> {
  const storage = await openDirectory(config, () => assert.fail("the disk failed"));
  await writeSnapshot(storage.snapshots, 5, 2, [content]);
  const point = { ...storage.recovered.snapshot, lastIncludedIndex: 5, lastIncludedTerm: 2 };
  const batch: PersistBatch = {
    sequence: 1,
    hardState: { currentTerm: 2, votedFor: null, commitIndex: 5 },
    entries: [],
    snapshot: { point, beforeFirst: { index: 5, term: 2 }, keepsLog: false },
  };
  await new Promise<void>((done) => storage.persist(batch, done));
  await storage.close();
}

test("server: startup fails with a suggested fix if the snapshot is from another format version or state machine", async (t) => {
  const preamble = (magic: number, version: number): Buffer => {
    const bytes = Buffer.alloc(PREAMBLE_BYTES);
    bytes.writeUInt32BE(magic, 0);
    bytes.writeUInt32BE(version, 4);
    return bytes;
  };
  const cases = [
    [
      preamble(MAGIC, formatNumberOfLevel(1) - 1),
      "otherFormat",
      /another version.*Start the node with/u,
    ],
    [
      preamble(MAGIC, formatNumberOfLevel(NEWEST_LEVEL) + 1),
      "otherFormat",
      /another version.*Start the node with/u,
    ],
    [
      preamble(1, formatNumberOfLevel(1)),
      "damaged",
      /not a snapshot of a key-value store.*replace this node/u,
    ],
  ] as const;
  for (const [content, code, says] of cases) {
    const [config] = await localConfigs(t, 1);
    await withForeignSnapshot(config, content);
    for (let tries = 0; tries < 2; tries++) {
      const start = startServer({ ...config, bootstrap: false });
      await assert.rejects(start, (error) => {
        assert.ok(error instanceof StorageError);
        assert.equal(error.code, code);
        assert.match(error.message, says);
        return true;
      });
    }
  }
});

// Rules: S20
test("server: a node that was away too long is sent a snapshot, and then the log (§7)", async (t) => {
  const configs = (await localConfigs(t, 3)).map(compacting);
  const servers = await Promise.all(configs.map((config) => startOne(t, config)));
  const leader = await leaderOf(servers);
  const away = servers.find((one) => one !== leader);
  const config = configs[servers.indexOf(away ?? leader)];
  assert.ok(away !== undefined && config !== undefined);
  await write(leader, "before", 5);
  await away.stop();
  for (let round = 0; round < 5; round++) await write(leader, `round-${round}`, 40);
  await eventually("a newer snapshot", () =>
    leader.status().snapshotIndex > 60 ? true : undefined,
  );
  const back = await startOne(t, { ...config, bootstrap: false });
  await eventually("the snapshot to be taken in", () =>
    back.status().lastApplied >= leader.status().lastApplied ? 1 : undefined,
  );
  assert.ok(back.status().snapshotIndex > 0);
  await write(leader, "after", 5);
  await eventually("the same state", () =>
    back.stateHash === leader.stateHash ? true : undefined,
  );
  await Promise.all([back, ...servers].map((one) => one.stop()));
});
