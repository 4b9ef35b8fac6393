import assert from "node:assert/strict";
import * as fs from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { TestContext } from "node:test";

import { entryChecksum, type EntryId } from "@quorate/wire";
import SqliteDatabase from "better-sqlite3";

import { PAGE_BYTES } from "../../src/storage/contracts/schema.ts";
import { assertEntries, entriesOf, persist, pointAt } from "../contracts/storage.ts";
import { bootstrapped, change, flipByte, makeSnapshot, open } from "./data-place.ts";

/** Entries 1 to 8 of term 2 and then, in currentTerm 4, a snapshot at 5 with the log from 4 on. */
async function withLog(t: TestContext, count = 8): Promise<string> {
  const directory = bootstrapped(t);
  const storage = await open(directory);
  const hardState = { currentTerm: 4, votedFor: "n1", commitIndex: 6 };
  await persist(storage, { sequence: 1, hardState, entries: entriesOf(1, 2, count) });
  const point = pointAt(5, 2);
  await makeSnapshot(storage, point);
  const snapshot = { point, beforeFirst: { index: 3, term: 2 }, keepsLog: true };
  await persist(storage, { sequence: 2, hardState: null, entries: [], snapshot });
  await storage.close();
  return directory;
}

/** Inverts one byte in the stored text of an entry. */
function flipEntry(directory: string, index: number): void {
  const path = join(directory, "raft.db");
  const text = `entry ${index} of term 2`;
  const offset = fs.readFileSync(path).indexOf(text);
  assert.ok(offset > 0, `${text} is not in the file`);
  flipByte(path, offset + 2);
}

/** Opens a damaged directory, and expects a log from `beforeFirst` (exclusive) to `last`. */
async function assertRepaired(
  directory: string,
  [beforeFirst, last]: readonly [number, number],
  voteFloor: EntryId | null,
  warning: RegExp,
): Promise<void> {
  const storage = await open(directory);
  const { recovered } = storage;
  assert.match(storage.warning ?? "none", warning);
  assert.deepEqual(recovered.beforeFirst, { index: beforeFirst, term: 2 });
  assert.deepEqual(recovered.snapshot, pointAt(5, 2));
  assert.deepEqual(recovered.voteFloor, voteFloor);
  assertEntries(recovered.entries, entriesOf(beforeFirst + 1, 2, last - beforeFirst));
  assert.equal(recovered.hardState.currentTerm, 4);
  assert.equal(recovered.hardState.votedFor, "n1", "the vote is never forgotten");
  assert.equal(recovered.hardState.commitIndex, Math.min(6, last));
  await storage.close();
  // The floor is durable: a second start finds it again, and nothing wrong.
  const again = await open(directory);
  assert.equal(again.warning, null);
  assert.deepEqual(again.recovered.voteFloor, voteFloor);
  assert.equal(again.identity.bootNumber, storage.identity.bootNumber + 1);
  assert.deepEqual(
    fs.readdirSync(directory).filter((name) => name.startsWith("raft.db.")),
    ["raft.db.damaged"],
  );
  await persist(again, { sequence: 1, hardState: null, entries: entriesOf(last + 1, 4, 1) });
  await persist(again, { sequence: 2, hardState: null, entries: [], clearsVoteFloor: true });
  await again.close();
  const lifted = await open(directory);
  assert.equal(lifted.recovered.voteFloor, null);
  assert.equal(lifted.recovered.entries.at(-1)?.index, last + 1);
  await lifted.close();
}

// Rules: 58
test("openStorage: remembers the original last index and term when it truncates a corrupt log", async (t) => {
  const directory = await withLog(t);
  flipEntry(directory, 7);
  await assertRepaired(
    directory,
    [3, 6],
    { index: 8, term: 2 },
    /entry 7 does not match its checksum/u,
  );
});

test("openStorage: drops a corrupt last entry, but makes the node vote as if it still had that entry from the current term", async (t) => {
  const directory = await withLog(t);
  flipEntry(directory, 8);
  await assertRepaired(directory, [3, 7], { index: 8, term: 4 }, /entry 8 does not match/u);
});

test("openStorage: truncates a corrupt entry even if it is committed", async (t) => {
  const directory = await withLog(t);
  flipEntry(directory, 6);
  await assertRepaired(directory, [3, 5], { index: 8, term: 2 }, /entry 6 does not match/u);
});

test("openStorage: when corrupt entries are covered by the snapshot, they are dropped and the node can vote normally", async (t) => {
  for (const index of [4, 5]) {
    const directory = await withLog(t);
    flipEntry(directory, index);
    await assertRepaired(directory, [5, 8], null, new RegExp(`entry ${index} does not match`, "u"));
  }
});

