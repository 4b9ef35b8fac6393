import assert from "node:assert/strict";
import { test } from "node:test";
import type { CoverageMark, PlanOverrides } from "@quorate/sim";
import { describeFailure } from "@quorate/sim";
import { planForSeed, simulate } from "../src/campaign/simulation.ts";
import type { SimulationPlan } from "../src/campaign/simulation-plan.ts";
import { FAULTS } from "../src/campaign/simulation-plan.ts";

/** Runs over streams take several times as long as others. */
const QUIET: PlanOverrides = {
  without: [...FAULTS, "changes", "expiry", "meetings", "store"],
  sizes: { nodes: 3, "safety-ms": 1000 },
};

/**
 * Situations that rarely arise by chance, each with the number of targeted runs in which it must
 * occur.
 */
const RARE_CASES: readonly {
  readonly claim: string;
  readonly mark: CoverageMark;
  readonly overrides: PlanOverrides;
  readonly runs: number;
  readonly provokes: (plan: SimulationPlan) => boolean;
}[] = [
  {
    claim: "a snapshot replaces a log that ends with a membership change (§7)",
    mark: "snapshotsOverChanges",
    overrides: { fabric: "messages", storage: "model" },
    runs: 4,
    provokes: ({ hasSnapshotConflict, snapshots, membershipChangeGapMeanUs, configuration }) =>
      hasSnapshotConflict &&
      snapshots.logBytes < Number.MAX_SAFE_INTEGER &&
      membershipChangeGapMeanUs !== null &&
      configuration.voters.length > 2,
  },
  {
    claim: "a follower gets a read immediately after a write (Diss. §6.4)",
    mark: "readsBehindWrites",
    overrides: { fabric: "streams", storage: "model", ...QUIET },
    // A read that joins an earlier round is seen in about one run of four.
    runs: 24,
    provokes: ({ readBackShare }) => readBackShare > 0.1,
  },
  {
    claim: "a server with a real database restarts",
    mark: "restarts",
    overrides: { fabric: "messages", storage: "sqlite" },
    runs: 1,
    provokes: ({ faults }) => faults.has("crash"),
  },
];

for (const { claim, mark, overrides, runs, provokes } of RARE_CASES) {
  test(`simulator: invariants hold when ${claim}`, async () => {
    let met = 0;
    for (let seed = 1, left = runs; left > 0; seed++) {
      if (!provokes(planForSeed(seed, overrides))) continue;
      left--;
      const { failure, coverage } = await simulate(seed, { overrides });
      if (failure !== null) assert.fail(describeFailure(seed, failure, { overrides }));
      met += coverage.count(mark);
    }
    assert.ok(met > 0, `${mark} never happened`);
  });
}
