import assert from "node:assert/strict";
import { test } from "node:test";
import { LoadTally } from "../../src/dash/controls/load-tally.ts";

const QUICK = { tookMs: 3, wasRetried: false };

/** Four acknowledged writes, one undecided and one refused, around a failover to term 2. */
function afterFailover(): LoadTally {
  const tally = new LoadTally();
  tally.add("a", { tookMs: 5000, wasRetried: true, term: 1 });
  tally.add("a", { ...QUICK, term: 1 });
  tally.add("a", { tookMs: 900, wasRetried: false, outcome: "unknown" });
  tally.add("a", { tookMs: 800, wasRetried: false, outcome: "notApplied" });
  // The old leader had committed it, and the retry gets that result.
  tally.add("a", { tookMs: 60, wasRetried: true, term: 1 });
  assert.equal(tally.hasFailedOver, false);
  tally.add("a", { ...QUICK, term: 2 });
  assert.equal(tally.hasFailedOver, true);
  return tally;
}

test("demo load: the keys' versions must lie between the acknowledged writes, and those plus the undecided", async () => {
  const figures = "slowest write 900 ms, 1 retried, 2 failed";
  for (const [versions, severity, text] of [
    [3, "bad", `1 LOST; ${figures}`],
    [4, "info", `${figures}; none lost or applied twice`],
    [5, "info", `${figures}; none lost or applied twice`],
    [6, "bad", `1 APPLIED TWICE; ${figures}`],
    [null, "info", `${figures}; the keys could not be checked`],
  ] as const) {
    const note = await afterFailover().report(() => Promise.resolve(versions));
    assert.partialDeepStrictEqual(note, { severity, text, failoverTerm: 2 });
  }
});

test("demo load: each failover has its own figures, and a lease that was given up in it is checked too", async () => {
  const tally = afterFailover();
  await tally.report(() => Promise.resolve(4));
  assert.equal(tally.hasFailedOver, false);
  tally.add("b", { tookMs: 40, wasRetried: false, term: 3 });
  const { text } = await tally.report((id) => Promise.resolve(id === "a" ? 2 : 1));
  assert.equal(text, "2 LOST; slowest write 40 ms, 0 retried, 0 failed");
});

test("demo load: a difference is reported once", async () => {
  for (const versions of [1, 9]) {
    const tally = afterFailover();
    assert.equal((await tally.report(() => Promise.resolve(versions))).severity, "bad");
    tally.add("a", { ...QUICK, term: 3 });
    assert.equal((await tally.report(() => Promise.resolve(versions + 1))).severity, "info");
  }
});
