import assert from "node:assert/strict";
import { test } from "node:test";

import { restoreRefusedError } from "../../src/restore/archive-wording.ts";

const BEFORE = { revision: 3, timeMs: 3000 };
const AFTER = { revision: 8, timeMs: 8000 };

test("restore: when the target falls in a gap in the archive, the error suggests restore points on both sides of the gap", () => {
  const error = restoreRefusedError("a", {
    kind: "broken",
    problems: [{ name: "c/h/log", what: "never archived", index: 4, isGap: true }],
    newest: { ...BEFORE, folder: "c/h" },
    afterGap: AFTER,
  });
  assert.match(error.message, /is in a gap/u);
  assert.match(JSON.stringify(error), /--to \S+:03\.000Z.*--to \S+:08\.000Z +\(revision 8/u);
});

test("when a restore error lists the time ranges that an archive covers, it warns that the ranges may have gaps", () => {
  const lineages = [{ folder: "c/h", span: { from: BEFORE, to: AFTER } }];
  for (const kind of ["ambiguous", "outside"] as const) {
    assert.match(
      JSON.stringify(restoreRefusedError("a", { kind, histories: lineages })),
      /gaps.*snapshot status/u,
    );
  }
});

test("a restore error suggests no revision to restore if the archive contains nothing restorable", () => {
  assert.equal(
    restoreRefusedError("a", { kind: "outside", histories: [] }).message,
    "there is no archive in a",
  );
  for (const newest of [null, { folder: "c/h", revision: 0, timeMs: 0 }]) {
    const { remedies } = restoreRefusedError("a", { kind: "broken", problems: [], newest });
    assert.match(remedies.join(), /^quorate snapshot status a /u);
  }
});

test("archive: an earlier point is suggested for a damaged part, but not for one in a newer format", () => {
  const adviceFor = (isNewerFormat: boolean): string =>
    JSON.stringify(
      restoreRefusedError("backups", {
        kind: "broken",
        problems: [{ name: "log/7", what: "it cannot be read", index: 7, isNewerFormat }],
        newest: { folder: "", revision: 5, timeMs: 1000 },
      }),
    );
  assert.match(adviceFor(false), /^(?!.*upgrade).*--to-rev 5/u);
  assert.match(adviceFor(true), /^(?!.*--to).*upgrade Quorate/u);
});
