import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import nodeFs, * as fs from "node:fs";
import { connect, createServer } from "node:net";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { test } from "node:test";
import type { TestContext } from "node:test";
import { fileURLToPath } from "node:url";

import { configurationOf } from "@quorate/wire";
import SqliteDatabase from "better-sqlite3";

import { killOnExit } from "@quorate/testkit/process-exit";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { rowChecksum } from "../../src/storage/log/checksum.ts";
import { bootstrapDirectory, readLock, StorageError } from "../../src/storage/index.ts";
import type { StorageErrorCode } from "../../src/storage/index.ts";
import { entriesOf, persist } from "../contracts/storage.ts";
import { bootstrapOptions, bootstrapped, change, crashImage, open } from "./data-place.ts";
import { mockBuiltin } from "./system-faults.ts";

/** A matcher for `assert.rejects` and `assert.throws`. */
function storageError(code: StorageErrorCode, message: RegExp): (error: unknown) => boolean {
  return (error) => {
    assert.ok(error instanceof StorageError, String(error));
    assert.equal(error.code, code);
    assert.match(error.message, message);
    assert.equal(error.message, `${error.subject} ${error.verb}. ${error.remedy}`);
    return true;
  };
}

/** A directory with four entries of term 2, of which two are known to be committed; closed. */
async function withLog(t: TestContext): Promise<string> {
  const directory = bootstrapped(t);
  const storage = await open(directory);
  const hardState = { currentTerm: 2, votedFor: "n1", commitIndex: 2 };
  await persist(storage, { sequence: 1, hardState, entries: entriesOf(1, 2, 4) });
  await storage.close();
  return directory;
}

test("bootstrapDirectory: creates a node's data directory with the initial members", async (t) => {
  const directory = join(temporaryFolder(t), "deep", "down", "data");
  const identity = bootstrapDirectory(bootstrapOptions(directory));
  assert.deepEqual(fs.readdirSync(directory), ["raft.db"]);
  const storage = await open(directory, { expect: { clusterId: "c1", nodeId: "n1" } });
  assert.deepEqual(storage.identity, { ...identity, bootNumber: 1 });
  assert.deepEqual(storage.recovered.snapshot, {
    lastIncludedIndex: 0,
    lastIncludedTerm: 0,
    configuration: bootstrapOptions(directory).configuration,
    configurationIndex: 0,
  });
  assert.deepEqual(storage.recovered.beforeFirst, { index: 0, term: 0 });
  assert.equal(storage.recovered.voteFloor, null);
  await storage.close();
});

test("bootstrapDirectory: gives each data directory a unique id (Diss. §3.8)", (t) => {
  const folder = temporaryFolder(t);
  const incarnations = ["a", "b"].map(
    (name) => bootstrapDirectory(bootstrapOptions(join(folder, name))).incarnation,
  );
  assert.equal(new Set(incarnations).size, 2);
});

// Rules: 38
test("bootstrapDirectory: never bootstraps a directory twice", async (t) => {
  const directory = await withLog(t);
  const again = (): unknown => bootstrapDirectory(bootstrapOptions(directory));
  assert.throws(again, storageError("alreadyBootstrapped", /without --bootstrap/u));
  const storage = await open(directory);
  assert.equal(storage.recovered.entries.length, 4);
  await storage.close();
});

test("bootstrapDirectory: refuses a directory with something else in it", (t) => {
  const directory = temporaryFolder(t);
  fs.writeFileSync(join(directory, "notes.txt"), "mine");
  const attempt = (): unknown => bootstrapDirectory(bootstrapOptions(directory));
  assert.throws(attempt, storageError("notEmpty", /holds notes\.txt\. Choose an empty/u));
  assert.deepEqual(fs.readdirSync(directory), ["notes.txt"]);
});

test("bootstrapDirectory: succeeds after an earlier bootstrap crashed halfway", async (t) => {
  const directory = temporaryFolder(t);
  for (const name of ["raft.db.bootstrap-00", "raft.db.bootstrap-00-journal"]) {
    fs.writeFileSync(join(directory, name), "half a database");
  }
  await assert.rejects(open(directory), storageError("notBootstrapped", /holds no raft\.db/u));
  bootstrapDirectory(bootstrapOptions(directory));
  assert.deepEqual(fs.readdirSync(directory), ["raft.db"]);
});

