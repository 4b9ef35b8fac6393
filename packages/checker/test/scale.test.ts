import assert from "node:assert/strict";
import { test } from "node:test";
import type { TestContext } from "node:test";

import { checkHistory, formatVerdict } from "@quorate/checker";
import type { Operation, Verdict } from "@quorate/checker";

import { HistoryGenerator, createRandom } from "./made-histories.ts";
import type { GeneratorOptions } from "./made-histories.ts";

/** More than a search of these histories needs, and far less than heavy backtracking would. */
const STEPS_PER_OPERATION = 4;

/** A search that takes more steps ends undecided. */
function check(context: TestContext, name: string, operations: readonly Operation[]): Verdict {
  const stepsMax = STEPS_PER_OPERATION * operations.length;
  const began = process.cpuUsage();
  const verdict = checkHistory({ header: { history: 1 }, operations }, { stepsMax });
  const { user, system } = process.cpuUsage(began);
  const how = "tier" in verdict ? verdict.tier : verdict.kind;
  const steps = "steps" in verdict ? `, ${verdict.steps} steps` : "";
  const took = `${((user + system) / 1000).toFixed(0)} ms CPU`;
  context.diagnostic(`${name}: ${operations.length} operations, ${how}${steps}, ${took}`);
  return verdict;
}

const LONG = process.env["QUORATE_LONG_TESTS"] === "1";
const OPERATIONS = LONG ? 100_000 : 30_000;

const HUNDRED_KEYS: GeneratorOptions = {
  operations: OPERATIONS,
  clients: 16,
  keys: 100,
  values: 0,
  kinds: ["get", "put", "delete", "cas"],
  info: 0.01,
  revisions: false,
  positions: false,
  conditions: false,
};

const WORKLOADS: readonly (readonly [name: string, options: GeneratorOptions, tier: string])[] = [
  ["with results only", HUNDRED_KEYS, "search"],
  ["reads and puts", { ...HUNDRED_KEYS, kinds: ["get", "put"] }, "zones"],
  ["with revisions", { ...HUNDRED_KEYS, info: 0.03, revisions: true, conditions: true }, "search"],
  [
    "with log positions",
    { ...HUNDRED_KEYS, positions: true, revisions: true, conditions: true },
    "witness",
  ],
];

for (const [name, options, tier] of WORKLOADS) {
  test(`scale: ${OPERATIONS} operations on 100 keys are checked within a linear step budget: ${name}`, (context) => {
    const operations = new HistoryGenerator(options, createRandom(3)).run();
    const good = check(context, name, operations);
    assert.ok(good.kind === "linearizable", formatVerdict(good));
    assert.equal(good.tier, tier);

    const stale = makeStale(operations);
    const verdict = check(context, `${name}, one stale read`, operations);
    assert.ok(verdict.kind === "violation", formatVerdict(verdict));
    assert.ok(verdict.window.length <= 4, formatVerdict(verdict));
    assert.equal(verdict.culprit, stale);
  });
}

test(`scale: the checker verifies ${OPERATIONS} operations on one key without knowing their log positions`, (context) => {
  const options: GeneratorOptions = { ...HUNDRED_KEYS, keys: 1, kinds: ["get", "put"] };
  const operations = new HistoryGenerator(options, createRandom(7)).run();
  const verdict = check(context, "one key", operations);
  assert.ok(verdict.kind === "linearizable" && verdict.tier === "zones");
});

test(
  "scale: the checker verifies a million operations that have log positions",
  { skip: !LONG },
  (context) => {
    const options = { ...HUNDRED_KEYS, operations: 1_000_000, positions: true };
    const operations = new HistoryGenerator(options, createRandom(7)).run();
    const verdict = check(context, "a million", operations);
    assert.ok(verdict.kind === "linearizable", formatVerdict(verdict));
  },
);

/** Gives a read in the middle the answer of a much earlier one of the same key. */
function makeStale(operations: Operation[]): Operation {
  const isRead = (one: Operation): boolean =>
    one.op.kind === "get" &&
    one.outcome === "ok" &&
    "value" in one.result &&
    one.result.value !== null;
  const keyOf = ({ op }: Operation): unknown => (op.kind === "get" ? op.key : null);
  const at = operations.findIndex((one, index) => index > 0.6 * OPERATIONS && isRead(one));
  const read = operations[at];
  const old = operations.find(
    (one, index) =>
      index > 0.4 * OPERATIONS && isRead(one) && read !== undefined && keyOf(one) === keyOf(read),
  );
  assert.ok(read?.outcome === "ok" && old?.outcome === "ok");
  const stale = { ...read, result: old.result } as Operation;
  operations[at] = stale;
  return stale;
}