test("openStorage: when the last log entry is corrupt but covered by the snapshot, the node starts with an empty log", async (t) => {
  const directory = await withLog(t, 6);
  const storage = await open(directory);
  const point = pointAt(6, 2);
  await makeSnapshot(storage, point);
  const snapshot = { point, beforeFirst: { index: 3, term: 2 }, keepsLog: true };
  await persist(storage, { sequence: 1, hardState: null, entries: [], snapshot });
  await storage.close();
  flipEntry(directory, 6);
  const repaired = await open(directory);
  assert.match(repaired.warning ?? "none", /entry 6 does not match/u);
  assert.deepEqual(repaired.recovered.beforeFirst, { index: 6, term: 2 });
  assert.deepEqual(repaired.recovered.entries, []);
  assert.equal(repaired.recovered.voteFloor, null);
  await repaired.close();
});

test("openStorage: repairs corrupt entries both before and after the snapshot index", async (t) => {
  const directory = await withLog(t);
  flipEntry(directory, 4);
  flipEntry(directory, 7);
  await assertRepaired(directory, [5, 6], { index: 8, term: 2 }, /entry 7 does not match/u);
});

test("openStorage: an entry with a lower term than the previous entry counts as corrupt, and the log is truncated there", async (t) => {
  const directory = await withLog(t);
  change(
    directory,
    "UPDATE log SET term = 1, data = x'', checksum = ? WHERE idx = 7",
    entryChecksum({ index: 7, term: 1, kind: "command", data: new Uint8Array(0) }),
  );
  await assertRepaired(directory, [3, 6], { index: 8, term: 2 }, /has term 1/u);
});

test("openStorage: accepts no-ops with the checksum 0, whether compacted, inside the log or last", async (t) => {
  const directory = await withLog(t);
  for (const index of [3, 6, 8]) {
    change(
      directory,
      "REPLACE INTO log (idx, term, kind, data, checksum) VALUES (?, 2, 'noop', x'', 0)",
      index,
    );
  }
  const storage = await open(directory);
  const kinds = storage.recovered.entries.map(({ kind }) => kind);
  await storage.close();
  assert.equal(storage.warning, null);
  assert.deepEqual(kinds, ["command", "command", "noop", "command", "noop"]);
});

for (const [what, columns] of [
  ["a command that lost its data and its checksum", "data = x'', checksum = 0"],
  ["a no-op with data and the checksum 0", "kind = 'noop', checksum = 0"],
  ["a no-op with a wrong checksum other than 0", "kind = 'noop', data = x'', checksum = 1"],
]) {
  test(`openStorage: truncates the log at ${what}`, async (t) => {
    const directory = await withLog(t);
    change(directory, `UPDATE log SET ${columns} WHERE idx = 7`);
    await assertRepaired(directory, [3, 6], { index: 8, term: 2 }, /entry 7 does not match/u);
  });
}

/** The end of the log is then unknown, so the node cannot decide how to vote. */
const MISSING_ROWS: readonly (readonly [string, string, RegExp])[] = [
  ["a row is missing", "DELETE FROM log WHERE idx = 7", /missing after entry 6/u],
  ["committed rows are missing at the end", "DELETE FROM log WHERE idx >= 6", /log ends at 5/u],
  ["the rows end before the snapshot", "DELETE FROM log WHERE idx >= 5", /log ends at 4/u],
  ["all rows are missing", "DELETE FROM log", /log ends at 3/u],
  ["a row has the wrong index", "UPDATE log SET idx = 80 WHERE idx = 8", /missing after entry 7/u],
];

for (const [what, sql, message] of MISSING_ROWS) {
  test(`openStorage: refuses a log in which ${what}`, async (t) => {
    const directory = await withLog(t);
    change(directory, sql);
    await assert.rejects(open(directory), { code: "damaged", message });
  });
}

/** Damage to a page that no entry's checksum detects. */
const PAGE_DAMAGE: readonly (readonly [string, (database: Buffer, log: LogPages) => void])[] = [
  [
    "a page of the log cannot be read",
    (database, { leaves }) => {
      database[leaves[3] ?? 0] = 0;
    },
  ],
  [
    "the last page of the log has fewer rows than were written",
    (database, { leaves }) => {
      const cellCount = (leaves.at(-1) ?? 0) + 4;
      database.writeUInt8(database.readUInt8(cellCount) - 1, cellCount);
    },
  ],
  [
    "the pointer to the log's last page is wrong",
    (database, { root, leaves }) =>
      database.writeUInt32BE(1 + (leaves[5] ?? 0) / PAGE_BYTES, root + 8),
  ],
  [
    "the pointer to the log's root page is wrong",
    (database, { root, leaves }) => {
      // In the schema's row, before the text.
      const place = database.indexOf("CREATE TABLE log (") - 1;
      assert.equal(database.readUInt8(place), 1 + root / PAGE_BYTES);
      database.writeUInt8(1 + (leaves[0] ?? 0) / PAGE_BYTES, place);
    },
  ],
];

