import assert from "node:assert/strict";
import { test } from "node:test";
import { findPasteHazards } from "./paste-hazards.ts";
import { findPasteFaults } from "./pasted-commands.ts";

const CASES: readonly (readonly [wrong: string, problem: RegExp, repaired: string])[] = [
  ["npm start # builds", /comment/u, "npm start '# builds' a#b"],
  ["curl host/readyz?verbose", /pattern/u, "curl 'host/readyz?verbose'; echo $?"],
  ['echo "$(ls *.snap)"', /pattern/u, 'echo "$(ls "*.snap")"'],
  ["ping [::1]", /pattern/u, "[ -f a ] && ping '[::1]'"],
  ["quorate get =a", /begins with =/u, "test a = b"],
  ["quorate get <key>", /placeholder/u, "quorate put KEY <in >out"],
  ["quorate ls   every key", /prose/u, "quorate ls \\\n    --hex"],
  ["quorate up (local)", /prose/u, "if true; then (quorate up); fi"],
  ["status=1", /reserves/u, "curl -d status=1"],
  ["read -rp Sure answer", /only in bash/u, "read -r answer"],
  ['quorate put a "it\'s!new"', /history/u, "! quorate put a 'new!x'"],
  ['scp a "$host:tmp"', /modifier/u, 'scp "$host:/a" "${host}:tmp"'],
  ['ssh "${hosts[0]}"', /differently/u, 'ssh "${hosts[@]}"'],
  ["echo 'a\\nb'", /printf/u, "printf 'a\\nb'"],
  ["\tls", /tab/u, "  ls"],
  ['q="npx quorate"; $q up', /splits/u, "for id in n{1,2}; do quorate stop $id; done"],
  ["quorate stop $ids", /splits/u, "ids=n1; quorate stop $ids"],
  ["quorate put a it's", /not closed/u, "quorate put a $'it\\'s'"],
];

test("shell snippet lint: each construct that breaks when pasted into bash or zsh is reported, and its fixed form is accepted", () => {
  for (const [wrong, problem, repaired] of CASES) {
    assert.match(JSON.stringify(findPasteHazards(wrong)), problem, wrong);
    assert.deepEqual(findPasteHazards(repaired), [], repaired);
  }
});

function faultyLines(file: string, ...lines: string[]): number[] {
  return findPasteFaults(file, lines.join("\n")).map((fault) => Number(fault.split(":")[1]));
}

test("shell snippet lint: a document's shell blocks and prompt lines are checked, but not output or other languages", () => {
  const shell = ["   ```sh", "   ls # a", "   ```"];
  const transcript = ["```console", "$ ls *", "# output", "```"];
  const others = ["~~~text", "npm test # a", "~~~", "```ini", "# a", "```"];
  assert.deepEqual(faultyLines("a.md", ...shell, ...transcript, ...others), [2, 5, 9]);
});

test("shell snippet lint: checks the commands in the CLI's hints and help examples", () => {
  const source = [
    "const wrong = `quorate put ${key} <value>`;",
    'const right = ["quorate up   (a local cluster)", "--out <file>"];',
    "const help = `Examples:",
    "  quorate ls a*",
    "  quorate ls   every key`;",
  ];
  assert.deepEqual(faultyLines("packages/cli/src/a.ts", ...source), [1, 4]);
  assert.deepEqual(faultyLines("scripts/a.ts", ...source), [4, 5]);
});
