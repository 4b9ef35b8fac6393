/** Breaks the sources in one place at a time, and says which test notices it. */
import "./terminal/closed-output.ts";
import { randomInt } from "node:crypto";
import { SeededRandom } from "@quorate/node/testing";
import { MUTANTS } from "./mutants/catalogue/index.ts";
import type { Mutant } from "./mutants/mutant.ts";
import type { Attempt } from "./mutants/try-mutant.ts";
import { tryMutant } from "./mutants/try-mutant.ts";
import type { TestRef } from "./rules/rule-tests.ts";
import { readRuleTests } from "./rules/rule-tests.ts";
import { readOptions } from "./terminal/read-options.ts";

const HELP = `Usage: npm run mutants [-- options]

Breaks each rule of docs/internals/raft-rules.md in one place of the sources (in memory, nothing on the disk
changes), and runs the tests that keep this rule. One of them must fail: exit 1 where all pass, or
where the text to be broken is not in the source any more.

  --list         one line for each break; runs nothing
  --name <text>  only the breaks whose names contain it
  --rule <n>     only the break of this rule or row: 17, S8d
  --random <n>   so many of them, drawn
  --seed <n>     the dice of --random; default: any, printed
  --help         this text

  npm run mutants -- --rule 17
`;

const AT_A_TIME = 2;

const OPTIONS = {
  list: { type: "boolean", default: false },
  name: { type: "string", default: "" },
  rule: { type: "string" },
  random: { type: "string" },
  seed: { type: "string" },
  help: { type: "boolean", short: "h", default: false },
} as const;

type Options = ReturnType<typeof readOptions<{ readonly options: typeof OPTIONS }>>["values"];

function select({ name, rule, random, seed }: Options): readonly Mutant[] {
  const chosen = MUTANTS.filter(
    (mutant) => mutant.name.includes(name) && (rule === undefined || String(mutant.rule) === rule),
  );
  if (random === undefined) return chosen;
  const drawnBy = seed ?? String(randomInt(2 ** 32));
  process.stdout.write(`drawn with --seed ${drawnBy}\n`);
  return new SeededRandom(`mutants ${drawnBy}`).shuffle(chosen).slice(0, Number(random));
}

function describe({ rule, name }: Mutant): string {
  return `rule ${String(rule).padStart(5)}  ${name.padEnd(42)}`;
}

function outcomeOf(attempt: Attempt): string {
  switch (attempt.kind) {
    case "caught":
      return attempt.by;
    case "missed":
      return "NOBODY NOTICES";
    case "unfit":
      return `UNFIT: ${attempt.why}`;
  }
}

/** Resolves to how many were caught. */
async function tryAll(
  mutants: readonly Mutant[],
  tests: ReadonlyMap<string, readonly TestRef[]>,
): Promise<number> {
  const waiting = [...mutants];
  let caught = 0;
  const work = async (): Promise<void> => {
    for (let mutant = waiting.shift(); mutant !== undefined; mutant = waiting.shift()) {
      const { test, rule } = mutant;
      const own = test === undefined ? tests.get(String(rule)) : [{ file: test, title: null }];
      const attempt = await tryMutant(mutant, own ?? []);
      if (attempt.kind === "caught") caught += 1;
      process.stdout.write(`${describe(mutant)} ${outcomeOf(attempt)}\n`);
    }
  };
  await Promise.all(Array.from({ length: AT_A_TIME }, work));
  return caught;
}

async function main(): Promise<number> {
  const { values } = readOptions("npm run mutants", { options: OPTIONS });
  if (values.help) {
    process.stdout.write(HELP);
    return 0;
  }
  const mutants = select(values);
  if (mutants.length === 0) {
    process.stderr.write("error: no break fits\n  try:  npm run mutants -- --list\n");
    return 2;
  }
  if (values.list) {
    for (const mutant of mutants) process.stdout.write(`${describe(mutant)} ${mutant.file}\n`);
    return 0;
  }
  // Nothing that was started goes on without this process.
  for (const signal of ["SIGINT", "SIGTERM"] as const) {
    process.once(signal, () => process.exit(130));
  }
  const caught = await tryAll(mutants, await readRuleTests());
  process.stdout.write(`mutants: ${caught} of ${mutants.length} caught\n`);
  return caught === mutants.length ? 0 : 1;
}

process.exitCode = await main();
