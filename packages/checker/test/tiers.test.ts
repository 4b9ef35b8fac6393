import assert from "node:assert/strict";
import { test } from "node:test";

import type { Operation } from "@quorate/checker";

import type { CompiledHistory, Partition } from "../src/model/compiled-history.ts";
import { compileHistory } from "../src/model/compile-history.ts";
import { JustInTimeSearch } from "../src/search/just-in-time.ts";
import { OrderSearch } from "../src/search/order-search.ts";
import { problemForPartition } from "../src/search/placement-problem.ts";
import { replayRecordedOrder, logPosition, revisionPosition } from "../src/checks/witness.ts";
import { checkZones } from "../src/checks/zones.ts";
import { HistoryGenerator, createRandom, corruptHistory } from "./made-histories.ts";
import type { GeneratorOptions } from "./made-histories.ts";
import { IS_SAMPLE, sampled } from "../../testkit/src/scale.ts";

const STEPS_MAX = 300_000;

const KINDS = [
  ["get", "put"],
  ["get", "put", "delete", "cas"],
  ["get", "put", "delete", "txn", "range", "cas"],
] as const;

function randomOptions(random: () => number): GeneratorOptions {
  return {
    operations: 20 + Math.floor(random() * 80),
    clients: 2 + Math.floor(random() * 5),
    keys: 1 + Math.floor(random() * 4),
    values: random() < 0.6 ? 0 : 2 + Math.floor(random() * 5),
    kinds: KINDS[Math.floor(random() * KINDS.length)] ?? KINDS[0],
    info: random() < 0.5 ? 0 : 0.05,
    revisions: random() < 0.4,
    positions: random() < 0.5,
    conditions: random() < 0.4,
  };
}

/** Each tier's result for one group of keys: `order`, `none`, or undecided. */
function runAllTiers(compiled: CompiledHistory, partition: Partition): Map<string, string> {
  const { table } = compiled;
  const problem = problemForPartition(compiled, partition);
  const said = new Map([
    ["search", new OrderSearch(problem).run(STEPS_MAX)],
    ["exact search", new OrderSearch(problem, { memo: "exact" }).run(STEPS_MAX)],
    ["plain search", new OrderSearch(problem, { looksAhead: false }).run(STEPS_MAX)],
    ["just in time", new JustInTimeSearch(problem).run(STEPS_MAX)],
    ["zones", checkZones(compiled, partition).kind],
  ]);
  // A witness proves that there is an order, and never that there is none.
  for (const positionOf of [logPosition(table), revisionPosition(table)]) {
    const { kind } = replayRecordedOrder(compiled, partition, positionOf);
    if (kind === "order") said.set("witness", "order");
  }
  return said;
}

test("checker: the linearizability algorithms never contradict each other", () => {
  const tally: Record<string, number> = {};
  for (let seed = 0; seed < sampled(1_500); seed++) {
    const random = createRandom(seed);
    let operations: Operation[] = new HistoryGenerator(randomOptions(random), random).run();
    if (random() < 0.7) operations = corruptHistory(operations, random);
    const compiled = compileHistory({ header: { history: 1 }, operations });
    for (const partition of compiled.partitions) {
      const said = runAllTiers(compiled, partition);
      const definite = [...said].filter(([, one]) => one === "order" || one === "none");
      const verdicts = new Set(definite.map(([, one]) => one));
      assert.ok(verdicts.size <= 1, `seed ${seed}: ${JSON.stringify([...said])}`);
      for (const [tier, one] of definite) {
        tally[`${tier} ${one}`] = (tally[`${tier} ${one}`] ?? 0) + 1;
      }
    }
  }
  if (IS_SAMPLE) return;
  for (const tier of ["search", "exact search", "plain search", "just in time", "zones"]) {
    assert.ok((tally[`${tier} order`] ?? 0) > 100, JSON.stringify(tally));
    assert.ok((tally[`${tier} none`] ?? 0) > 20, JSON.stringify(tally));
  }
  assert.ok((tally["witness order"] ?? 0) > 500, JSON.stringify(tally));
});

test("checker: a search resumed in small steps gives the same result as an uninterrupted search", () => {
  for (let seed = 0; seed < 200; seed++) {
    const random = createRandom(seed);
    let operations: Operation[] = new HistoryGenerator(randomOptions(random), random).run();
    if (random() < 0.7) operations = corruptHistory(operations, random);
    const compiled = compileHistory({ header: { history: 1 }, operations });
    for (const partition of compiled.partitions) {
      const problem = problemForPartition(compiled, partition);
      for (const make of [() => new OrderSearch(problem), () => new JustInTimeSearch(problem)]) {
        const whole = make();
        const outcome = whole.run(STEPS_MAX);
        const stepwise = make();
        let last = stepwise.run(7);
        while (last === "more" && stepwise.steps < STEPS_MAX) last = stepwise.run(7);
        if (outcome !== "more" && last !== "more") assert.equal(last, outcome, `seed ${seed}`);
      }
    }
  }
});
