/**
 * Prints the first of some runs of one kind that breaks an expected invariant, after those that
 * broke another. A mutant is planted by the caller.
 */
import { InvariantViolation, simulate, simulateCopies, simulateLateVolumes } from "@quorate/sim";

const overrides = { [process.argv[3] ?? "applications"]: true };
const expected = new RegExp(process.argv[4] ?? "", "u");

async function runSeed(seed: number): Promise<{ invariant: string; message: string } | null> {
  const run = { copies: simulateCopies, volumes: simulateLateVolumes }[process.argv[3] ?? ""];
  if (run === undefined) return (await simulate(seed, { overrides })).failure;
  try {
    await run(seed);
    return null;
  } catch (error) {
    if (error instanceof InvariantViolation) return error;
    return { invariant: "No Exception", message: String(error) };
  }
}

for (let seed = 1; seed <= Number(process.argv[2]); seed++) {
  const failure = await runSeed(seed);
  if (failure === null) continue;
  const summary = `seed ${seed} broke "${failure.invariant}"`;
  if (!expected.test(failure.invariant)) {
    process.stdout.write(`skipped: ${summary}\n`);
    continue;
  }
  process.stdout.write(`${summary}: ${failure.message}`);
  break;
}
