import { join, resolve } from "node:path";
import { run } from "node:test";
import type { TestEvent } from "node:test/reporters";
import type { TestRef } from "../rules/rule-tests.ts";
import { HEAP_FLAGS } from "../test/heap-flags.ts";
import { ROOT, TryEnvironment } from "./environment.ts";
import type { Mutant } from "./mutant.ts";

/** What the tests made of a break. */
export type Attempt =
  | { readonly kind: "caught"; readonly by: string }
  | { readonly kind: "missed" }
  /** It proves nothing: the break was not made, or not there. */
  | { readonly kind: "unfit"; readonly why: string };

/** A test that takes longer with a break in it has noticed it. */
const FILE_MAX_MS = 120_000;

/** What failed may leave something open that keeps its file from ending. */
const AFTER_RED_MS = 3000;

/** Tests that have passed without a mutant. Many mutants are caught by the same one. */
const GREEN = new Set<string>();

interface TestRun {
  /** The title of the first red test; the file where it failed as a whole. */
  readonly red: string | null;
  readonly passed: number;
}

/**
 * Runs tests with `mutant` in what they test, one file after the other, until one is red. One that
 * is red without the mutant as well proves nothing.
 */
export async function tryMutant(mutant: Mutant, tests: readonly TestRef[]): Promise<Attempt> {
  const environment = await TryEnvironment.open(mutant);
  let passed = 0;
  try {
    for (const [file, titles] of byFile(tests)) {
      const result = await runFile(file, titles, environment);
      passed += result.passed;
      const { red } = result;
      if (red === null) continue;
      const by = `${file} "${red}"`;
      // A file that failed as a whole has no such test: what ran in it runs again.
      const again = red === file ? titles : [titlePattern(red)];
      const why = await environment.whyUnfit();
      if (why !== null) return { kind: "unfit", why };
      if (!GREEN.has(by) && !(await isGreenWithout(file, again))) {
        return { kind: "unfit", why: `${by} is red anyway` };
      }
      if (red !== file) GREEN.add(by);
      return { kind: "caught", by };
    }
    const why = passed === 0 ? "no test has such a title" : await environment.whyUnfit();
    return why === null ? { kind: "missed" } : { kind: "unfit", why };
  } finally {
    await environment.close();
  }
}

/** Quick files first, each with the titles that are asked for; none: all. */
function byFile(tests: readonly TestRef[]): readonly (readonly [string, readonly string[]])[] {
  const files = new Map<string, string[]>();
  for (const { file, title } of tests) {
    const titles = files.get(file) ?? [];
    if (title !== null) titles.push(titlePattern(title));
    files.set(file, titles);
  }
  const isSlow = (file: string): number =>
    Number(/\/(?:sim\/test\/[^/]+$|system\/)|\.slow\./u.test(file));
  return [...files].sort(([one], [other]) => isSlow(one) - isSlow(other));
}

/** Matches a title as it stands in the source: `${…}` stands for anything. */
export function titlePattern(title: string): string {
  const parts = title.split(/\$\{(?:[^{}]|\{[^}]*\})*\}/u);
  return `^${parts.map((part) => part.replaceAll(/[$()*+.?[\\\]^{|}/]/gu, "\\$&")).join(".*")}$`;
}

async function isGreenWithout(file: string, titles: readonly string[]): Promise<boolean> {
  const environment = await TryEnvironment.open(null);
  try {
    const { red, passed } = await runFile(file, titles, environment);
    return red === null && passed > 0;
  } finally {
    await environment.close();
  }
}

async function runFile(
  file: string,
  titles: readonly string[],
  environment: TryEnvironment,
): Promise<TestRun> {
  const stop = new AbortController();
  const stream = run({
    files: [join(ROOT, file)],
    cwd: ROOT,
    env: environment.variables,
    execArgv: [...HEAP_FLAGS],
    timeout: FILE_MAX_MS,
    signal: stop.signal,
    ...(titles.length === 0 ? {} : { testNamePatterns: titles.map((one) => new RegExp(one, "u")) }),
  });
  const isFile = (name: string): boolean => resolve(ROOT, name) === join(ROOT, file);
  let red: string | null = null;
  let passed = 0;
  for await (const { type, data } of stream as AsyncIterable<TestEvent>) {
    if (type === "test:pass" && data.skip === undefined && !isFile(data.name)) passed += 1;
    if (type !== "test:fail" || red !== null) continue;
    red = isFile(data.name) ? file : data.name;
    setTimeout(() => stop.abort(), AFTER_RED_MS).unref();
  }
  return { red, passed };
}
