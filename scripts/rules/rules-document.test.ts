import assert from "node:assert/strict";
import { test } from "node:test";
import { parseRuleTags } from "./rule-tests.ts";
import { updateDocument } from "./rules-document.ts";

const DOCUMENT = `# Rules

1. One vote
   a term.
   - Kept by [\`vote\`](../../src/old.ts).
   - Tests: [gone](../../packages/node/test/gone.test.ts),
     [gone, too](../../packages/node/test/gone-too.test.ts)
2. Terms rise.
   - Kept by [\`rise\`](../../src/operation-table.ts).
   - Not yet: a test.

## Rows

- **S8d** It dies.
`;

const TEST = { file: "packages/node/test/raft/vote.test.ts", title: "Vote: one" };
const TESTS = new Map([
  ["1", [TEST, TEST]],
  ["S8d", [TEST]],
]);
const SOURCES = new Map([
  ["src/old.ts", "export function vote() {}"],
  ["src/operation-table.ts", "class Terms {\n  #rise() {}\n}"],
]);

test("rules document: each rule gets links to its test files, and keeps its valid links to code", () => {
  const { text, faults } = updateDocument(DOCUMENT, TESTS, SOURCES);
  const tests = "- Tests: [raft/vote](../../packages/node/test/raft/vote.test.ts)";
  assert.deepEqual(faults, []);
  assert.equal(
    text,
    DOCUMENT.replace(/- Tests:[^]*?(?=\n2\.)/u, tests)

      .replace("It dies.", `It dies.\n  ${tests}`),
  );
  assert.equal(updateDocument(text, TESTS, SOURCES).text, text);
});

test("rules document: a renamed symbol is reported, and not relinked to a namesake", () => {
  for (const namesake of ["src/other.ts", "src/other/old.ts"]) {
    const sources = new Map([...SOURCES, [namesake, "export function vote() {}"]]);
    const before = updateDocument(DOCUMENT, TESTS, sources);
    assert.deepEqual(before.faults, []);
    sources.set("src/old.ts", "export function voteOnce() {}");
    assert.deepEqual(updateDocument(DOCUMENT, TESTS, sources), {
      text: before.text,
      faults: ["1: src/old.ts does not declare vote; correct the link by hand"],
    });
  }
});

test("rules document: a link that wraps to the next line is not duplicated on regeneration", () => {
  const file = `packages/node/test/clients/${"long-".repeat(8)}name.test.ts`;
  const tests = new Map([...TESTS, ["1", [{ ...TEST, file }]]]);
  const { text } = updateDocument(DOCUMENT, tests, SOURCES);
  assert.match(text, /- Tests:\n/u);
  assert.equal(updateDocument(text, tests, SOURCES).text, text);
});

test("rules document: the generator reports rules that lack tests or code, and tests tagged with an unknown rule", () => {
  const faultsOf = (document: string, tests = TESTS): number =>
    updateDocument(document, tests, SOURCES).faults.length;
  assert.equal(faultsOf(DOCUMENT.replace("   - Not yet: a test.\n", "")), 1);
  assert.equal(faultsOf(DOCUMENT.replace("Kept by", "See")), 1);
  assert.equal(faultsOf(DOCUMENT.replace("2. Terms", "1. Terms")), 1);
  assert.equal(faultsOf(DOCUMENT, new Map([...TESTS, ["65", [TEST]]])), 1);
  assert.equal(updateDocument(DOCUMENT, TESTS, new Map()).faults.length, 2);
});

test("rules document: a 'Rules:' comment applies to the test directly below it, or to the whole file if no test is there", () => {
  const tag = "// Rules: ";
  const source = `${tag}4, S5\ntest(\n  \`Vote: \${one} "x"\`, f);\n${tag}40\ncontract("x", f);\n`;
  assert.deepEqual(parseRuleTags(source), [
    { names: ["4", "S5"], title: 'Vote: ${one} "x"' },
    { names: ["40"], title: null },
  ]);
});
