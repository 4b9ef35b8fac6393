import assert from "node:assert/strict";
import { test } from "node:test";
import type { RecoveryReport } from "../../../sim/src/recovery/recovery-run.ts";
import { simulateRecovery } from "../../../sim/src/recovery/recovery-run.ts";

const IS_LONG = process.env["QUORATE_LONG_TESTS"] === "1";
const LAST_SEED = IS_LONG ? 100 : 2;
/** Any change of timing changes what a seed does, so further seeds run until each event was seen. */
const LAST_SPARE_SEED = 12;
const COMMON = ["checkedKeyCount", "keptTails", "crashesAfterWrite"] as const;

test("quorum recovery simulation: the surviving nodes keep their data, and each ends up in exactly one healthy new cluster", async () => {
  const reports: RecoveryReport[] = [];
  const wasSeen = (what: keyof RecoveryReport) =>
    reports.some((report) => Number(report[what]) > 0);
  for (
    let seed = 1;
    seed <= LAST_SEED || (seed <= LAST_SPARE_SEED && !COMMON.every(wasSeen));
    seed++
  ) {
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
  for (const what of [...COMMON, ...rare]) {
    assert.ok(wasSeen(what), `no run has ${what}`);
  }
  if (!IS_LONG) return;
  assert.equal((await simulateRecovery(2)).digest, reports[1]?.digest, "a seed does not repeat");
});
