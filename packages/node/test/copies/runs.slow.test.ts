import assert from "node:assert/strict";
import { test } from "node:test";
import type { CopyReport } from "../../../sim/src/copies/copy-run.ts";
import { simulateCopies } from "../../../sim/src/copies/copy-run.ts";

const IS_LONG = process.env["QUORATE_LONG_TESTS"] === "1";
const LAST_SEED = IS_LONG ? 300 : 20;

// Rules: 36, 60
test("simulation: nodes with a cloned or rolled-back disk are always banned from the cluster, and the original nodes never are", async () => {
  const reports: CopyReport[] = [];
  for (let seed = 1; seed <= LAST_SEED; seed++) {
    const report = await simulateCopies(seed).catch((cause: unknown) => {
      throw new Error(`seed ${seed}: ${String(cause)}`, { cause });
    });
    reports.push(report);
  }
  assert.deepEqual(
    new Set(reports.flatMap(({ faults }) => faults)),
    new Set(["restart", "move", "clone", "revert", "revertUnseen", "drill"]),
  );
  assert.equal((await simulateCopies(1)).digest, reports[0]?.digest, "a seed does not repeat");
});
