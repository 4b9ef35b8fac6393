import assert from "node:assert/strict";
import { test } from "node:test";
import { FiveProperties, type ObservedState } from "../../../src/lab/replay/five-properties.ts";

function state(nodeId: string, terms: number[], rest: Partial<ObservedState> = {}): ObservedState {
  const { baseIndex = 0 } = rest;
  const log = terms.map(
    (term, at) =>
      ({ index: baseIndex + at + 1, term, kind: "noop", data: new Uint8Array() }) as const,
  );
  const progress = { commitIndex: baseIndex, lastApplied: baseIndex };
  return { nodeId, role: "follower", currentTerm: 3, baseIndex, log, ...progress, ...rest };
}

function violatedBy(states: readonly ObservedState[]): string[] {
  const properties = new FiveProperties();
  for (const one of states) properties.observe(one);
  return [...properties.violations.keys()];
}

const LEADS = { role: "leader" } as const;
const APPLIED = { currentTerm: 2, commitIndex: 1, lastApplied: 1 };

for (const [property, first, unsafe, safe] of [
  ["Election Safety", state("a", [], LEADS), state("b", [], LEADS), state("b", [])],
  ["Leader Append-Only", state("a", [1], LEADS), state("a", [2], LEADS), state("a", [2])],
  ["Log Matching", state("a", [1, 3]), state("b", [2, 3]), state("b", [2, 2])],
  ["Leader Completeness", state("a", [1], APPLIED), state("b", [], LEADS), state("b", [1], LEADS)],
  ["State Machine Safety", state("a", [1], APPLIED), state("b", [2], APPLIED), state("b", [2])],
] as const) {
  test(`a recorded run is checked for ${property}`, () => {
    assert.deepEqual(violatedBy([first, unsafe]), [property]);
    assert.deepEqual(violatedBy([first, safe]), []);
  });
}

test("a recorded run that begins with a snapshot is checked from there on", () => {
  const first = state("a", [2, 3], { baseIndex: 2 });
  assert.deepEqual(violatedBy([first, state("b", [1, 1, 2, 3])]), []);
  assert.deepEqual(violatedBy([first, state("b", [1, 1, 1, 3])]), ["Log Matching"]);
});
