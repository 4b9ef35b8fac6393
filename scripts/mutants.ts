/** Plants one bug at a time in the sources, and reports which test catches it. */
import "@quorate/testkit/private-environment";
import "./terminal/closed-output.ts";
import { randomInt } from "node:crypto";
import { SeededRandom } from "@quorate/wire/random";
import { MUTANTS } from "./mutants/catalogue/index.ts";
import type { Mutant } from "./mutants/mutant.ts";
import type { MutantResult } from "./mutants/try-mutant.ts";
import { tryMutant } from "./mutants/try-mutant.ts";
import type { TestRef } from "./rules/rule-tests.ts";
import { readRuleTests } from "./rules/rule-tests.ts";
import { parseOptions, printHelp, runMain, UsageError } from "./terminal/read-options.ts";
import { stoppedExitCode } from "./terminal/time-limit.ts";

const HELP = `Usage: npm run mutants [-- options]

Plants one bug (a mutant) at a time, and runs the tests that must catch it. The mutants break each
rule of docs/internals/raft-rules.md, bring back past bugs, and disable the safeguards of commands.
The sources are changed only in memory. Exits 1 if all tests of a mutant pass, or if the source no
longer contains the text that a mutant replaces.

  --list         list the mutants without running them
  --name <text>  only mutants whose name contains this text
  --rule <n>     only the mutants of this rule or row, such as 17 or S8d
  --random <n>   a random sample of this size
  --seed <n>     the seed for --random; default: random, and printed
  --help         show this help

  npm run mutants -- --rule 17
`;

const CONCURRENCY = 2;

const OPTIONS = {
  list: { type: "boolean", default: false },
  name: { type: "string", default: "" },
  rule: { type: "string" },
  random: { type: "string" },
  seed: { type: "string" },
  help: { type: "boolean", short: "h", default: false },
} as const;

type Options = ReturnType<typeof parseOptions<{ readonly options: typeof OPTIONS }>>["values"];

function select({ name, rule, random, seed }: Options): readonly Mutant[] {
  const chosen = MUTANTS.filter(
    (mutant) => mutant.name.includes(name) && (rule === undefined || String(mutant.rule) === rule),
  );
  if (random === undefined) return chosen;
  const sampleSeed = seed ?? String(randomInt(2 ** 32));
  process.stdout.write(`sampled with --seed ${sampleSeed}\n`);
  return new SeededRandom(`mutants ${sampleSeed}`).shuffle(chosen).slice(0, Number(random));
}

function describe({ rule, name }: Mutant): string {
  return `rule ${String(rule).padStart(5)}  ${name.padEnd(42)}`;
}

function formatResult(result: MutantResult): string {
  switch (result.kind) {
    case "caught":
      return result.by;
    case "missed":
      return "NOT CAUGHT";
    case "unfit":
      return `UNUSABLE: ${result.why}`;
  }
}

/** Resolves to how many were caught. */
async function tryAll(
  mutants: readonly Mutant[],
  tests: ReadonlyMap<string, readonly TestRef[]>,
): Promise<number> {
  const waiting = [...mutants];
  let [tried, caught] = [0, 0];
  // Exit normally, so that no child process outlives this one.
  for (const signal of ["SIGINT", "SIGTERM"] as const) {
    process.once(signal, () => process.exit(stoppedExitCode(caught < tried)));
  }
  const work = async (): Promise<void> => {
    for (let mutant = waiting.shift(); mutant !== undefined; mutant = waiting.shift()) {
      const { test, rule } = mutant;
      const mutantTests =
        test === undefined ? tests.get(String(rule)) : [{ file: test, title: null }];
      const result = await tryMutant(mutant, mutantTests ?? []);
      tried += 1;
      if (result.kind === "caught") caught += 1;
      process.stdout.write(`${describe(mutant)} ${formatResult(result)}\n`);
    }
  };
  await Promise.all(Array.from({ length: CONCURRENCY }, work));
  return caught;
}

async function main(): Promise<number> {
  const { values } = parseOptions({ options: OPTIONS });
  if (values.help) return printHelp(HELP);
  const mutants = select(values);
  if (mutants.length === 0) throw new UsageError("no mutant matches; --list shows them all");
  if (values.list) {
    for (const mutant of mutants) process.stdout.write(`${describe(mutant)} ${mutant.file}\n`);
    return 0;
  }
  const caught = await tryAll(mutants, await readRuleTests());
  process.stdout.write(`mutants: ${caught} of ${mutants.length} caught\n`);
  return caught === mutants.length ? 0 : 1;
}

await runMain("npm run mutants", main);
