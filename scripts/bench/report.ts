import type { Measurement } from "./run.ts";

/** The median of all rounds, with the smallest and the largest. */
export interface Spread {
  readonly median: number;
  readonly least: number;
  readonly most: number;
}

function spreadOf(values: readonly number[]): Spread {
  const sorted = values.toSorted((a, b) => a - b);
  const at = (part: number): number => sorted[Math.floor((sorted.length - 1) * part)] ?? Number.NaN;
  return { median: at(0.5), least: at(0), most: at(1) };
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

/** Of requests a second, round by round: in a round both saw the same machine. */
function ratioOf(ours: readonly Measurement[], theirs: readonly Measurement[]): Spread {
  const ratios = ours.flatMap(({ round, figures }) => {
    const other = theirs.find((one) => one.round === round);
    return other === undefined ? [] : [figures.perSecond / other.figures.perSecond];
  });
  return spreadOf(ratios);
}

function describeOne(measured: readonly Measurement[]): string {
  const median = (value: (one: Measurement) => number): number =>
    spreadOf(measured.map((one) => value(one))).median;
  const { median: rate, least, most } = spreadOf(measured.map((one) => one.figures.perSecond));
  const failed = measured.reduce((sum, { figures }) => sum + figures.failed, 0);
  const parts = [
    `${whole(rate)}/s (${whole(least)} to ${whole(most)})`,
    `p50 ${median(({ figures }) => figures.p50Ms).toFixed(1)} ms`,
    `p99 ${median(({ figures }) => figures.p99Ms).toFixed(1)} ms`,
    `leader ${median(({ costs }) => costs.leaderUs).toFixed(0)} µs`,
    `(first thread ${median(({ costs }) => costs.leaderLoopUs).toFixed(0)})`,
    `follower ${median(({ costs }) => costs.followerUs).toFixed(0)} µs`,
    `clients ${median(({ figures }) => figures.clientUs).toFixed(0)} µs`,
    `writes ${whole(median(({ costs }) => costs.writtenBytes))} B`,
    `flushes ${median(({ costs }) => costs.flushes).toFixed(2)}`,
    `${whole(median(({ costs }) => costs.residentBytes) / 1e6)} MB`,
    ...(failed > 0 ? [`${failed} FAILED`] : []),
  ];
  return parts.join("  ");
}

function whole(value: number): string {
  return Math.round(value).toString();
}
