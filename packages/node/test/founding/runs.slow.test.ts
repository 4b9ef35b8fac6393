import assert from "node:assert/strict";
import { test } from "node:test";
import type { BootstrapReport } from "../../../sim/src/founding/founding-run.ts";
import { simulateBootstrap } from "../../../sim/src/founding/founding-run.ts";
import { simulateLateVolumes } from "../../../sim/src/founding/late-volume-run.ts";
import { founded } from "./sites.ts";

const IS_LONG = process.env["QUORATE_LONG_TESTS"] === "1";
const LAST_SEED = IS_LONG ? 100 : 2;

test("bootstrap simulation: when disks are wiped, the nodes still end up as one healthy cluster that has every acknowledged write", async () => {
  const reports: BootstrapReport[] = [];
  for (let seed = 1; seed <= LAST_SEED; seed++) {
    const report = await simulateBootstrap(seed).catch((cause: unknown) => {
      throw new Error(`seed ${seed}: ${String(cause)}`, { cause });
    });
    reports.push(report);
  }
  for (const what of ["earlyWipes", "lateWipes", "replacementMemberCount", "writes"] as const) {
    assert.ok(
      reports.some((report) => report[what] > 0),
      `no run has ${what}`,
    );
  }
  if (!IS_LONG) return;
  assert.equal((await simulateBootstrap(2)).digest, reports[1]?.digest, "a seed does not repeat");
});

test("bootstrap simulation: when several restores race, the cluster ends up with the data of exactly one backup", async () => {
  for (let seed = 1; seed <= (IS_LONG ? LAST_SEED : 1); seed++) {
    await simulateBootstrap(seed, null, true).catch((cause: unknown) => {
      throw new Error(`seed ${seed}: ${String(cause)}`, { cause });
    });
  }
});

test("bootstrap simulation: the cluster keeps its quorum when data volumes are mounted late", async () => {
  const reports: Awaited<ReturnType<typeof simulateLateVolumes>>[] = [];
  const marks = ["mountsWhileWaiting", "returnsAfterReplacement", "returnsWhileHeld"] as const;
  const missing = () => marks.filter((mark) => reports.every((report) => report[mark] === 0));
  // Which seeds reach a rare situation changes with the code, so the search goes on until all are seen.
  for (
    let seed = 1;
    seed <= (IS_LONG ? LAST_SEED : 4) || (seed <= 20 && missing().length > 0);
    seed++
  ) {
    const report = await simulateLateVolumes(seed).catch((cause: unknown) => {
      throw new Error(`seed ${seed}: ${String(cause)}`, { cause });
    });
    reports.push(report);
  }
  assert.deepEqual(missing(), [], "no run has these");
  if (!IS_LONG) return;
  assert.equal((await simulateLateVolumes(1)).digest, reports[0]?.digest, "a seed does not repeat");
});

test("bootstrap simulation: the checker detects a lost acknowledged write", async (t) => {
  const { site } = await founded(t);
  await site.requestWithRetries((client) => client.delete("key/0"));
  await assert.rejects(site.checkAcknowledgedWrites(), {
    invariant: "Acknowledged Writes Survive",
  });
});
