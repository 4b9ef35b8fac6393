import { readFile } from "node:fs/promises";
import { findTests } from "../test/test-files.ts";

/** Tests of one file. */
export interface TestRef {
  /** From the root of the repository. */
  readonly file: string;
  /** The title as it stands in the source: `${…}` stands for anything. Null: all of the file. */
  readonly title: string | null;
}

/** Above a test: the rules and rows of docs/internals/raft-rules.md that it keeps. */
const TAG = /^[ \t]*\/\/ Rules: (?<names>.+)\n/gmu;
const TEST = /^\s*(?:void |await )?(?:test|it)\(\s*(?<quote>["'`])(?<title>.*?)\k<quote>/su;

/** What a test file says of itself. */
export function tagsIn(source: string): { names: readonly string[]; title: string | null }[] {
  return [...source.matchAll(TAG)].map((tag) => {
    const behind = source.slice(tag.index + tag[0].length);
    const names = tag.groups?.["names"]?.split(", ") ?? [];
    return { names, title: TEST.exec(behind)?.groups?.["title"] ?? null };
  });
}

/** The tests of each rule and row, by its name: `4`, `S8d`. */
export async function readRuleTests(): Promise<ReadonlyMap<string, readonly TestRef[]>> {
  const tests = new Map<string, TestRef[]>();
  for (const file of await findTests()) {
    for (const { names, title } of tagsIn(await readFile(file, "utf8"))) {
      for (const name of names) tests.set(name, [...(tests.get(name) ?? []), { file, title }]);
    }
  }
  return tests;
}
