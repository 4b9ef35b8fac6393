import assert from "node:assert/strict";
import fs from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";

import SqliteDatabase from "better-sqlite3";
import { encodeEntries } from "@quorate/wire";
import { until } from "@quorate/testkit/eventually";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";

import { inspectDirectory } from "../../src/inspection/inspect-directory.ts";
import { openLogDatabase } from "../../src/storage/log/open-database.ts";
import { requireWholeWal } from "../../src/storage/log/wal-mark.ts";
import { entriesOf, persist } from "../contracts/storage.ts";
import { bootstrapped, change, crashImage, open } from "./data-place.ts";
import { mockBuiltin, systemError } from "./system-faults.ts";

const LACKS_WAL = { code: "damaged", message: /lacks its raft\.db-wal/u };
const LARGE_BYTES = 1400 * 1024;

/** What a crash leaves of a node with two entries, of which only the write-ahead log has the last. */
async function crashed(t: TestContext, { isCheckpointed = false } = {}): Promise<string> {
  const directory = bootstrapped(t);
  const storage = await open(directory);
  const hardState = { currentTerm: 1, votedFor: null, commitIndex: 0 };
  const data = new Uint8Array(isCheckpointed ? LARGE_BYTES : 1);
  const entries = [{ index: 1, term: 1, kind: "command", data } as const];
  await persist(storage, { sequence: 1, hardState, entries });
  const isCopied = (): boolean => fs.statSync(join(directory, "raft.db")).size > LARGE_BYTES;
  if (isCheckpointed) await until("a checkpoint", isCopied);
  await persist(storage, { sequence: 2, hardState, entries: entriesOf(2, 1, 1) });
  const image = crashImage(t, directory);
  await storage.close();
  return image;
}

async function entryCount(directory: string): Promise<number> {
  const storage = await open(directory);
  await storage.close();
  return storage.recovered.entries.length;
}

function verify(t: TestContext, directory: string): ReturnType<typeof inspectDirectory> {
  const options = { directory, scratchDirectory: temporaryFolder(t), verifiesContent: true };
  return inspectDirectory({ ...options, onProgress: () => undefined });
}

async function verdictOn(t: TestContext, directory: string): Promise<string> {
  return (await verify(t, directory)).verdict;
}

/** As the `sqlite3` shell does. */
function absorbWal(directory: string): void {
  const database = new SqliteDatabase(join(directory, "raft.db"));
  database.prepare("SELECT commitIndex FROM hard_state").get();
  database.close();
}

function lookReadOnly(directory: string): void {
  const database = new SqliteDatabase(join(directory, "raft.db"), { readonly: true });
  database.prepare("SELECT commitIndex FROM hard_state").get();
  database.close();
}

/** Release 0.9 wrote 1 as the mark, whatever the size of the write-ahead log. */
function markAsRelease9(directory: string): void {
  const descriptor = fs.openSync(join(directory, "raft.db"), "r+");
  fs.writeSync(descriptor, Uint8Array.of(0, 0, 0, 1), 0, 4, 60);
  fs.closeSync(descriptor);
}

for (const isCheckpointed of [false, true]) {
  const when = isCheckpointed ? "after a checkpoint" : "before any checkpoint";
  test(`a node that crashed ${when} opens only with its write-ahead log`, async (t) => {
    const directory = await crashed(t, { isCheckpointed });
    const [wal, aside] = [join(directory, "raft.db-wal"), join(temporaryFolder(t), "wal")];
    fs.renameSync(wal, aside);
    await assert.rejects(open(directory), LACKS_WAL);
    await assert.rejects(open(directory), LACKS_WAL, "the refusal must not create the file");
    assert.equal(await verdictOn(t, directory), "damaged");
    fs.renameSync(aside, wal);
    assert.equal(await entryCount(directory), 2);
    assert.equal(fs.existsSync(wal), false);
    assert.equal(await entryCount(directory), 2);
  });
}

