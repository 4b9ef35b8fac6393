import { type Tier, tierOf } from "./test-files.ts";

export interface TestSelection {
  readonly fast: boolean;
  readonly slow: boolean;
  readonly all: boolean;
  readonly long: boolean;
  readonly changed: boolean;
  readonly since?: string | undefined;
  readonly name?: string | undefined;
}

/** Whether the arguments ask for all tests of some kind, and not for a quick check. */
export function isThorough(selection: TestSelection, pathFilters: readonly string[]): boolean {
  const { all, slow, long, name } = selection;
  return all || slow || long || (name ?? pathFilters[0]) !== undefined;
}

export function selectTiers(
  selection: TestSelection,
  pathFilters: readonly string[],
): readonly Tier[] {
  const { fast, slow, long } = selection;
  if (fast || slow) return [...(fast ? ["fast" as const] : []), ...(slow ? ["slow" as const] : [])];
  if (long) return ["fast", "main", "slow", "proof"];
  return isThorough(selection, pathFilters) ? ["fast", "main", "slow"] : ["fast", "main"];
}

/**
 * A line that counts the `affected` files outside `tiers`, or an empty string. Proofs do not count.
 *
 * @param flag The argument that selected the changes.
 */
export function describeLeftOut(
  affected: readonly string[],
  tiers: readonly Tier[],
  flag: string,
): string {
  const counts = [...Map.groupBy(affected, tierOf)]
    .filter(([tier]) => tier !== "proof" && !tiers.includes(tier))
    .map(([tier, files]) => `${files.length} ${tier}`);
  if (counts.length === 0) return "";
  return `affected test files left out: ${counts.join(", ")}. To include them: npm test -- --all ${flag}\n`;
}