test("openStorage: refuses a path where no node was bootstrapped", async (t) => {
  const path = join(temporaryFolder(t), "absent");
  await assert.rejects(open(path), storageError("notBootstrapped", /does not exist/u));
  assert.equal(fs.existsSync(path), false);
});

// Rules: 38
test("openStorage: refuses the data of another cluster or node", async (t) => {
  const directory = bootstrapped(t);
  await assert.rejects(
    open(directory, { expect: { clusterId: "c2" } }),
    storageError("otherCluster", /belongs to cluster c1, not to c2/u),
  );
  await assert.rejects(
    open(directory, { expect: { clusterId: "c1", nodeId: "n2" } }),
    storageError("otherNode", /holds the data of node n1, not of n2/u),
  );
});

test("openStorage: refuses a newer format", async (t) => {
  const directory = bootstrapped(t);
  change(directory, "UPDATE meta SET formatVersion = 17");
  await assert.rejects(open(directory), storageError("newerFormat", /has format 17.*up to 16/u));
});

/** What may happen to stored rows, and what the refusal says about it. */
const ROW_DAMAGE: readonly (readonly [string, RegExp, string, ...unknown[]])[] = [
  [
    "the log is ahead of currentTerm",
    /the log ends in term 2, but currentTerm is 1/u,
    "UPDATE hard_state SET currentTerm = 1, checksum = ?",
    rowChecksum(1, "n1", 2),
  ],
  [
    "the vote changed",
    /a row of table hard_state does not match its checksum/u,
    "UPDATE hard_state SET votedFor = 'n2'",
  ],
  [
    "a number is not a safe integer",
    /outside 0 to 2\^53 - 1/u,
    "UPDATE hard_state SET currentTerm = 9007199254740992, checksum = ?",
    rowChecksum(2 ** 53, "n1", 2),
  ],
  [
    "the log's start changed",
    /a row of table log_bounds does not match/u,
    "UPDATE log_bounds SET beforeFirstIndex = 1",
  ],
  [
    "the boot number changed",
    /a row of table meta does not match/u,
    "UPDATE meta SET bootNumber = 9",
  ],
  [
    "the log begins beyond the snapshot",
    /begins after 1, beyond the snapshot/u,
    "UPDATE log_bounds SET beforeFirstIndex = 1, checksum = ?",
    rowChecksum(1, 0, null, null),
  ],
  ["the identity is gone", /meta has 0 rows/u, "DELETE FROM meta"],
  ["the hard state is gone", /hard_state has 0 rows/u, "DELETE FROM hard_state"],
  [
    "the members changed",
    /a row of table snapshot does not match/u,
    'UPDATE snapshot SET configuration = \'{"voters":["n1"]}\'',
  ],
  [
    "an address changed",
    /a row of table members does not match/u,
    "UPDATE members SET address = 'x' WHERE nodeId = 'n3'",
  ],
  [
    "the identity changed",
    /a row of table meta does not match/u,
    "UPDATE meta SET incarnation = 'x'",
  ],
];

for (const [what, message, sql, ...values] of ROW_DAMAGE) {
  test(`openStorage: refuses data where ${what}, and changes nothing`, async (t) => {
    const directory = await withLog(t);
    change(directory, sql, ...values);
    const before = fs.readFileSync(join(directory, "raft.db"));
    for (let attempt = 1; attempt <= 2; attempt += 1) {
      await assert.rejects(open(directory), storageError("damaged", message));
    }
    assert.deepEqual(fs.readdirSync(directory), ["raft.db"]);
    assert.ok(before.equals(fs.readFileSync(join(directory, "raft.db"))));
  });
}

test("openStorage: refuses a file that SQLite cannot read", async (t) => {
  const directory = await withLog(t);
  const path = join(directory, "raft.db");
  const whole = fs.readFileSync(path);
  const withoutHeader = Uint8Array.from(whole).fill(0x55, 0, 100);
  const withoutPages = Uint8Array.from(whole).fill(0x55, 4096);
  for (const bytes of [withoutHeader, withoutPages, new Uint8Array(0)]) {
    fs.writeFileSync(path, bytes);
    await assert.rejects(open(directory), storageError("damaged", /replace this node/u));
  }
});

