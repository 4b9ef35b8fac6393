/** Runs the long proofs, in full or in part, and reports which passed. */
import "./terminal/closed-output.ts";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { commitSeed } from "./commit-seed.ts";
import type { Proof } from "./prove/proofs.ts";
import { PROOFS } from "./prove/proofs.ts";
import {
  INTERRUPTED,
  parseOptions,
  printHelp,
  runMain,
  SKIPPED,
  UsageError,
  wholeNumber,
} from "./terminal/read-options.ts";

const HELP = `Usage: npm run prove [-- [options] [proof ...]]

Runs the long proofs. By default it runs all of them:

${PROOFS.map(describe).join("\n")}

  --part           run a part of each proof, chosen by the commit (the second duration above)
  --seed <n>       run the part that this seed chooses
  --help           show this help

  npm run prove -- chaos fuzz
  npm run prove -- --part

Durations are for two cores. A failed proof does not stop the others. Exits 1 if any failed,
77 if all were skipped, 2 for invalid arguments, 130 after Ctrl-C, and otherwise 0.
`;

function describe({ name, description, whole, part }: Proof): string {
  const minutes = [whole.minutes, part?.("0").minutes ?? "-"].map((one) => String(one).padStart(4));
  return `  ${name.padEnd(9)}${minutes.join(" /")} min  ${description}`;
}

/**
 * How a proof shares the machine. The output of one in the `background` is printed when it ends.
 * Those that run `beside` it have a lower CPU priority.
 */
type Placement = "alone" | "background" | "beside";

/** Runs a script as its npm command would; Ctrl-C reaches it too. Resolves to its exit code. */
async function runScript(
  [script = "", ...args]: readonly string[],
  placement: Placement,
): Promise<number> {
  const command = ["--conditions=@quorate/source", join(import.meta.dirname, script), ...args];
  const child =
    placement === "beside"
      ? spawn("nice", ["-n", "5", process.execPath, ...command], { stdio: "inherit" })
      : spawn(process.execPath, command, { stdio: placement === "alone" ? "inherit" : "pipe" });
  const output: Buffer[] = [];
  for (const stream of [child.stdout, child.stderr]) {
    stream?.on("data", (chunk: Buffer) => output.push(chunk));
  }
  const stop = (): void => {
    child.kill("SIGTERM");
  };
  process.once("SIGTERM", stop);
  const [code] = (await once(child, "close")) as [number | null];
  process.off("SIGTERM", stop);
  process.stdout.write(Buffer.concat(output));
  return code ?? INTERRUPTED;
}

function readArguments(): { proofs: readonly Proof[]; seed: string | null } | null {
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
  const seed = values.seed === undefined ? undefined : String(wholeNumber("seed", values.seed, 0));
  const isPart = values.part || seed !== undefined;
  const proofs = PROOFS.filter(({ name, part }) =>
    positionals.length === 0 ? !isPart || part !== undefined : positionals.includes(name),
  );
  return { proofs, seed: isPart ? (seed ?? commitSeed()) : null };
}

async function main(): Promise<number> {
  const options = readArguments();
  if (options === null) return printHelp(HELP);
  const { proofs, seed } = options;
  let isInterrupted = false;
  // The running proof also receives the signal, and reports its results so far.
  for (const signal of ["SIGINT", "SIGTERM"]) {
    process.on(signal, () => {
      isInterrupted = true;
    });
  }
  const lines: string[] = [];
  const counts = { ok: 0, skip: 0, FAIL: 0 };
  const prove = async ({ name, whole, part }: Proof, placement: Placement): Promise<void> => {
    if (isInterrupted) return;
    const { command, minutes } = seed === null ? whole : (part?.(seed) ?? whole);
    process.stdout.write(`\n${name}: about ${minutes} min\n`);
    const began = performance.now();
    const code = await runScript(command, placement);
    const outcome = code === 0 ? "ok" : code === SKIPPED ? "skip" : "FAIL";
    counts[outcome] += 1;
    const took = ((performance.now() - began) / 60_000).toFixed(1);
    lines.push(`${outcome.padEnd(4)} ${name.padEnd(9)} ${took.padStart(5)} min`);
  };
  // The simulator uses every core, and its results do not depend on its speed.
  const simulated = proofs.filter(({ whole }) => whole.command[0] === "simulate.ts");
  const light =
    seed === null || simulated.length === 0
      ? []
      : proofs.filter(({ isPartLight }) => isPartLight === true);
  const background = light.map((proof) => prove(proof, "background"));
  for (const proof of simulated) await prove(proof, light.length === 0 ? "alone" : "beside");
  await Promise.all(background);
  for (const proof of proofs) {
    if (!light.includes(proof) && !simulated.includes(proof)) await prove(proof, "alone");
  }
  process.stdout.write(`\n${lines.join("\n")}\n`);
  if (isInterrupted) return INTERRUPTED;
  const repeatHint = seed === null ? "" : `   to repeat: npm run prove -- --seed ${seed}`;
  process.stdout.write(`prove: ${counts.ok} of ${proofs.length} passed${repeatHint}\n`);
  if (counts.FAIL > 0) return 1;
  return counts.ok > 0 ? 0 : SKIPPED;
}

await runMain("npm run prove", main);
