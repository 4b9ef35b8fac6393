import assert from "node:assert/strict";
import { test } from "node:test";
import type { PlanOverrides } from "@quorate/sim";
import { describeFailure } from "@quorate/sim";
import { planForSeed, simulate } from "../src/campaign/simulation.ts";

const overrides: PlanOverrides = { fabric: "thin", sizes: { nodes: 3 } };

/** The first seed with 4 Mbit/s and long round trips on these links. */
function seedOf(shape: string): number {
  for (let seed = 1; ; seed++) {
    const links = planForSeed(seed, overrides).bandwidthLimits;
    if (links?.scope === shape && links.bytesPerMs === 500 && links.delayUs === 25_000) return seed;
  }
}

for (const shape of ["all", "uplinks", "downlinks", "oneNode", "client"]) {
  test(`low-bandwidth links (${shape}): large values and a snapshot are sent once, without an election`, async () => {
    const seed = seedOf(shape);
    const { failure, coverage } = await simulate(seed, { overrides });
    if (failure !== null) assert.fail(describeFailure(seed, failure, { overrides }));
    assert.equal(coverage.count("snapshotsOverThinLinks"), 1);
  });
}
