import assert from "node:assert/strict";
import { test } from "node:test";
import { SnapshotProgress } from "../../src/machine/snapshot-progress.ts";

/** The measurements of one node that is seen at each of the given points. */
function measure(...points: [from: string, index: number, bytes: number][]): number[] {
  const progress = new SnapshotProgress();
  return points.map(([from, index, bytes]) =>
    progress.measure([
      { id: "n3", receivingSnapshot: () => ({ from, index, bytes, totalBytes: 1000 }) },
    ]),
  );
}

test("snapshot progress: a transfer that stalls or restarts makes none until it gets further", () => {
  assert.deepEqual(
    measure(["n1", 7, 400], ["n1", 7, 400], ["n1", 7, 100], ["n1", 7, 400], ["n1", 7, 500]),
    [400, 400, 400, 400, 500],
  );
});

test("snapshot progress: a newer snapshot, or another leader's, counts from its first byte", () => {
  assert.deepEqual(measure(["n1", 7, 400], ["n1", 9, 10], ["n2", 9, 5]), [400, 410, 415]);
});
