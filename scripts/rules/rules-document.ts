import { glob, readFile, writeFile } from "node:fs/promises";
import { join, relative } from "node:path";
import type { TestRef } from "./rule-tests.ts";
import { readRuleTests } from "./rule-tests.ts";

const FOLDER = "docs/internals";
const DOCUMENT = join(FOLDER, "raft-rules.md");
const WIDTH = 100;

/** Matches a rule (`4. `) or a scenario (`- **S8d** `), up to the next one or a heading. */
const ITEM =
  /^(?:(?<rule>\d+)\. |- \*\*(?<row>S\d+[a-z]?)\*\* )[^]*?(?=\n+(?:\d+\. |- \*\*S|#|$(?![^])))/gmu;
const TESTS = /\n *- Tests:.*(?:\n {4,}(?!- ).*)*/gu;
const SYMBOL = /\[`(?<symbol>[^`]+)`\]\((?<target>[^)]+)\)/gu;

/** The regenerated document, and the problems that must be fixed by hand. */
interface UpdatedDocument {
  readonly text: string;
  readonly faults: readonly string[];
}

/**
 * Lists each item's tests below it, and checks its links against `sources`, the text of each file by
 * path. A broken link is left to the author, because the same name elsewhere may be unrelated code.
 */
export function updateDocument(
  document: string,
  tests: ReadonlyMap<string, readonly TestRef[]>,
  sources: ReadonlyMap<string, string>,
): UpdatedDocument {
  const faults: string[] = [];
  const names = new Set<string>();
  const text = document.replace(ITEM, (item: string, ...rest: unknown[]) => {
    const { rule, row } = rest.at(-1) as { readonly rule?: string; readonly row?: string };
    const name = rule ?? row ?? "";
    if (names.has(name)) faults.push(`${name} stands there twice`);
    names.add(name);
    const itemTests = tests.get(name) ?? [];
    const plain = item.replace(TESTS, "");
    if (itemTests.length === 0 && !plain.includes("- Not yet: ")) {
      faults.push(`${name} has no test`);
    }
    if (rule !== undefined && !/- (?:Kept by|Not yet:) /u.test(plain)) {
      faults.push(`nothing keeps ${name}`);
    }
    for (const [, symbol = "", target = ""] of plain.matchAll(SYMBOL)) {
      const file = join(FOLDER, target);
      if (!declares(sources.get(file) ?? "", symbol)) {
        faults.push(`${name}: ${file} does not declare ${symbol}; correct the link by hand`);
      }
    }
    return `${plain}${testLines(itemTests, rule === undefined ? 2 : rule.length + 2)}`;
  });
  for (const [name, [test]] of tests) {
    if (!names.has(name)) faults.push(`${test?.file ?? ""}: there is no rule ${name}`);
  }
  return { text, faults };
}

function testLines(tests: readonly TestRef[], indent: number): string {
  const files = [...new Set(tests.map(({ file }) => file))].sort();
  const links = files.map((file) => {
    const name = file.replace(/^.*?(sim\/)?test\//u, "$1").replace(/(?:\.slow)?\.test\.ts$/u, "");
    return `[${name}](${relative(FOLDER, file)})`;
  });
  if (links.length === 0) return "";
  const lines = [`${" ".repeat(indent)}- Tests:`];
  for (const [at, link] of links.entries()) {
    const word = at === links.length - 1 ? link : `${link},`;
    const longer = `${lines.at(-1) ?? ""} ${word}`;
    if (longer.length <= WIDTH) lines.splice(-1, 1, longer);
    else lines.push(`${" ".repeat(indent + 2)}${word}`);
  }
  return `\n${lines.join("\n")}`;
}

/** Whether `source` declares `name`: at its top level, or as a method. */
function declares(source: string, name: string): boolean {
  const topLevel = `^(?:export )?(?:async )?(?:function|class|const|interface|type) ${name}\\b`;
  const member = `^  (?:async |static |get )*#?${name}\\(`;
  return new RegExp(`${topLevel}|${member}`, "mu").test(source);
}

async function readSources(): Promise<ReadonlyMap<string, string>> {
  const sources = new Map<string, string>();
  for await (const file of glob("packages/*/src/**/*.ts")) {
    sources.set(file, await readFile(file, "utf8"));
  }
  return sources;
}

async function regenerate(): Promise<{ readonly document: string } & UpdatedDocument> {
  const document = await readFile(DOCUMENT, "utf8");
  const sources = await readSources();
  return { document, ...updateDocument(document, await readRuleTests(), sources) };
}

/** Returns the problems of docs/internals/raft-rules.md, one per line. */
export async function checkRules(): Promise<string> {
  const { document, text, faults } = await regenerate();
  const outdated = document === text ? [] : ["the tests have moved on: npm run fix"];
  return [...faults, ...outdated].map((fault) => `${DOCUMENT}: ${fault}`).join("\n");
}

/** Brings docs/internals/raft-rules.md up to date; resolves to what is left to do by hand. */
export async function writeRules(): Promise<string> {
  const { document, text, faults } = await regenerate();
  if (document !== text) await writeFile(DOCUMENT, text);
  return faults.map((fault) => `${DOCUMENT}: ${fault}`).join("\n");
}
