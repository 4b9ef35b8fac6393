/** Runs the long proofs, in full or in part, and reports which passed. */
import "./terminal/closed-output.ts";
import { commitSeed } from "./commit-seed.ts";
import type { Part, Proof } from "./prove/proofs.ts";
import { drawProofs, PROOFS } from "./prove/proofs.ts";
import { type ProofRun, runProof } from "./prove/run-proof.ts";
import {
  INTERRUPTED,
  parseOptions,
  printHelp,
  runMain,
  SKIPPED,
  UsageError,
  wholeNumber,
} from "./terminal/read-options.ts";

const NAME_COLUMNS = 15;

const HELP = `Usage: npm run prove [-- [options] [proof ...]]

Runs the long proofs. By default it runs all of them:

${PROOFS.map(describe).join("\n")}

  --part           run the parts that the commit chooses (a part's limit is the second duration)
  --seed <n>       run the parts that this seed chooses
  --help           show this help

  npm run prove -- chaos fuzz
  npm run prove -- --part

Durations are for two cores. A part that reaches its limit is cut, and fails only if it has found a
failure by then. A failed proof does not stop the others. Exits 1 if any failed, 77 if all were
skipped or cut, 2 for invalid arguments, 130 after Ctrl-C, and otherwise 0.
`;

function describe({ name, description, whole, part }: Proof): string {
  const minutes = [whole.minutes, part?.minutes ?? "-"].map((one) => String(one).padStart(4));
  return `  ${name.padEnd(NAME_COLUMNS)}${minutes.join(" /")} min  ${description}`;
}

function readArguments(): { named: readonly string[]; seed: string | null } | null {
  const { values, positionals } = parseOptions({
    allowPositionals: true,
    options: {
      part: { type: "boolean", default: false },
      seed: { type: "string" },
      help: { type: "boolean", short: "h", default: false },
    },
  });
  if (values.help) return null;
  const known = PROOFS.map(({ name }) => name);
  const unknown = positionals.find((name) => !known.includes(name));
  if (unknown !== undefined) {
    throw new UsageError(`unknown proof "${unknown}"; choose from ${known.join(", ")}`);
  }
  const given = values.seed === undefined ? null : String(wholeNumber("seed", values.seed, 0));
  return { named: positionals, seed: given ?? (values.part ? commitSeed() : null) };
}

function chooseProofs(named: readonly string[], seed: string | null): readonly Proof[] {
  if (named.length > 0) return PROOFS.filter(({ name }) => named.includes(name));
  return seed === null ? PROOFS : drawProofs(seed);
}

async function main(): Promise<number> {
  const options = readArguments();
  if (options === null) return printHelp(HELP);
  const { named, seed } = options;
  const proofs = chooseProofs(named, seed);
  let isInterrupted = false;
  // The running proof also receives the signal, and reports its results so far.
  for (const signal of ["SIGINT", "SIGTERM"]) {
    process.on(signal, () => {
      isInterrupted = true;
    });
  }
  const lines: string[] = [];
  const counts = { ok: 0, cut: 0, skip: 0, FAIL: 0 };
  const prove = async ({ name, whole, part }: Proof): Promise<void> => {
    if (isInterrupted) return;
    const isWhole = seed === null || part === undefined;
    const duration = isWhole ? `about ${whole.minutes}` : `at most ${part.minutes}`;
    process.stdout.write(`\n${name}: ${duration} min\n`);
    const began = performance.now();
    const outcome = await runProof(isWhole ? whole : partRun(name, part, seed));
    counts[outcome] += 1;
    const took = ((performance.now() - began) / 60_000).toFixed(1);
    lines.push(`${outcome.padEnd(4)} ${name.padEnd(NAME_COLUMNS)} ${took.padStart(5)} min`);
  };
  const together = seed === null ? [] : proofs.filter(({ part }) => part?.cores !== undefined);
  await Promise.all(together.map(prove));
  for (const proof of proofs) if (!together.includes(proof)) await prove(proof);
  process.stdout.write(`\n${lines.join("\n")}\n`);
  if (isInterrupted) return INTERRUPTED;
  const cut = counts.cut === 0 ? "" : `, and ${counts.cut} had found nothing when time was up`;
  const repeat = ["npm run prove --", ...named, "--seed", seed].join(" ");
  const repeatHint = seed === null ? "" : `   to repeat: ${repeat}`;
  process.stdout.write(`prove: ${counts.ok} of ${proofs.length} passed${cut}${repeatHint}\n`);
  if (counts.FAIL > 0) return 1;
  return counts.ok > 0 ? 0 : SKIPPED;
}

function partRun(name: string, part: Part, seed: string): ProofRun {
  return {
    command: part.command(seed),
    label: name,
    yieldsCpu: part.cores === "spare",
    timeUp: part.endsInTime === true ? undefined : AbortSignal.timeout(part.minutes * 60_000),
  };
}

await runMain("npm run prove", main);
