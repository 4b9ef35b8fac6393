import assert from "node:assert/strict";
import { test } from "node:test";
import { ChangeLog } from "../../src/kv/mvcc/change-log.ts";
import { pushInOrder } from "../../src/kv/mvcc/change-order.ts";
import { NO_STAMP } from "../../src/kv/primitives/stamp.ts";
import { NO_SLOT, VersionTable } from "../../src/kv/mvcc/version-table.ts";

type Changes = readonly (readonly [revision: number, sub: number])[];

/**
 * The version slots, numbered from 0, in the order in which they enter the change log; null if they
 * are rejected.
 */
function order(changes: Changes, first: number, last: number): number[] | null {
  const versions = new VersionTable();
  const others = { createRevision: 1, version: 1, valueCrc: 0, keyDigest: 0, keySlot: 0 };
  const slots = changes.map(([modRevision, sub]) =>
    versions.add({ ...others, modRevision, sub, leaseHigh: 0, leaseLow: 0, ...NO_STAMP }, NO_SLOT),
  );
  const log = new ChangeLog();
  if (!pushInOrder(log, versions, Uint32Array.from(slots), [first, last])) {
    assert.equal(log.end, 0);
    return null;
  }
  return Array.from({ length: log.end }, (_, at) => {
    const slot = log.versionAt(at);
    assert.equal(log.revisionAt(at), versions.modRevisionOf(slot));
    return slot;
  });
}

test("pushInOrder: sorts changes by revision, then by sub-revision", () => {
  const changes = [
    [9, 1],
    [8, 0],
    [9, 2],
    [7, 0],
    [9, 0],
  ] as const;
  assert.deepEqual(order(changes, 7, 9), [3, 1, 4, 0, 2]);
  assert.deepEqual(order(changes, 6, 9), [3, 1, 4, 0, 2]);
  assert.deepEqual(order([], 0, 0), []);
});

test("pushInOrder: rejects a list of key changes that has a gap, a duplicate or an out-of-range revision", () => {
  const sound = [
    [5, 0],
    [6, 0],
    [6, 1],
  ] as const;
  assert.notEqual(order(sound, 5, 6), null);
  for (const extra of [
    [6, 3],
    [6, 1],
    [7, 0],
    [4, 0],
  ] as const) {
    assert.equal(order([...sound, extra], 5, 6), null);
  }
  assert.equal(order(sound, 5, 2 ** 53 - 1), null);
});
