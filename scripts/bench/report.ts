import type { Costs } from "./costs.ts";
import type { Measurement } from "./run.ts";
import type { LoadFigures } from "./system.ts";

/** The median of all rounds, with the smallest and the largest. */
interface Spread {
  readonly median: number;
  readonly min: number;
  readonly max: number;
}

function computeSpread(values: readonly number[]): Spread {
  const sorted = values.toSorted((a, b) => a - b);
  const quantile = (part: number): number =>
    sorted[Math.floor((sorted.length - 1) * part)] ?? Number.NaN;
  return { median: quantile(0.5), min: quantile(0), max: quantile(1) };
}

export function median(values: readonly number[]): number {
  return computeSpread(values).median;
}

/** A line for each workload and system, and the ratio of the first system to each other one. */
export function describe(measured: readonly Measurement[], systems: readonly string[]): string {
  const workloads = [...new Set(measured.map(({ workload }) => workload))];
  return workloads
    .flatMap((workload) => {
      const resultsFor = (system: string): Measurement[] =>
        measured.filter((one) => one.workload === workload && one.system === system);
      const [first = "", ...others] = systems;
      const present = systems.filter((system) => resultsFor(system).length > 0);
      return [
        workload,
        ...present.map(
          (system) => `  ${system.padEnd(12)}${formatSystemResults(resultsFor(system))}`,
        ),
        ...others
          .filter((other) => present.includes(other) && present.includes(first))
          .map(
            (other) =>
              `  ${first} to ${other}: ${computeRatio(resultsFor(first), resultsFor(other)).quotient.toFixed(2)}`,
          ),
      ];
    })
    .join("\n");
}

/**
 * A lower ratio in every round is a regression. Despite noise, a build compared with itself reaches
 * this ratio in at least one round.
 */
const REGRESSION_RATIO = 0.85;

/** The workloads in which requests to `ours` failed, or it was clearly behind `theirs` in every round. */
export function findRegressions(
  measured: readonly Measurement[],
  ours: string,
  theirs: string,
): string[] {
  return [...Map.groupBy(measured, ({ workload }) => workload)].flatMap(([workload, all]) => {
    const resultsFor = (name: string): Measurement[] => all.filter(({ system }) => system === name);
    const hasFailed = resultsFor(ours).some(({ figures }) => figures.failed > 0);
    return hasFailed || computeRatio(resultsFor(ours), resultsFor(theirs)).max < REGRESSION_RATIO
      ? [workload]
      : [];
  });
}

/** The CPU time per request of two followers of one leader. */
export interface FollowerRound {
  readonly oursUs: number;
  readonly theirsUs: number;
}

/** A lower ratio is a regression: two followers of the same build stay above it. */
const FOLLOWER_REGRESSION_RATIO = 0.95;

/** As everywhere, a ratio above 1 means that ours is better. */
export function summarizeFollowers(
  rounds: readonly FollowerRound[],
  theirs: string,
): { text: string; isLoss: boolean } {
  const ratios = rounds.map(({ oursUs, theirsUs }) => theirsUs / oursUs);
  // The builds swap follower positions each round. Unlike a median, the geometric mean cancels the
  // advantage of one position.
  const ratio = ratios.reduce((product, one) => product * one) ** (1 / ratios.length);
  const cost = (name: keyof FollowerRound): string =>
    median(rounds.map((one) => one[name])).toFixed(1);
  const lines = [
    `  a follower's CPU time per request: quorate ${cost("oursUs")} µs, ${theirs} ${cost("theirsUs")} µs`,
    `  quorate to ${theirs}: ${ratio.toFixed(2)} (rounds: ${ratios.map((one) => one.toFixed(2)).join(" ")})`,
  ];
  return { text: lines.join("\n"), isLoss: ratio < FOLLOWER_REGRESSION_RATIO };
}

/** The metric by which systems are compared on a workload. */
export interface Score {
  readonly value: number;
  readonly unit: "/s" | " ms" | " %";
}

export function computeScore({ workload, figures, costs }: Measurement): Score {
  if (costs === null) return { value: figures.p50Ms, unit: " ms" };
  if (figures.mixed !== undefined) {
    const { put, watch } = figures.mixed;
    return { value: workload === "quiet" ? watch.p50Ms : put.p999Ms, unit: " ms" };
  }
  if (workload !== "idle") return { value: figures.perSecond, unit: "/s" };
  const busyUs = (costs.leaderUs + 2 * costs.followerUs) * figures.perSecond;
  return { value: busyUs / 10_000, unit: " %" };
}

/** The quotient of two medians, and the range of the rounds' own quotients. */
interface Ratio {
  readonly quotient: number;
  readonly min: number;
  readonly max: number;
}

/** Each pair is a dividend and a divisor from one round, and so from the same machine conditions. */
export function divideRounds(pairs: readonly (readonly [number, number])[]): Ratio {
  const { min, max } = computeSpread(pairs.map(([a, b]) => a / b));
  return { quotient: median(pairs.map(([a]) => a)) / median(pairs.map(([, b]) => b)), min, max };
}

export function formatRatio({ quotient, min, max }: Ratio): string {
  return `${quotient.toFixed(2)} (${min.toFixed(2)} to ${max.toFixed(2)})`;
}

/** Above 1 if `ours` is better. */
export function computeRatio(ours: readonly Measurement[], theirs: readonly Measurement[]): Ratio {
  const pairs = ours.flatMap((one): [number, number][] => {
    const other = theirs.find(({ round }) => round === one.round);
    if (other === undefined) return [];
    const { value, unit } = computeScore(one);
    const otherValue = computeScore(other).value;
    return [unit === "/s" ? [value, otherValue] : [otherValue, value]];
  });
  return divideRounds(pairs);
}

function formatSystemResults(measured: readonly Measurement[]): string {
  const scores = measured.map((one) => computeScore(one));
  const { median: middle, min, max } = computeSpread(scores.map(({ value }) => value));
  const unit = scores[0]?.unit;
  if (unit !== "/s") return `${middle.toFixed(1)}${unit} (${min.toFixed(1)} to ${max.toFixed(1)})`;
  const figure = (name: Exclude<keyof LoadFigures, "mixed">): number =>
    median(measured.map(({ figures }) => figures[name]));
  const cost = (name: keyof Costs): number =>
    median(measured.flatMap(({ costs }) => costs?.[name] ?? []));
  const failed = measured.reduce((sum, { figures }) => sum + figures.failed, 0);
  const parts = [
    `${formatInteger(middle)}/s (${formatInteger(min)} to ${formatInteger(max)})`,
    `p50 ${figure("p50Ms").toFixed(1)} ms`,
    `p99 ${figure("p99Ms").toFixed(1)} ms`,
    `slowest ${formatInteger(figure("maxMs"))} ms`,
    `leader ${formatInteger(cost("leaderUs"))} µs`,
    `(first thread ${formatInteger(cost("leaderLoopUs"))})`,
    `follower ${formatInteger(cost("followerUs"))} µs`,
    `clients ${formatInteger(figure("clientUs"))} µs`,
    `writes ${formatInteger(cost("writtenBytes"))} B`,
    `flushes ${cost("flushes").toFixed(2)}`,
    `${formatInteger(cost("residentBytes") / 1e6)} MB`,
    ...(failed > 0 ? [`${failed} FAILED`] : []),
  ];
  return parts.join("  ");
}

function formatInteger(value: number): string {
  return Math.round(value).toString();
}
