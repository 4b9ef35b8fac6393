import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";

import { encodeEntries } from "@quorate/wire";

import { openLogDatabase } from "../../src/storage/log/open-database.ts";
import { DATABASE_FILE } from "../../src/storage/contracts/schema.ts";
import type { StorageWrite } from "../../src/storage/contracts/thread-messages.ts";
import { WalFile } from "../../src/storage/log/wal-file.ts";
import { entriesOf, pointAt } from "../contracts/storage.ts";
import { bootstrapped } from "./data-place.ts";

function persistOf(records: Uint8Array | null): StorageWrite {
  const hardState = { currentTerm: 1, votedFor: "n1", commitIndex: 0 };
  const rest = { snapshot: null, clearsVoteFloor: false };
  return { kind: "persist", ticket: 1, hardState, records, ...rest };
}

// Rules: 54
test("LogDatabase: a commit throws if it fails for any reason other than a full disk (rule 54)", (t) => {
  const options = {
    databasePath: join(bootstrapped(t), DATABASE_FILE),
    expect: {},
    sizeMaxBytes: null,
  };
  const { database } = openLogDatabase(options, {
    onSnapshot: () => {},
    onEntries: () => {},
    onAgain: () => {},
  });
  t.after(() => database.close());
  assert.equal(database.commit([persistOf(null)]), true);
  assert.throws(() => database.commit([persistOf(Buffer.from("no entries at all, but bytes"))]));
});

/**
 * Fails a sync like a network disk that accepted a write and then ran out of space: one sync fails,
 * and the next succeeds although the write was dropped.
 */
class DroppingWal extends WalFile {
  isDropping = false;

  override sync(): void {
    const hasDropped = this.isDropping;
    this.isDropping = false;
    if (hasDropped) throw Object.assign(new Error("ENOSPC: fdatasync"), { code: "ENOSPC" });
    super.sync();
  }
}

// Rules: 54
test("LogDatabase: a sync that fails with ENOSPC is fatal and is not retried (rule 54)", (t) => {
  const wals: DroppingWal[] = [];
  const { database } = openLogDatabase(
    { databasePath: join(bootstrapped(t), DATABASE_FILE), expect: {}, sizeMaxBytes: null },
    { onSnapshot: () => {}, onEntries: () => {}, onAgain: () => {} },
    (path) => {
      const wal = new DroppingWal(path);
      wals.push(wal);
      return wal;
    },
  );
  t.after(() => database.close());
  const snapshot = { point: pointAt(5, 1), beforeFirst: { index: 5, term: 1 }, keepsLog: true };
  const write = persistOf(encodeEntries(entriesOf(1, 1, 9)));
  assert.ok(write.kind === "persist");
  assert.equal(database.commit([write, { ...write, records: null, snapshot }]), true);
  for (const step of [() => database.compact(false), () => database.commit([persistOf(null)])]) {
    for (const wal of wals) wal.isDropping = true;
    assert.throws(step, { code: "full" });
  }
});