test("openStorage: refuses the database of another program", async (t) => {
  const directory = temporaryFolder(t);
  const database = new SqliteDatabase(join(directory, "raft.db"));
  database.exec("CREATE TABLE t (x)");
  database.close();
  await assert.rejects(open(directory), storageError("damaged", /not a Quorate database/u));
});

test("openStorage: when another node has the data directory open, the error names that node", async (t) => {
  const directory = bootstrapped(t);
  const storage = await open(directory);
  const message = new RegExp(`by node n1 of cluster c1, process ${process.pid}\\. Stop that`, "u");
  await assert.rejects(open(directory), storageError("locked", message));
  await storage.close();
  assert.deepEqual(await readLock(directory), { kind: "free" });
  const reopened = await open(directory);
  await reopened.close();
});

// Rules: 60
test("openStorage: exactly one of two concurrent opens gets the lock", async (t) => {
  const directory = bootstrapped(t);
  const outcomes = await Promise.allSettled([open(directory), open(directory)]);
  const winners = outcomes.filter((outcome) => outcome.status === "fulfilled");
  const losers = outcomes.filter((outcome) => outcome.status === "rejected");
  assert.equal(winners.length, 1);
  const [loser] = losers;
  assert.ok(loser?.reason instanceof StorageError);
  assert.equal(loser.reason.code, "locked");
  await winners[0]?.value.close();
});

test("openStorage: when another connection holds a lock on the database, retries and succeeds once the lock is released", async (t) => {
  const directory = bootstrapped(t);
  const rival = new SqliteDatabase(join(directory, "raft.db"));
  rival.prepare("SELECT * FROM meta").all();
  // The rival keeps its read lock until the first attempt's storage thread has given up.
  process.once("worker", (thread) => thread.once("exit", () => rival.close()));
  const storage = await open(directory);
  assert.equal(rival.open, false);
  await storage.close();
});

test("openStorage: when an external SQLite tool has the database open, the error says so", async (t) => {
  const directory = bootstrapped(t);
  const tool = new SqliteDatabase(join(directory, "raft.db"));
  tool.prepare("SELECT * FROM meta").all();
  await assert.rejects(open(directory), storageError("locked", /a program has its database open/u));
  tool.close();
});

// Rules: 60
test("openStorage: refuses a directory locked by a suspended process, and opens it once that process is killed", async (t) => {
  const directory = bootstrapped(t);
  const program = fileURLToPath(import.meta.resolve("./storage-process.ts"));
  const holder = spawn(process.execPath, [...process.execArgv, program, directory, "hold"], {
    stdio: ["pipe", "pipe", "inherit"],
  });
  killOnExit(holder);
  t.after(() => holder.kill("SIGKILL"));
  const lines = createInterface({ input: holder.stdout })[Symbol.asyncIterator]();
  assert.equal((await lines.next()).value, "open");
  holder.kill("SIGSTOP");
  await assert.rejects(open(directory), storageError("locked", /does not answer.*Resume/u));
  holder.kill("SIGKILL");
  assert.equal((await lines.next()).done, true);
  assert.equal(fs.existsSync(join(directory, "lock")), true, "the dead left their socket behind");
  const storage = await open(directory);
  assert.equal((await readLock(directory)).kind, "held");
  await storage.close();
});

test("readLock: a directory is free however long this process takes to learn that nobody listens", async (t) => {
  const directory = bootstrapped(t);
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const state = readLock(directory);
  t.mock.timers.tick(60_000);
  assert.deepEqual(await state, { kind: "free" });
});

test("openStorage: can lock a directory even if its path is too long for the Unix socket that serves as the lock", async (t) => {
  const directory = join(temporaryFolder(t), "d".repeat(120), "data");
  bootstrapDirectory(bootstrapOptions(directory));
  const storage = await open(directory);
  assert.equal(fs.existsSync(join(directory, "lock")), false);
  assert.equal((await readLock(directory)).kind, "held");
  await assert.rejects(open(directory), storageError("locked", /by node n1/u));
  await storage.close();
});

test("openStorage: the lock socket still names the lock's holder after a client sends garbage", async (t) => {
  const directory = bootstrapped(t);
  const storage = await open(directory);
  const socket = connect({ path: join(directory, "lock") });
  socket.on("error", () => undefined);
  socket.write(new Uint8Array(100_000));
  assert.deepEqual(await readLock(directory), {
    kind: "held",
    holder: { clusterId: "c1", nodeId: "n1", pid: process.pid },
  });
  await storage.close();
  socket.destroy();
});

