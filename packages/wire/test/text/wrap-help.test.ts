import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "@quorate/wire/random";
import { wrapHelp } from "@quorate/wire/text";

const wordsOf = (text: string): string[] => text.replaceAll(" \\\n", " ").split(/\s+/u);

test("wrapped help fits 80 columns and keeps every word", () => {
  const random = new SeededRandom("help");
  const words = (): string =>
    Array.from({ length: 1 + random.below(16) }, () => "x".repeat(1 + random.below(12))).join(" ");
  const line = (): string =>
    ["", words(), `${words()}.`, `  ${words()}`, `  ${words()}   ${words()}`][random.below(5)] ??
    "";
  for (let round = 0; round < 200; round += 1) {
    const text = Array.from({ length: 6 }, line).join("\n");
    assert.doesNotMatch(wrapHelp(text), /.{81}/u);
    assert.deepEqual(wordsOf(wrapHelp(text)), wordsOf(text));
  }
});

test("a command that is line-wrapped in help text can still be pasted into a shell", () => {
  const start = `  quorate up --from ${"a".repeat(48)} --to`;
  assert.equal(wrapHelp(`${start} "10m ago"`), `${start} \\\n    "10m ago"`);
});

test("a command in help text is never line-wrapped inside single quotes", () => {
  const start = `  quorate watch ${"a".repeat(45)} -- sh -c`;
  assert.equal(wrapHelp(`${start} 'cat > a.json'`), `${start} \\\n    'cat > a.json'`);
});

test("help text: an example's description goes on the next line, while an option's description stays on the same line", () => {
  const options = "Options:\n  -a   all\n\n";
  assert.equal(
    wrapHelp(`${options}Examples:\n  quorate ls   every key`),
    `${options}Examples:\n  quorate ls\n      every key`,
  );
});
