import assert from "node:assert/strict";
import { test } from "node:test";
import { countAllocations } from "./allocations.ts";
import { Fuzzer } from "./fuzzer.ts";
import { parseInput } from "./input-text.ts";
import { describeFinding } from "./report.ts";
import { makeTargets } from "./targets/index.ts";
import { FUZZ_VECTORS } from "./vectors.ts";

/**
 * The number of mutated inputs, which are the same in every run. `npm run prove -- fuzz` tries new
 * ones.
 */
const INPUTS = 50;
/** An input that creates a database takes as long as hundreds of others. */
const DATABASE_INPUTS = 4;

const targets = await makeTargets([]);
countAllocations();

for (const target of targets) {
  test(`fuzz: target ${target.name} handles its seed inputs and their mutations without a failure`, async () => {
    const fuzzer = new Fuzzer(target, "1");
    const changed = target.name === "storage" ? DATABASE_INPUTS : INPUTS;
    while (fuzzer.figures.executions < target.seeds.length + changed) {
      const finding = await fuzzer.run(0);
      if (finding !== null) assert.fail(describeFinding(finding));
    }
    assert.ok(fuzzer.figures.accepted >= target.seeds.length);
  });
}

for (const { target: name, bug, input } of FUZZ_VECTORS) {
  test(`fuzz: target ${name} no longer has this bug: ${bug}`, async () => {
    const target = targets.find((each) => each.name === name);
    assert.ok(target !== undefined);
    const bytes = parseInput(input);
    assert.ok(bytes !== null);
    const finding = await new Fuzzer(target, "replay").tryOne(bytes);
    if (finding !== null) assert.fail(describeFinding(finding));
  });
}