test("bootstrapDirectory: accepts an empty configuration for a server that waits to be added (Diss. §4.2.1)", async (t) => {
  const directory = join(temporaryFolder(t), "data");
  const configuration = configurationOf({ voters: [] });
  const addresses = new Map([["n4", "127.0.0.1:7004"]]);
  bootstrapDirectory({ directory, clusterId: "c1", nodeId: "n4", configuration, addresses });
  const storage = await open(directory, { expect: { clusterId: "c1", nodeId: "n4" } });
  assert.deepEqual(storage.recovered.snapshot.configuration, configuration);
  assert.equal(storage.addresses.get("n4"), "127.0.0.1:7004");
  await storage.close();
});

// Rules: 60
test("openStorage: durably increments the node's restart counter before returning (rule 36)", async (t) => {
  const directory = bootstrapped(t);
  for (let bootNumber = 1; bootNumber <= 3; bootNumber += 1) {
    const storage = await open(directory);
    assert.equal(storage.identity.bootNumber, bootNumber);
    const image = crashImage(t, directory);
    await storage.close();
    const afterCrash = await open(image);
    assert.equal(afterCrash.identity.bootNumber, bootNumber + 1);
    await afterCrash.close();
  }
});

test("SqliteStorage: peer identities survive a crash", async (t) => {
  const directory = bootstrapped(t);
  const storage = await open(directory);
  assert.equal(storage.peerIdentity("n2"), null);
  const first = { incarnation: "i2", bootNumber: 3, bootId: "b1" };
  const second = { incarnation: "i2", bootNumber: 4, bootId: "b2" };
  for (const peer of [first, second]) {
    await new Promise<void>((done) => storage.rememberPeer("n2", peer, done));
    assert.deepEqual(storage.peerIdentity("n2"), peer);
  }
  const image = crashImage(t, directory);
  await storage.close();
  const reopened = await open(image);
  assert.deepEqual(reopened.peerIdentity("n2"), second);
  assert.equal(reopened.peerIdentity("n3"), null);
  await reopened.close();
  change(image, "UPDATE peers SET bootNumber = 1");
  await assert.rejects(open(image), storageError("damaged", /a row of table peers/u));
});

test("SqliteStorage: the data directory's format version rises when the key-value store is upgraded, and never decreases", async (t) => {
  const directory = bootstrapped(t);
  const storage = await open(directory);
  assert.equal(storage.identity.formatVersion, 2);
  storage.requireStoreLevel(2);
  await storage.close();
  const again = await open(directory);
  assert.equal(again.identity.formatVersion, 3);
  again.requireStoreLevel(3);
  await again.close();
  const newest = await open(directory);
  // A start replays the log from a snapshot, which may be of a lower level.
  newest.requireStoreLevel(2);
  await newest.close();
  const last = await open(directory);
  assert.equal(last.identity.formatVersion, 4);
  // The log's last upgrade is appended before an earlier one is applied.
  last.requireStoreLevel(7);
  last.requireStoreLevel(6);
  await last.close();
  const marked = await open(directory);
  assert.deepEqual([marked.identity.formatVersion, marked.requiredLevel], [8, 7]);
  await marked.close();
});

test("readLock: a data directory counts as locked even if the process holding the lock sends a malformed reply", async (t) => {
  for (const reply of ["", '{"pid":', "null", "7", '{"pid":7}']) {
    const directory = temporaryFolder(t);
    await using server = createServer((socket) => socket.end(reply));
    await new Promise<void>((done) => server.listen(join(directory, "lock"), done));
    assert.deepEqual(await readLock(directory), { kind: "silent" }, reply);
  }
});

test("bootstrapDirectory: when two bootstraps race, the slower one does not overwrite the faster one's database", (t) => {
  const directory = temporaryFolder(t);
  const path = join(directory, "raft.db");
  const link = fs.linkSync;
  mockBuiltin(t, nodeFs, "linkSync", (from, to) => {
    fs.writeFileSync(path, "the winner's");
    link(from, to);
  });
  assert.throws(() => bootstrapDirectory(bootstrapOptions(directory)), {
    code: "alreadyBootstrapped",
  });
  assert.deepEqual(fs.readdirSync(directory), ["raft.db"]);
  assert.equal(fs.readFileSync(path, "utf8"), "the winner's");
});
