import assert from "node:assert/strict";
import { hash } from "node:crypto";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import type { TestContext } from "node:test";

import { configurationOf } from "@quorate/wire";

import { SnapshotCheck } from "../../src/driver/snapshot-check.ts";
import { KvStateMachine } from "../../src/kv/kv-state-machine.ts";
import { readAll } from "../../src/lab/model/store/whole-snapshot.ts";
import { bootstrapDirectory, StorageError } from "../../src/storage/index.ts";
import type { SqliteStorage } from "../../src/storage/index.ts";
import { snapshotStoreContract, writeSnapshot } from "../contracts/snapshot-store.ts";
import { persist } from "../contracts/storage.ts";
import { bootstrapOptions, bootstrapped, crashImage, flipByte, open } from "./data-place.ts";

/** Switches to the file of this point, without any log. */
function switchTo(storage: SqliteStorage, sequence: number, index: number, term: number) {
  const configuration = configurationOf({ voters: ["n1", "n2", "n3"] });
  return persist(storage, {
    sequence,
    hardState: { currentTerm: term, votedFor: null, commitIndex: index },
    entries: [],
    snapshot: {
      point: {
        lastIncludedIndex: index,
        lastIncludedTerm: term,
        configuration,
        configurationIndex: 0,
      },
      beforeFirst: { index, term },
      keepsLog: false,
    },
  });
}

// Rules: 40
snapshotStoreContract("FileSnapshotStore", () => {
  const folder = fs.mkdtempSync(join(tmpdir(), "quorate-contract-"));
  const directory = join(folder, "data");
  bootstrapDirectory(bootstrapOptions(directory));
  return {
    async open() {
      const storage = await open(directory);
      let sequence = 0;
      return {
        snapshots: storage.snapshots,
        switchTo: (index, term) => switchTo(storage, (sequence += 1), index, term),
        close: () => storage.close(),
      };
    },
    dispose: () => fs.rmSync(folder, { recursive: true, force: true }),
  };
});

/** A closed directory whose state begins with a snapshot at 5 of term 2. */
async function withSnapshot(t: TestContext): Promise<string> {
  const directory = bootstrapped(t);
  const storage = await open(directory);
  await writeSnapshot(storage.snapshots, 5, 2, [new Uint8Array(300_000).fill(7)]);
  await switchTo(storage, 1, 5, 2);
  await storage.close();
  return directory;
}

test("FileSnapshotStore: keeps only the current snapshot, and deletes old and partial snapshot files", async (t) => {
  const directory = await withSnapshot(t);
  const folder = join(directory, "snapshots");
  assert.deepEqual(fs.readdirSync(folder), ["5-2.snap"]);
  for (const name of ["3-1.snap", "9-2.snap.00.part", "10-2.snap.00.part"]) {
    fs.writeFileSync(join(folder, name), "left by a crash");
  }
  fs.writeFileSync(join(folder, "notes.txt"), "mine");
  const storage = await open(directory);
  assert.deepEqual(fs.readdirSync(folder), ["5-2.snap", "notes.txt"]);
  await writeSnapshot(storage.snapshots, 8, 2, [new Uint8Array(10)]);
  assert.deepEqual(fs.readdirSync(folder).length, 3, "the old one stays until the switch");
  await switchTo(storage, 1, 8, 2);
  await storage.close();
  assert.deepEqual(fs.readdirSync(folder), ["8-2.snap", "notes.txt"]);
});

test("openStorage: loads the snapshot that the database refers to, even if a newer file exists", async (t) => {
  const directory = await withSnapshot(t);
  const storage = await open(directory);
  await writeSnapshot(storage.snapshots, 8, 2, [new Uint8Array(3_000_000).fill(8)]);
  // Nothing refers to the new file yet.
  const image = crashImage(t, directory);
  await storage.close();
  assert.deepEqual(fs.readdirSync(join(image, "snapshots")).toSorted(), ["5-2.snap", "8-2.snap"]);
  let content: Uint8Array[] = [];
  const listener = {
    onLogRead: () => undefined,
    onSnapshotRead: (piece: Uint8Array) => void content.push(piece.slice()),
    onSnapshotAgain: () => void (content = []),
  };
  const again = await open(image, { listener });
  assert.deepEqual(Buffer.concat(content), Buffer.alloc(300_000, 7));
  await again.close();
  assert.deepEqual(fs.readdirSync(join(image, "snapshots")), ["5-2.snap"]);
});

test("openStorage: refuses a corrupt, truncated or missing snapshot (rule 58)", async (t) => {
  const directory = await withSnapshot(t);
  const path = join(directory, "snapshots", "5-2.snap");
  const whole = fs.readFileSync(path);
  const isDamaged = (error: unknown): boolean =>
    error instanceof StorageError &&
    error.code === "damaged" &&
    /5-2\.snap is damaged.*replace this node/u.test(error.message);
  for (const offset of [0, 9, 20, 45, 128, 200_000, whole.length - 1]) {
    flipByte(path, offset);
    await assert.rejects(open(directory), isDamaged, `byte ${offset}`);
    flipByte(path, offset);
  }
  fs.truncateSync(path, whole.length - 1);
  await assert.rejects(open(directory), isDamaged);
  fs.writeFileSync(path, whole);
  const storage = await open(directory);
  await storage.close();
  fs.rmSync(path);
  await assert.rejects(open(directory), isDamaged);
});

test("FileSnapshotStore: a snapshot is renamed into place only if its bytes on disk pass verification", async (t) => {
  const directory = await withSnapshot(t);
  const folder = join(directory, "snapshots");
  const machine = new KvStateMachine();
  const valid = readAll(machine.snapshot());
  const storage = await open(directory);
  const write = async (content: Uint8Array, meddle?: (path: string) => void) => {
    const writer = storage.snapshots.create(8, 2);
    await new Promise<void>((done) => writer.write(content, done));
    meddle?.(join(folder, fs.readdirSync(folder).findLast((name) => name.endsWith(".part")) ?? ""));
    const check = new SnapshotCheck(machine);
    await new Promise<void>((done) => writer.finish(done, check));
    assert.equal(fs.existsSync(join(folder, "8-2.snap")), check.failure === null);
    if (check.failure !== null) writer.abort();
    return check.failure;
  };
  assert.match((await write(valid, (path) => flipByte(path, 140))) ?? "", /the disk returned/u);
  assert.equal(await write(valid.subarray(0, -1)), "the snapshot ends before its trailer");
  assert.equal(await write(valid), null);

  const name = { lastIncludedIndex: 9, lastIncludedTerm: 2, snapshotId: idOf(valid.subarray(1)) };
  const receiver = storage.snapshots.receive(name, valid.length - 1);
  await new Promise<void>((done) => receiver.write(valid.subarray(1), done));
  const check = new SnapshotCheck(machine);
  assert.equal(await new Promise((done) => receiver.finish(done, check)), false);
  assert.match(check.failure ?? "", /not a snapshot/u);
  await storage.close();
  assert.deepEqual(fs.readdirSync(folder), ["5-2.snap", "8-2.snap"]);
});

function idOf(content: Uint8Array): string {
  return hash("sha256", content).slice(0, 32);
}
