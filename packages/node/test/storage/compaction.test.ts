import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import type { TestContext } from "node:test";

import { encodeEntries } from "@quorate/wire";
import SqliteDatabase from "better-sqlite3";

import type { SnapshotSwitch } from "../../src/raft/index.ts";
import { DATABASE_FILE } from "../../src/storage/contracts/schema.ts";
import { StorageLoop } from "../../src/storage/thread/storage-loop.ts";
import { entriesOf, pointAt } from "../contracts/storage.ts";
import { bootstrapped } from "./data-place.ts";

const ROW_BYTES = 16 * 1024;
const OLD_ROWS = 480;
const QUICK_DISK_MS = 0;
const SLOW_DISK_MS = 10;

/** A storage loop that has just switched to a snapshot. A slice of a step takes it `sliceMs`. */
class AfterSnapshot {
  readonly #path: string;
  readonly #loop: StorageLoop;
  readonly #timers: (() => void)[] = [];
  #lastIndex = 0;

  constructor(t: TestContext, sliceMs: number) {
    let nowMs = 0;
    this.#path = join(bootstrapped(t), DATABASE_FILE);
    this.#loop = new StorageLoop(
      {
        report: (report) => assert.notEqual(report.kind, "failed"),
        takeQueuedRequest: () => null,
        after: (_delayMs, fn) => {
          this.#timers.push(fn);
          return { cancel: () => {} };
        },
        nowMs: () => (nowMs += sliceMs),
        random: { below: () => 0 },
      },
      { databasePath: this.#path, expect: {}, sizeMaxBytes: null },
    );
    this.#loop.open();
    this.append(OLD_ROWS);
    const beforeFirst = { index: OLD_ROWS, term: 1 };
    this.append(0, { point: pointAt(OLD_ROWS, 1), beforeFirst, keepsLog: true });
  }

  append(rows: number, snapshot: SnapshotSwitch | null = null): void {
    const data = new Uint8Array(ROW_BYTES);
    const entries = entriesOf(this.#lastIndex + 1, 1, rows).map((entry) => ({ ...entry, data }));
    this.#lastIndex += rows;
    this.#loop.onRequest({
      kind: "persist",
      ticket: this.#lastIndex,
      hardState: { currentTerm: 1, votedFor: null, commitIndex: this.#lastIndex },
      records: rows === 0 ? null : encodeEntries(entries),
      snapshot,
      clearsVoteFloor: false,
    });
  }

  /** Lets the loop tidy up until it has nothing more to do. Returns how often it woke up for that. */
  idle(): number {
    let wakeUps = 0;
    for (let fn = this.#timers.pop(); fn !== undefined; fn = this.#timers.pop(), wakeUps += 1) fn();
    return wakeUps;
  }

  close(): { removedRows: number; freePages: number } {
    this.#loop.onRequest({ kind: "close" });
    const database = new SqliteDatabase(this.#path, { readonly: true });
    const rows = Number(database.prepare("SELECT count(*) FROM log").pluck().get());
    const freePages = Number(database.pragma("freelist_count", { simple: true }));
    database.close();
    return { removedRows: this.#lastIndex - rows, freePages };
  }
}

test("log compaction: old entries are deleted 2 MiB at a time on a fast disk, and 64 KiB at a time on a slow disk", (t) => {
  assert.equal(new AfterSnapshot(t, QUICK_DISK_MS).close().removedRows * ROW_BYTES, 2 ** 21);
  assert.equal(new AfterSnapshot(t, SLOW_DISK_MS).close().removedRows * ROW_BYTES, 2 ** 16);
});

test("log compaction: even on a slow disk, old rows are deleted twice as fast as new rows are written", (t) => {
  const storage = new AfterSnapshot(t, SLOW_DISK_MS);
  for (let batch = 0; batch < 5; batch += 1) storage.append(20);
  const { removedRows } = storage.close();
  assert.ok(removedRows >= 200 && removedRows < 250, `${removedRows} rows`);
});

test("log compaction: a slow disk reclaims the same space as a fast disk, in smaller steps", (t) => {
  const [quick, slow] = [QUICK_DISK_MS, SLOW_DISK_MS].map((sliceMs) => {
    const storage = new AfterSnapshot(t, sliceMs);
    return { wakeUps: storage.idle(), ...storage.close() };
  });
  assert.ok(quick !== undefined && slow !== undefined);
  for (const { removedRows, freePages } of [quick, slow]) {
    assert.equal(removedRows, OLD_ROWS);
    assert.ok(freePages * 8192 < 5 * 2 ** 20, `${freePages} free pages`);
  }
  // Four rows go in a step, and 64 KiB of more than 2 MiB.
  assert.ok(slow.wakeUps > OLD_ROWS / 4 + 32, `${slow.wakeUps} steps`);
  assert.ok(quick.wakeUps < 16, `${quick.wakeUps} steps`);
});
