import type { Mirror } from "@quorate/client/lib";
import { requireInvariant } from "@quorate/node/internal/lab/model/checkers/invariant-violation";
import type { SimProgram } from "../clients/sim-program.ts";
import type { AppliedChanges } from "./applied-changes.ts";

/** The maximum age that the manual promises for a mirror in the state `current`. */
const CURRENT_MAX_AGE_MS = 6000;

/**
 * Checks that a mirror (a client's local copy of some keys) does not understate its age. The real
 * age is how long the mirror has been outdated. A mirror at revision N becomes outdated when any
 * node applies revision N + 1, or when the cluster is rebuilt or restored.
 * A rebuild or restore starts a new history, in which revision numbers can repeat. `lineages` has
 * each history that the mirror may come from, and the check uses the one that gives the lowest age.
 */
export function checkMirrorAge(
  { name, world }: SimProgram,
  { state, ageMs, revision }: Mirror<unknown>,
  lineages: readonly AppliedChanges[],
): void {
  const outdatedMs = Math.max(...lineages.map((lineage) => lineage.outdatedAtMs(revision)));
  const realMs = Math.floor(world.scheduler.nowUs / 1000 - outdatedMs);
  requireInvariant(
    ageMs >= realMs && (state !== "current" || realMs <= CURRENT_MAX_AGE_MS),
    "Mirrors Match",
    () =>
      `${name}'s mirror says that it is ${state} and ${ageMs} ms old, but its revision ${revision} has been outdated for ${realMs} ms`,
  );
}
