import assert from "node:assert/strict";
import { test } from "node:test";
import { Campaign, describeFailure, simulate } from "@quorate/sim";
import { sampled } from "@quorate/testkit/scale";

/** A short campaign of seeds that take little time: `npm run prove -- simulate` is the long one. */
const FIRST_SEED = 21;
const SEEDS = sampled(8);
/** The quickest of them. */
const TWICE = [23, 24];

// Rules: 62, S13, S32
test(`${SEEDS} seeds: every invariant holds after every event (§5, Figure 3)`, async (t) => {
  const campaign = new Campaign();
  for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) {
    const { failure } = await campaign.run(seed);
    if (failure !== null) assert.fail(describeFailure(seed, failure));
  }
  const minutes = (campaign.simulatedMs / 60_000).toFixed(1);
  t.diagnostic(`${campaign.eventCount} events in ${minutes} simulated minutes`);
});

test("a simulation's trace is identical for the same seed and differs between seeds", async () => {
  const hashes = new Set<string>();
  for (const seed of TWICE) {
    const { traceHash } = await simulate(seed);
    assert.equal((await simulate(seed)).traceHash, traceHash, `seed ${seed}`);
    hashes.add(traceHash);
  }
  assert.equal(hashes.size, TWICE.length);
});
