import assert from "node:assert/strict";
import { test } from "node:test";

import { refusedRestore } from "../../src/restore/archive-wording.ts";

const BEFORE = { revision: 3, timeMs: 3000 };
const AFTER = { revision: 8, timeMs: 8000 };

test("a restore into a gap reports no damage, and offers the points on both sides", () => {
  const error = refusedRestore("a", {
    kind: "broken",
    problems: [{ name: "c/h/log", what: "never archived", index: 4, isGap: true }],
    newest: { ...BEFORE, folder: "c/h" },
    afterGap: AFTER,
  });
  assert.match(error.message, /is in a gap/u);
  assert.match(JSON.stringify(error), /--to \S+:03\.000Z.*--to \S+:08\.000Z +\(revision 8/u);
});

test("the spans from a listing are not presented as continuous", () => {
  const lineages = [{ folder: "c/h", span: { from: BEFORE, to: AFTER } }];
  for (const kind of ["ambiguous", "outside"] as const) {
    assert.match(
      JSON.stringify(refusedRestore("a", { kind, histories: lineages })),
      /gaps.*snapshot status/u,
    );
  }
});

test("no point is offered if there is no archive, or nothing precedes the damage", () => {
  assert.equal(
    refusedRestore("a", { kind: "outside", histories: [] }).message,
    "there is no archive in a",
  );
  for (const newest of [null, { folder: "c/h", revision: 0, timeMs: 0 }]) {
    const { remedies } = refusedRestore("a", { kind: "broken", problems: [], newest });
    assert.match(remedies.join(), /^quorate snapshot status a /u);
  }
});
