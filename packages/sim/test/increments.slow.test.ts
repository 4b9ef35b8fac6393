import assert from "node:assert/strict";
import { test } from "node:test";
import { simulate } from "@quorate/sim";

const RETRIES_MIN = 40;

test("in simulations with faults and retries, each increment is applied once", async () => {
  let retries = 0;
  for (let seed = 1; seed <= 200 && retries < RETRIES_MIN; seed++) {
    const { failure, coverage } = await simulate(seed, { overrides: { fabric: "messages" } });
    assert.equal(failure, null, `seed ${seed}`);
    retries += coverage.count("transactionsRepeated");
  }
  assert.ok(retries >= RETRIES_MIN, `only ${retries} transactions were retried`);
});
