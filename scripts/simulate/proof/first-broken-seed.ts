/**
 * Prints the first of some runs of one kind that breaks an expected invariant with an expected
 * message, after those that broke another. A mutant is planted by the caller.
 */
import type { NodeParts } from "@quorate/sim";
import { InvariantViolation, simulate, simulateCopies, simulateLateVolumes } from "@quorate/sim";
import { RaftCore } from "../../../packages/node/src/raft/index.ts";
import { planForSeed } from "../../../packages/sim/src/campaign/simulation.ts";

const [firstSeed = "", runsMax = "", kind = "", expected = "", says = ""] = process.argv.slice(2);
const overrides = kind === "lastingFaults" ? ({ fabric: "messages" } as const) : { [kind]: true };

/** The rules of a step would catch a bug of the core first, and leave the other checks untested. */
const coreParts: NodeParts = {
  createCore: (...given) => new RaftCore(...given),
  judgesSteps: new RegExp(expected, "u").test("Rules Of A Step"),
};
const parts = kind === "lastingFaults" ? coreParts : {};

/** Lasting faults must be able to make two members sick, beside a healthy majority. */
function isOfUse(seed: number): boolean {
  if (kind !== "lastingFaults") return true;
  const { faults, configuration } = planForSeed(seed, overrides);
  if (faults.has("clockDrift") || faults.has("plainElections")) return false;
  return faults.has("lasting") && configuration.voters.length >= 5;
}

async function runSeed(seed: number): Promise<{ invariant: string; message: string } | null> {
  const run = { copies: simulateCopies, volumes: simulateLateVolumes }[kind];
  if (run === undefined) return (await simulate(seed, { overrides, parts })).failure;
  try {
    await run(seed);
    return null;
  } catch (error) {
    if (error instanceof InvariantViolation) return error;
    return { invariant: "No Exception", message: String(error) };
  }
}

for (let seed = Number(firstSeed), runs = 0; runs < Number(runsMax); seed++) {
  if (!isOfUse(seed)) continue;
  runs++;
  const failure = await runSeed(seed);
  if (failure === null) continue;
  const { invariant, message } = failure;
  const isExpected =
    new RegExp(expected, "u").test(invariant) && new RegExp(says, "u").test(message);
  const summary = `seed ${seed} broke "${invariant}": ${message}\n`;
  process.stdout.write(isExpected ? summary : `skipped: ${summary}`);
  if (isExpected) break;
}
