/** Prints the first of some runs with applications or permissions that breaks an invariant. A mutant is planted by the caller. */
import { simulate } from "@quorate/node/testing";

const overrides =
  process.argv[3] === "permissions"
    ? ({ permissions: true } as const)
    : ({ applications: true } as const);

for (let seed = 1; seed <= Number(process.argv[2]); seed++) {
  const { failure } = await simulate(seed, { overrides });
  if (failure === null) continue;
  process.stdout.write(`seed ${seed} broke "${failure.invariant}": ${failure.message}`);
  break;
}
