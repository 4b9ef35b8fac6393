import assert from "node:assert/strict";
import type { Invariant, NodeParts, SimulationFailure } from "@quorate/sim";
import { SeededRandom, simulate } from "@quorate/sim";
import type { Fabric, SimulationPlan } from "../src/campaign/simulation-plan.ts";
import { drawPlan } from "../src/campaign/draw-plan.ts";

/** A seeded bug must be caught within this many seeds. */
const SEEDS = 100;

/** Tries the seeds whose plan can expose the bug, until a failure's message matches `says`. */
export async function firstFailure(
  parts: NodeParts,
  isOfUse: (plan: SimulationPlan) => boolean = () => true,
  fabric?: Fabric,
  says: RegExp = /^/u,
): Promise<SimulationFailure> {
  const overrides = fabric === undefined ? {} : { fabric };
  let tried = 0;
  for (let seed = 1; tried < SEEDS; seed++) {
    const plan = drawPlan(new SeededRandom(`seed ${seed}`).fork("plan"), [], fabric);
    if (!isOfUse(plan)) continue;
    tried++;
    const { failure } = await simulate(seed, { parts, overrides });
    if (failure !== null && says.test(failure.message)) return failure;
  }
  return assert.fail(`the bug went unnoticed through ${SEEDS} seeds`);
}

export async function assertCaughtAs(
  parts: NodeParts,
  ...invariants: readonly Invariant[]
): Promise<void> {
  assertInvariantIn(await firstFailure(parts), invariants);
}

export function assertInvariantIn(
  failure: SimulationFailure,
  invariants: readonly Invariant[],
): void {
  assert.ok(
    invariants.includes(failure.invariant),
    `caught as "${failure.invariant}" (${failure.message}), not as ${invariants.join(" or ")}`,
  );
  assert.ok(failure.lastEvents.length > 0);
}
