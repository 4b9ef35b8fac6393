import assert from "node:assert/strict";
import { test } from "node:test";

import { SeededRandom } from "@quorate/wire/random";

import { lineDiff } from "../../src/keys/line-diff.ts";

const diff = (before: string, after: string): string =>
  lineDiff(before.split(""), after.split(""))
    .map(({ sign, text }) => sign + text)
    .join(",");

test("diff: shows each change with two lines of context", () => {
  assert.equal(diff("abc", "abc"), "");
  assert.equal(diff("", "a"), "+a");
  assert.equal(diff("aa", "a"), " a,-a");
  assert.equal(diff("abcdefghijklmn", "abcXefghijlmn"), "…, b, c,-d,+X, e, f,…, i, j,-k, l, m,…");
});

test("diff: the diff of two short random texts contains the lines of both texts, in order", () => {
  const random = new SeededRandom("diff");
  const draw = (): string[] =>
    Array.from({ length: random.below(4) }, () => random.pick(["a", "b", "c"]));
  for (let round = 0; round < 500; round++) {
    const [before, after] = [draw(), draw()];
    const lines = lineDiff(before, after);
    if (lines.length === 0 || lines.some(({ sign }) => sign === "…")) continue;
    const without = (left: string): string[] =>
      lines.filter(({ sign }) => sign !== left).map(({ text }) => text);
    assert.deepEqual([without("+"), without("-")], [before, after]);
  }
});

test("diff: two different values of 200,000 lines are shown as a full replacement", () => {
  const lines = (name: string): string[] => Array.from({ length: 200_000 }, () => name);
  assert.equal(lineDiff(lines("a"), lines("b")).length, 400_000);
});

test("diff: long additions and removals leave the other lines alone, also beside an edit", () => {
  const entries = (from: number, count: number): string[] =>
    Array.from({ length: count }, (_, at) => ["{", `id ${from + at}`, "}"]).flat();
  const short = ["version 1", ...entries(0, 1000), "end"];
  const long = ["version 2", ...entries(5000, 900), ...entries(0, 1900), "end"];
  const signed = (sign: string, before: string[], after: string[]): string[] =>
    lineDiff(before, after).flatMap((line) => (line.sign === sign ? [line.text] : []));
  assert.deepEqual(
    [signed("-", short, long), signed("+", long, short)],
    [["version 1"], ["version 1"]],
  );
  assert.deepEqual(
    [signed("+", short, long).length, signed("-", long, short).length],
    [5401, 5401],
  );
});