test("a crashed node opens after another program or a failed start has absorbed its write-ahead log", async (t) => {
  const [edited, refused] = [await crashed(t), await crashed(t)];
  change(edited, "UPDATE hard_state SET commitIndex = commitIndex");
  const expect = { clusterId: "other", nodeId: "n1" };
  await assert.rejects(open(refused, { expect }), { code: "otherCluster" });
  for (const directory of [edited, refused]) {
    assert.equal(fs.existsSync(join(directory, "raft.db-wal")), false);
    assert.equal(await entryCount(directory), 2);
  }
});

test("a write-ahead log that was cut short is refused, and left as it is", async (t) => {
  const directory = await crashed(t);
  const wal = join(directory, "raft.db-wal");
  for (const size of [fs.statSync(wal).size - 1, 32_768, 1, 0]) {
    fs.truncateSync(wal, size);
    await assert.rejects(open(directory), { code: "damaged", message: /lacks .*raft\.db-wal/u });
    assert.equal(await verdictOn(t, directory), "damaged");
    assert.equal(fs.statSync(wal).size, size);
  }
});

/** Leaves a directory whose short write-ahead log was refused, and then absorbed by a SQLite tool. */
async function refuseAndAbsorb(directory: string): Promise<void> {
  fs.truncateSync(join(directory, "raft.db-wal"), 32_768);
  await assert.rejects(open(directory), { code: "damaged" });
  absorbWal(directory);
}

const WAL_FAULTS: Readonly<Record<string, (wal: string) => void>> = {
  short: (wal) => fs.truncateSync(wal, 32_768),
  missing: (wal) => fs.rmSync(wal),
  damaged: (wal) => fs.writeFileSync(wal, fs.readFileSync(wal).fill(0xff, 100, 200)),
};

for (const [fault, inflict] of Object.entries(WAL_FAULTS)) {
  test(`a ${fault} write-ahead log that only data verify has refused stays refused, until it is whole`, async (t) => {
    const directory = await crashed(t);
    const wal = join(directory, "raft.db-wal");
    const whole = fs.readFileSync(wal);
    inflict(wal);
    assert.equal(await verdictOn(t, directory), "damaged");
    assert.equal(await verdictOn(t, directory), "damaged");
    absorbWal(directory);
    assert.equal(await verdictOn(t, directory), "damaged");
    await assert.rejects(open(directory), { code: "damaged", message: /lacks .*raft\.db-wal/u });
    fs.writeFileSync(wal, whole);
    assert.equal(await verdictOn(t, directory), "intact");
    absorbWal(directory);
    assert.equal(await entryCount(directory), 2);
  });
}

test("data verify says what it means that it cannot record its refusal", async (t) => {
  const directory = await crashed(t);
  fs.rmSync(join(directory, "raft.db-wal"));
  const { openSync } = fs;
  mockBuiltin(t, fs, "openSync", (...given: unknown[]): number => {
    if (given[0] === join(directory, "raft.db-wal.needed")) throw systemError("EROFS");
    return Reflect.apply(openSync, fs, given) as number;
  });
  const { verdict, advice } = await verify(t, directory);
  assert.equal(verdict, "damaged");
  assert.match(
    advice.join(" "),
    /could not be written \(EROFS\).*would start without those writes/u,
  );
});

test("a refused write-ahead log stays refused after a tool has absorbed it, until the loss is accepted", async (t) => {
  const directory = await crashed(t);
  await refuseAndAbsorb(directory);
  assert.equal(await verdictOn(t, directory), "damaged");
  await assert.rejects(open(directory), LACKS_WAL);
  const refusal = String(await open(directory).catch((error: unknown) => error));
  const wal = join(directory, "raft.db-wal");
  fs.writeFileSync(wal, new Uint8Array(Number(/truncate -s (\d+)/u.exec(refusal)?.[1])));
  assert.equal(await verdictOn(t, directory), "intact");
  const count = await entryCount(directory);
  assert.equal(await entryCount(directory), count, "the next start needs no write-ahead log");
});

test("the whole write-ahead log brings all entries back, even after a tool has absorbed a short one", async (t) => {
  const directory = await crashed(t);
  const wal = join(directory, "raft.db-wal");
  const whole = fs.readFileSync(wal);
  await refuseAndAbsorb(directory);
  fs.writeFileSync(wal, whole);
  assert.equal(await entryCount(directory), 2);
  assert.equal(await entryCount(directory), 2);
});

