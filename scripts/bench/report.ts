import type { Costs } from "./costs.ts";
import type { Measurement } from "./run.ts";
import type { LoadFigures } from "./system.ts";

/** The median of all rounds, with the smallest and the largest. */
export interface Spread {
  readonly median: number;
  readonly least: number;
  readonly most: number;
}

export function spreadOf(values: readonly number[]): Spread {
  const sorted = values.toSorted((a, b) => a - b);
  const at = (part: number): number => sorted[Math.floor((sorted.length - 1) * part)] ?? Number.NaN;
  return { median: at(0.5), least: at(0), most: at(1) };
}

export function median(values: readonly number[]): number {
  return spreadOf(values).median;
}

/** A line for each workload and system, and how the first system stands to each other one. */
export function describe(measured: readonly Measurement[], systems: readonly string[]): string {
  const workloads = [...new Set(measured.map(({ workload }) => workload))];
  return workloads
    .flatMap((workload) => {
      const of = (system: string): Measurement[] =>
        measured.filter((one) => one.workload === workload && one.system === system);
      const [first = "", ...others] = systems;
      const present = systems.filter((system) => of(system).length > 0);
      return [
        workload,
        ...present.map((system) => `  ${system.padEnd(12)}${describeOne(of(system))}`),
        ...others
          .filter((other) => present.includes(other) && present.includes(first))
          .map(
            (other) => `  ${first} to ${other}: ${ratioOf(of(first), of(other)).median.toFixed(2)}`,
          ),
      ];
    })
    .join("\n");
}

/** Two runs of one version differ by less than this, in one round at least. */
const CLEAR_LOSS = 0.85;

/** The workloads in which requests to `ours` failed, or it was clearly behind `theirs` in every round. */
export function lossesOf(measured: readonly Measurement[], ours: string, theirs: string): string[] {
  return [...Map.groupBy(measured, ({ workload }) => workload)].flatMap(([workload, all]) => {
    const of = (name: string): Measurement[] => all.filter(({ system }) => system === name);
    const hasFailed = of(ours).some(({ figures }) => figures.failed > 0);
    return hasFailed || ratioOf(of(ours), of(theirs)).most < CLEAR_LOSS ? [workload] : [];
  });
}

/** The CPU time per request of two followers of one leader. */
export interface FollowerRound {
  readonly oursUs: number;
  readonly theirsUs: number;
}

/** Two followers of the same build differ by less than this. */
const FOLLOWER_LOSS = 0.95;

/** As everywhere, a ratio above 1 means that ours is better. */
export function judgeFollowers(
  rounds: readonly FollowerRound[],
  theirs: string,
): { text: string; isLoss: boolean } {
  const ratios = rounds.map(({ oursUs, theirsUs }) => theirsUs / oursUs);
  // Unlike a median, the geometric mean cancels the advantage of a place that the builds take in turns.
  const ratio = ratios.reduce((product, one) => product * one) ** (1 / ratios.length);
  const cost = (name: keyof FollowerRound): string =>
    median(rounds.map((one) => one[name])).toFixed(1);
  const lines = [
    `  a follower's CPU time per request: quorate ${cost("oursUs")} µs, ${theirs} ${cost("theirsUs")} µs`,
    `  quorate to ${theirs}: ${ratio.toFixed(2)} (rounds: ${ratios.map((one) => one.toFixed(2)).join(" ")})`,
  ];
  return { text: lines.join("\n"), isLoss: ratio < FOLLOWER_LOSS };
}

/** What a workload is judged by. */
export interface Score {
  readonly value: number;
  readonly unit: "/s" | " ms" | " %";
}

export function scoreOf({ workload, figures, costs }: Measurement): Score {
  if (costs === null) return { value: figures.p50Ms, unit: " ms" };
  if (figures.mixed !== undefined) {
    const { put, watch } = figures.mixed;
    return { value: workload === "quiet" ? watch.p50Ms : put.p999Ms, unit: " ms" };
  }
  if (workload !== "idle") return { value: figures.perSecond, unit: "/s" };
  const busyUs = (costs.leaderUs + 2 * costs.followerUs) * figures.perSecond;
  return { value: busyUs / 10_000, unit: " %" };
}

/** Above 1 if `ours` is better. Taken round by round: in a round both saw the same machine. */
export function ratioOf(ours: readonly Measurement[], theirs: readonly Measurement[]): Spread {
  const ratios = ours.flatMap((one) => {
    const other = theirs.find(({ round }) => round === one.round);
    if (other === undefined) return [];
    const { value, unit } = scoreOf(one);
    const ratio = value / scoreOf(other).value;
    return [unit === "/s" ? ratio : 1 / ratio];
  });
  return spreadOf(ratios);
}

function describeOne(measured: readonly Measurement[]): string {
  const scores = measured.map((one) => scoreOf(one));
  const { median: middle, least, most } = spreadOf(scores.map(({ value }) => value));
  const unit = scores[0]?.unit;
  if (unit !== "/s") {
    return `${middle.toFixed(1)}${unit} (${least.toFixed(1)} to ${most.toFixed(1)})`;
  }
  const figure = (name: Exclude<keyof LoadFigures, "mixed">): number =>
    median(measured.map(({ figures }) => figures[name]));
  const cost = (name: keyof Costs): number =>
    median(measured.flatMap(({ costs }) => costs?.[name] ?? []));
  const failed = measured.reduce((sum, { figures }) => sum + figures.failed, 0);
  const parts = [
    `${whole(middle)}/s (${whole(least)} to ${whole(most)})`,
    `p50 ${figure("p50Ms").toFixed(1)} ms`,
    `p99 ${figure("p99Ms").toFixed(1)} ms`,
    `leader ${whole(cost("leaderUs"))} µs`,
    `(first thread ${whole(cost("leaderLoopUs"))})`,
    `follower ${whole(cost("followerUs"))} µs`,
    `clients ${whole(figure("clientUs"))} µs`,
    `writes ${whole(cost("writtenBytes"))} B`,
    `flushes ${cost("flushes").toFixed(2)}`,
    `${whole(cost("residentBytes") / 1e6)} MB`,
    ...(failed > 0 ? [`${failed} FAILED`] : []),
  ];
  return parts.join("  ");
}

function whole(value: number): string {
  return Math.round(value).toString();
}
