import assert from "node:assert/strict";
import { test } from "node:test";
import type { RecoveryReport } from "../../../sim/src/recovery/recovery-run.ts";
import { simulateRecovery } from "../../../sim/src/recovery/recovery-run.ts";

const IS_LONG = process.env["QUORATE_LONG_TESTS"] === "1";
const LAST_SEED = IS_LONG ? 100 : 2;

test("quorum recovery simulation: the surviving nodes keep their data, and each ends up in exactly one healthy new cluster", async () => {
  const reports: RecoveryReport[] = [];
  for (let seed = 1; seed <= LAST_SEED; seed++) {
    const report = await simulateRecovery(seed).catch((cause: unknown) => {
      throw new Error(`seed ${seed}: ${String(cause)}`, { cause });
    });
    reports.push(report);
  }
  const rare = IS_LONG
    ? ([
        "unequalLogs",
        "killedCommands",
        "nodesReturnedByCancel",
        "hasOriginalClusterSurvived",
      ] as const)
    : [];
  for (const what of ["checkedKeyCount", "keptTails", "crashesAfterWrite", ...rare] as const) {
    assert.ok(
      reports.some((report) => Number(report[what]) > 0),
      `no run has ${what}`,
    );
  }
  if (!IS_LONG) return;
  assert.equal((await simulateRecovery(2)).digest, reports[1]?.digest, "a seed does not repeat");
});
