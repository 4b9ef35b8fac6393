import assert from "node:assert/strict";
import fs, { mkdirSync, readdirSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { configurationOf } from "@quorate/wire";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { KvState } from "../../src/kv/state/kv-state.ts";
import { KvSnapshot } from "../../src/kv/snapshot/kv-snapshot.ts";
import type { WaitingRecord } from "../../src/storage/directory/waiting-directory.ts";
import {
  BlankDirectory,
  openStorage,
  removeWaitingRecord,
  staysLearner,
} from "../../src/storage/index.ts";
import { mockBuiltin } from "../storage/system-faults.ts";

const RESERVED: WaitingRecord = {
  incarnation: "first",
  suffix: "0a1b2c",
  reservations: [{ ballot: 1, founders: [{ id: "n1", incarnation: "first" }] }],
};

function open(directory: string, nodeId = "n1"): Promise<BlankDirectory | null> {
  return BlankDirectory.open({ directory, clusterId: "test", nodeId, addresses: new Map() });
}

async function openBlank(directory: string, nodeId?: string): Promise<BlankDirectory> {
  const blank = await open(directory, nodeId);
  assert.ok(blank !== null);
  return blank;
}

test("an uninitialized node keeps its record of an unfinished cluster bootstrap when it restarts", async (t) => {
  const directory = temporaryFolder(t);
  mkdirSync(join(directory, "lost+found"));
  const first = await openBlank(directory);
  first.save(RESERVED);
  await assert.rejects(open(directory), { code: "locked" });
  await first.close();
  await assert.rejects(open(directory, "n2"), { code: "otherNode" });
  const second = await openBlank(directory);
  assert.deepEqual(second.record, RESERVED);
  await second.close();
});

test("uninitialized data directory: may contain the compile cache, but no other folder", async (t) => {
  for (const caches of [".cache", "cache", ""]) {
    const directory = temporaryFolder(t);
    mkdirSync(join(directory, caches, "quorate-compiled"), { recursive: true });
    await (await openBlank(directory)).close();
    mkdirSync(join(directory, "photos"));
    await assert.rejects(open(directory), { code: "notEmpty", message: /photos/u });
  }
});

test("restoring a backup into a blank data directory saves the format version and peer identities", async (t) => {
  const directory = temporaryFolder(t);
  const blank = await openBlank(directory);
  const snapshot = new KvSnapshot(
    Object.assign(new KvState(), { level: 6 }),
    null,
    () => undefined,
  );
  const chunks: Uint8Array[] = [];
  for (let chunk; (chunk = snapshot.read(4096)) !== null;) chunks.push(chunk.slice());
  const first = { origin: "o", stateHash: "h", index: 4, term: 2 };
  await blank.stage.write(first, chunks);
  const row = { incarnation: "-", bootNumber: 7, bootId: "-" };
  blank.create({
    nodeId: "n1",
    incarnation: "first",
    configuration: configurationOf({ voters: ["n1"] }),
    staysLearner: false,
    peers: [["(hold)", row]],
    restored: { ...first, addresses: [{ id: "n1", address: "n1:1" }] },
  });
  await blank.close();
  const storage = await openStorage({ directory, onFailure: assert.ifError });
  await storage.close();
  assert.equal(storage.identity.formatVersion, 7);
  assert.deepEqual(storage.peerIdentity("(hold)"), row);
});

test("the file that marks a data directory as uninitialized is gone once the node has become a member", async (t) => {
  const directory = join(temporaryFolder(t), "new");
  const blank = await openBlank(directory);
  blank.save(RESERVED);
  const configuration = configurationOf({ voters: [] });
  blank.create({ nodeId: "n1.0a1b2c", incarnation: "first", configuration, staysLearner: true });
  await blank.close();
  assert.equal(await open(directory), null);
  removeWaitingRecord(directory);
  assert.deepEqual(readdirSync(directory).toSorted(), ["learner", "raft.db"]);
  assert.ok(staysLearner(directory));
});

test("an uninitialized node detects when its data directory is replaced by another directory at the same path", async (t) => {
  const directory = join(temporaryFolder(t), "data");
  const blank = await openBlank(directory);
  t.after(() => blank.close());
  blank.save(RESERVED);
  assert.equal(blank.isCovered(), false);
  renameSync(directory, `${directory}.root`);
  assert.equal(blank.isCovered(), false);
  mkdirSync(directory);
  assert.equal(blank.isCovered(), true);
});

test("uninitialized data directory: a directory with unrelated files or partial node data is rejected", async (t) => {
  const directory = temporaryFolder(t);
  writeFileSync(join(directory, "notes.txt"), "");
  await assert.rejects(open(directory), { code: "notEmpty" });
  mkdirSync(join(directory, "snapshots"));
  await assert.rejects(open(directory), { code: "damaged" });
  assert.deepEqual(readdirSync(directory).toSorted(), ["notes.txt", "snapshots"]);
});

test("an uninitialized node may be renamed until it has agreed to take part in a cluster bootstrap", async (t) => {
  const directory = temporaryFolder(t);
  const first = await openBlank(directory);
  first.save({ ...RESERVED, reservations: [] });
  await first.close();
  const renamed = await openBlank(directory, "n2");
  await renamed.close();
  assert.equal(renamed.record, null);
});

test("uninitialized data directory: a corrupt bootstrap record fails its checksum", async (t) => {
  const directory = temporaryFolder(t);
  const blank = await openBlank(directory);
  blank.save(RESERVED);
  await blank.close();
  const path = join(directory, "waiting.db");
  writeFileSync(
    path,
    fs.readFileSync(path, "latin1").replace('"ballot":1', '"ballot":3'),
    "latin1",
  );
  await assert.rejects(open(directory), { code: "damaged", message: /checksum/u });
});

test("a node does not treat its data directory as empty if raft.db appears just before the node locks the directory", async (t) => {
  const directory = temporaryFolder(t);
  mockBuiltin(t, fs, "accessSync", () => writeFileSync(join(directory, "raft.db"), ""));
  assert.equal(await open(directory), null);
});
