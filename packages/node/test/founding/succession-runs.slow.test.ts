import assert from "node:assert/strict";
import { test } from "node:test";
import type { SuccessionReport } from "../../../sim/src/founding/succession-run.ts";
import { simulateSuccession } from "../../../sim/src/founding/succession-run.ts";

const IS_LONG = process.env["QUORATE_LONG_TESTS"] === "1";
const SEEDS = IS_LONG ? Array.from({ length: 100 }, (_, at) => at + 1) : [4, 5];

test("simulation: when a new cluster replaces an old one, every old member stops, and no client returns to the old cluster", async () => {
  const reports: SuccessionReport[] = [];
  for (const seed of SEEDS) {
    const report = await simulateSuccession(seed).catch((cause: unknown) => {
      throw new Error(`seed ${seed}: ${String(cause)}`, { cause });
    });
    reports.push(report);
  }
  for (const what of [
    "splitBrainWrites",
    "recoveries",
    "diskRollbacks",
    "oldMembersStopped",
    "clientSwitches",
  ] as const) {
    assert.ok(
      reports.some((report) => report[what] > 0),
      `no run has ${what}`,
    );
  }
});

test("cluster replacement simulation: fails if the new cluster does not record the old cluster's id", async () => {
  await assert.rejects(simulateSuccession(1, { omitsReplacedOrigin: true }), {
    name: "InvariantViolation",
  });
});
