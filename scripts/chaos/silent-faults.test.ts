import assert from "node:assert/strict";
import { test } from "node:test";
import { FAULTS } from "./fault-kinds.ts";
import { findUnfiredFaults } from "./unfired-faults.ts";

const PAUSES = FAULTS.filter(({ kind }) => kind === "pause");
const [one, leader] = PAUSES;
assert.ok(one !== undefined && leader !== undefined);

const fired = { kind: "fired", effect: "" } as const;
const idle = { kind: "idle", why: "" } as const;

test("chaos: reports a kind of fault that never took effect", () => {
  assert.deepEqual(findUnfiredFaults(PAUSES, []).ofSilentKinds, PAUSES);
  const records = [{ fault: leader, outcome: idle }];
  assert.deepEqual(findUnfiredFaults(PAUSES, records).ofSilentKinds, PAUSES);
  const seen = findUnfiredFaults(PAUSES, [...records, { fault: one, outcome: fired }]);
  assert.deepEqual(seen, { ofSilentKinds: [], shapes: [] });
});

test("chaos: reports a fault variant that was injected three times and never took effect", () => {
  const miss = { fault: leader, outcome: idle };
  const hit = { fault: one, outcome: fired };
  assert.deepEqual(findUnfiredFaults(PAUSES, [hit, miss, miss]).shapes, []);
  assert.deepEqual(findUnfiredFaults(PAUSES, [miss, hit, miss, miss]).shapes, [leader]);
  const late = { fault: leader, outcome: fired };
  assert.deepEqual(findUnfiredFaults(PAUSES, [hit, miss, miss, miss, late]).shapes, []);
});