test("a refusal that a full disk cannot record still names the write-ahead log, and still holds", async (t) => {
  const directory = await crashed(t);
  const [databasePath, wal] = [join(directory, "raft.db"), join(directory, "raft.db-wal")];
  fs.rmSync(wal);
  mockBuiltin(t, fs, "writeFileSync", (): void => {
    fs.closeSync(fs.openSync(`${wal}.needed`, "w"));
    throw systemError("ENOSPC");
  });
  assert.throws(() => requireWholeWal(databasePath), LACKS_WAL);
  change(directory, "PRAGMA user_version = 0");
  assert.throws(() => requireWholeWal(databasePath), LACKS_WAL);
});

for (const release of ["this release", "0.9"]) {
  test(`a crashed node of ${release} opens after a read-only look, unless it lacks its write-ahead log`, async (t) => {
    const [whole, lacking] = [await crashed(t), await crashed(t)];
    fs.rmSync(join(lacking, "raft.db-wal"));
    for (const directory of [whole, lacking]) {
      if (release === "0.9") markAsRelease9(directory);
      lookReadOnly(directory);
    }
    assert.equal(await entryCount(whole), 2);
    await assert.rejects(open(lacking), LACKS_WAL);
  });
}

test("the command in the refusal accepts the loss for good, even if the next start fails", async (t) => {
  const directory = await crashed(t, { isCheckpointed: true });
  const wal = join(directory, "raft.db-wal");
  fs.writeFileSync(wal, "");
  const refusal = String(await open(directory).catch((error: unknown) => error));
  fs.truncateSync(wal, Number(/truncate -s (\d+) raft\.db-wal/u.exec(refusal)?.[1]));
  await assert.rejects(open(directory, { expect: { nodeId: "other" } }), { code: "otherNode" });
  assert.equal(await entryCount(directory), 1);
  assert.equal(await entryCount(directory), 1);
});

test("a write-ahead log that a full disk has made us shrink is never refused", async (t) => {
  const directory = bootstrapped(t);
  const [databasePath, wal] = [join(directory, "raft.db"), join(directory, "raft.db-wal")];
  const { database } = openLogDatabase(
    { databasePath, expect: {}, sizeMaxBytes: null },
    { onSnapshot: () => {}, onEntries: () => {}, onAgain: () => {} },
  );
  t.after(() => database.close());
  database.watchFiles();
  const append = (index: number): boolean => {
    const hardState = { currentTerm: 1, votedFor: null, commitIndex: 0 };
    const records = encodeEntries(entriesOf(index, 1, 1));
    return database.commit([
      { kind: "persist", ticket: 1, hardState, records, snapshot: null, clearsVoteFloor: false },
    ]);
  };
  append(1);
  // The first transaction after the checkpoint finds the disk full, and so does the refilling.
  // oxlint-disable-next-line typescript/unbound-method -- called with its object below
  const { pragma } = SqliteDatabase.prototype;
  const { writeSync } = fs;
  let isFull = true;
  t.mock.method(SqliteDatabase.prototype, "pragma", function (this: unknown, ...given: unknown[]) {
    if (!isFull || given[0] !== "user_version = 0") return Reflect.apply(pragma, this, given);
    // Overflow SQLite's cache, so that it has begun to write the log when the failure comes.
    (this as SqliteDatabase.Database).exec("BEGIN; CREATE TABLE filler AS SELECT zeroblob(6e6)");
    throw systemError("SQLITE_FULL");
  });
  mockBuiltin(t, fs, "writeSync", (...given: unknown[]): number => {
    if (isFull) throw systemError("ENOSPC");
    return Reflect.apply(writeSync, fs, given) as number;
  });
  database.checkpoint();
  isFull = false;
  assert.equal(fs.statSync(wal).size, 0);
  assert.equal(await entryCount(crashImage(t, directory)), 1);
  append(2);
  database.checkpoint();
  append(3);
  assert.equal(await entryCount(crashImage(t, directory)), 3);
});
