import assert from "node:assert/strict";
import { test } from "node:test";
import {
  snapshotInstalled,
  snapshotSending,
  snapshotTaken,
} from "../../src/reports/snapshot-events.ts";

const NAME = { lastIncludedIndex: 1040, lastIncludedTerm: 7, snapshotId: "a" };

test("snapshot events: report the snapshot's last entry, size and duration", () => {
  const work = { bytes: 64 * 1024 * 1024, durationMs: 1234 };
  assert.deepEqual(
    [
      snapshotTaken(NAME, work).text,
      snapshotSending("n3", NAME, work.bytes).text,
      snapshotInstalled(NAME, work).text,
    ],
    [
      "took a snapshot at 1040@7, 64 MiB in 1.2 s",
      "started sending n3 the snapshot at 1040@7, 64 MiB",
      "installed the leader's snapshot at 1040@7, 64 MiB in 1.2 s",
    ],
  );
});