for (const [what, damage] of PAGE_DAMAGE) {
  test(`openStorage: refuses a database in which ${what}`, async (t) => {
    const directory = await withLog(t, 8000);
    const path = join(directory, "raft.db");
    const database = fs.readFileSync(path);
    damage(database, logPages(path));
    fs.writeFileSync(path, database);
    await assert.rejects(open(directory), { code: "damaged" });
    assert.deepEqual(fs.readFileSync(path), database, "it stays as it was");
  });
}

test("openStorage: refuses a database whose table definitions have changed", async (t) => {
  // A column's name, and a constraint that every write would break.
  for (const text of ["votedFor    TEXT", "commitIndex >= 0"]) {
    const directory = await withLog(t);
    const path = join(directory, "raft.db");
    const offset = fs.readFileSync(path).indexOf(text);
    assert.ok(offset > 0, `${text} is not in the file`);
    const database = fs.readFileSync(path);
    database.write(text.startsWith("voted") ? "votedFOr" : "commitIndex < 0 ", offset, "latin1");
    fs.writeFileSync(path, database);
    await assert.rejects(open(directory), { code: "damaged" });
  }
});

test("openStorage: reports a corrupt column name as damaged data, not as an I/O error", async (t) => {
  const directory = await withLog(t);
  const path = join(directory, "raft.db");
  const database = fs.readFileSync(path);
  database.write("votedFar", database.indexOf("votedFor    TEXT"), "latin1");
  fs.writeFileSync(path, database);
  await assert.rejects(open(directory), { code: "damaged" });
});

test("openStorage: reports damage if the only log entry's index is corrupted to an index that the snapshot covers", async (t) => {
  const directory = bootstrapped(t);
  const storage = await open(directory);
  const point = pointAt(64, 2);
  await makeSnapshot(storage, point);
  await persist(storage, {
    sequence: 1,
    hardState: { currentTerm: 2, votedFor: "n1", commitIndex: 64 },
    entries: entriesOf(65, 2, 1),
    snapshot: { point, beforeFirst: { index: 64, term: 2 }, keepsLog: false },
  });
  await storage.close();
  change(directory, "UPDATE log SET idx = 64");
  await assert.rejects(open(directory), { code: "damaged", message: /last row/u });
});

test("openStorage: if a log entry's 'kind' field is corrupt, that entry and all entries after it are dropped", async (t) => {
  const directory = await withLog(t);
  const path = join(directory, "raft.db");
  const text = "commandentry 7 of term 2";
  flipByte(path, fs.readFileSync(path).indexOf(text) + 3);
  await assertRepaired(directory, [3, 6], { index: 8, term: 2 }, /entry 7 does not match/u);
});

/** Where pages of the file begin. */
interface LogPages {
  /** The root page, which points to the leaves. */
  readonly root: number;
  /** They hold the rows, in their order. */
  readonly leaves: readonly number[];
}

function logPages(path: string): LogPages {
  const database = new SqliteDatabase(path, { readonly: true });
  const rootPage = database
    .prepare<[], number>("SELECT rootpage FROM sqlite_schema WHERE name = 'log'")
    .pluck()
    .get();
  database.close();
  for (const suffix of ["-wal", "-shm"]) fs.rmSync(path + suffix, { force: true });
  const file = fs.readFileSync(path);
  const root = ((rootPage ?? assert.fail("no log")) - 1) * PAGE_BYTES;
  assert.equal(file[root], 5, "the root has other pages below it");
  const count = file.readUInt16BE(root + 3);
  const cells = Array.from({ length: count }, (_, cell) => file.readUInt16BE(root + 12 + 2 * cell));
  const children = [...cells.map((cell) => root + cell), root + 8];
  return { root, leaves: children.map((place) => (file.readUInt32BE(place) - 1) * PAGE_BYTES) };
}

test("openStorage: when a data directory is refused, none of its files are deleted (rule 58)", async (t) => {
  const directory = await withLog(t);
  const folder = join(directory, "snapshots");
  fs.copyFileSync(join(folder, "5-2.snap"), join(folder, "9-2.snap"));
  change(directory, "UPDATE log_bounds SET checksum = checksum + 1");
  await assert.rejects(open(directory), { code: "damaged" });
  assert.deepEqual(fs.readdirSync(folder).toSorted(), ["5-2.snap", "9-2.snap"]);
});
