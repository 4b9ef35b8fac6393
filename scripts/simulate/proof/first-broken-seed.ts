/** Prints the first of some runs with applications that breaks an invariant. A mutant is planted by the caller. */
import { simulate } from "@quorate/node/testing";

for (let seed = 1; seed <= Number(process.argv[2]); seed++) {
  const { failure } = await simulate(seed, { overrides: { applications: true } });
  if (failure === null) continue;
  process.stdout.write(`seed ${seed} broke "${failure.invariant}": ${failure.message}`);
  break;
}
