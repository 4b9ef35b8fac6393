import assert from "node:assert/strict";
import * as fs from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { TestContext } from "node:test";

import type { LogEntry } from "@quorate/wire";
import { decodeEntries, encodeEntries } from "@quorate/wire";

import type { PersistBatch } from "../../src/raft/index.ts";
import type { LogDatabase } from "../../src/storage/log/log-database.ts";
import { openLogDatabase } from "../../src/storage/log/open-database.ts";
import { DATABASE_FILE, PAGE_BYTES } from "../../src/storage/contracts/schema.ts";
import { StorageError } from "../../src/storage/failures/storage-error.ts";
import type {
  DirectoryContents,
  StorageWrite,
} from "../../src/storage/contracts/thread-messages.ts";
import { WalFile } from "../../src/storage/log/wal-file.ts";
import { entriesOf, pointAt } from "../contracts/storage.ts";
import { bootstrapped, flipByte } from "./data-place.ts";

/** The size of the file's header, which precedes the header of its first page. */
const DATABASE_HEADER_BYTES = 100;
/** The size of a page's header: its type, and the number and position of its cells. */
const PAGE_HEADER_BYTES = 12;
const WAL_BYTES = 16 * 1024;
const LOG_END = 60;

interface Opened {
  readonly database: LogDatabase;
  readonly contents: DirectoryContents;
  readonly entries: readonly LogEntry[];
}

function openDatabase(path: string): Opened {
  let entries: LogEntry[] = [];
  const listener = {
    onSnapshot: () => {},
    onEntries: (records: Uint8Array) => entries.push(...decodeEntries(records)),
    onAgain: () => {
      entries = [];
    },
  };
  const options = { databasePath: path, expect: {}, sizeMaxBytes: null };
  const openWal = (walPath: string): WalFile => new WalFile(walPath, WAL_BYTES);
  return { ...openLogDatabase(options, listener, openWal), entries };
}

function persist({ hardState, entries, snapshot }: Omit<PersistBatch, "sequence">): StorageWrite {
  const records = entries.length > 0 ? encodeEntries(entries) : null;
  const rest = { snapshot: snapshot ?? null, clearsVoteFloor: false };
  return { kind: "persist", ticket: 1, hardState, records, ...rest };
}

/** Something in each table, and free pages. */
function filled(t: TestContext): string {
  const path = join(bootstrapped(t), DATABASE_FILE);
  const { database } = openDatabase(path);
  const hardState = { currentTerm: 2, votedFor: "n1", commitIndex: LOG_END - 10 };
  const peer = { incarnation: "1".repeat(32), bootNumber: 1, bootId: "2".repeat(32) };
  const data = new Uint8Array(PAGE_BYTES / 8).fill(7);
  const entries = entriesOf(1, 2, LOG_END).map((entry) => ({ ...entry, data }));
  const snapshot = { point: pointAt(40, 2), beforeFirst: { index: 30, term: 2 }, keepsLog: true };
  const writes: StorageWrite[] = [
    persist({ hardState, entries }),
    { kind: "rememberPeer", ticket: 1, nodeId: "n2", peer },
    persist({ hardState: null, entries: [], snapshot }),
  ];
  assert.ok(database.commit(writes));
  while (database.compact(false));
  database.close();
  return path;
}

/** Writes to every table, reopens the database and checks its contents. */
function writeAndReopen(path: string, { database, contents, entries }: Opened): void {
  const last = entries.at(-1)?.index ?? contents.beforeFirst.index;
  const hardState = { ...contents.hardState, currentTerm: 9 };
  const peer = { incarnation: "3".repeat(32), bootNumber: 1, bootId: "4".repeat(32) };
  const point = pointAt(last, 2);
  const snapshot = { point, beforeFirst: { index: last, term: 2 }, keepsLog: true };
  const data = new Uint8Array(3000).fill(9);
  const more = entriesOf(last + 1, 9, 20).map((entry) => ({ ...entry, data }));
  const writes: readonly StorageWrite[] = [
    persist({ hardState, entries: more }),
    { kind: "rememberPeer", ticket: 1, nodeId: "n3", peer },
    { kind: "persistAddress", ticket: 1, nodeId: "n9", address: "127.0.0.1:7009" },
    persist({ hardState: null, entries: [], snapshot }),
  ];
  for (const write of writes) assert.equal(database.commit([write]), true);
  while (database.compact(true));
  database.close();
  const again = openDatabase(path);
  again.database.close();
  assert.equal(again.contents.warning, null);
  assert.equal(again.contents.hardState.currentTerm, 9);
  assert.deepEqual(again.contents.snapshot, point);
  assert.equal(again.entries.at(-1)?.index, last + 20);
  assert.equal(again.contents.peers.length, contents.peers.length + 1);
  assert.equal(again.contents.addresses.length, contents.addresses.length + 1);
}

/** Null: it is refused. */
function openUnlessRefused(path: string): Opened | null {
  try {
    return openDatabase(path);
  } catch (error) {
    if (error instanceof StorageError) return null;
    throw error;
  }
}

// Rules: 58
test("openStorage: a database with a corrupt byte in a page header either fails to open or works normally (rule 58)", (t) => {
  const path = filled(t);
  const whole = fs.readFileSync(path);
  const outcomes = { refused: 0, sound: 0 };
  for (let page = 0; page < whole.length; page += PAGE_BYTES) {
    const end = page + PAGE_HEADER_BYTES + (page === 0 ? DATABASE_HEADER_BYTES : 0);
    for (let offset = page; offset < end; offset += 1) {
      fs.writeFileSync(path, whole);
      fs.rmSync(`${path}-wal`, { force: true });
      flipByte(path, offset);
      const where = `byte ${offset - page} of page ${1 + page / PAGE_BYTES}`;
      const opened = openUnlessRefused(path);
      if (opened === null) {
        outcomes.refused += 1;
        continue;
      }
      const { peers, addresses } = opened.contents;
      assert.deepEqual([peers.length, addresses.length], [1, 3], where);
      assert.equal(opened.entries.at(-1)?.index, LOG_END, where);
      outcomes.sound += 1;
      try {
        writeAndReopen(path, opened);
      } catch (error) {
        throw new Error(`${where}: it was opened, and does not go on`, { cause: error });
      }
    }
  }
  t.diagnostic(JSON.stringify(outcomes));
  for (const [outcome, count] of Object.entries(outcomes)) assert.ok(count > 0, outcome);
});
