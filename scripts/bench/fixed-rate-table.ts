import { divideRounds, formatRatio, median } from "./report.ts";
import type { Measurement } from "./run.ts";

type Read = (measurement: Measurement) => number | undefined;

const KINDS = [
  ["get", "get"],
  ["put", "put"],
  ["txn", "conditional put"],
  ["watch", "put to watcher"],
] as const;
const QUANTILES = [
  ["p50Ms", "p50"],
  ["p99Ms", "p99"],
  ["p999Ms", "p99.9"],
  ["maxMs", "longest"],
] as const;

/** In every row, less is better. */
const ROWS: readonly (readonly [string, Read])[] = [
  ...KINDS.flatMap(([kind, title]) =>
    QUANTILES.map(([field, name]): [string, Read] => [
      `${title}: ${name}, ms`,
      ({ figures }) => figures.mixed?.[kind][field],
    ]),
  ),
  [
    "CPU of three members, % of a core",
    ({ costs, figures }) =>
      costs === null
        ? undefined
        : ((costs.leaderUs + 2 * costs.followerUs) * figures.perSecond) / 1e4,
  ],
  [
    "disk writes of a member, MB/s",
    ({ costs, figures }) =>
      costs === null ? undefined : (costs.writtenBytes * figures.perSecond) / 3e6,
  ],
];

/** A table for each workload that ran at a fixed rate. It compares the first system with the others. */
export function formatFixedRates(measured: readonly Measurement[]): string[] {
  const fixed = measured.filter(({ figures }) => figures.mixed !== undefined);
  return [...Map.groupBy(fixed, ({ workload }) => workload)].map(([workload, all]) => {
    const systems = Map.groupBy(all, ({ system }) => system);
    const names = [...systems.keys()];
    const failed = [...systems.values()].map((rounds) =>
      String(rounds.reduce((sum, { figures }) => sum + figures.failed, 0)),
    );
    return alignColumns([
      [workload, ...names, ...names.slice(1).map((name) => `ratio to ${name}`)],
      ...ROWS.map(([title, read]) => formatRow(title, read, [...systems.values()])),
      ["failed requests", ...failed],
    ]);
  });
}

function formatRow(
  title: string,
  read: Read,
  systems: readonly (readonly Measurement[])[],
): string[] {
  const values = systems.map((rounds) => rounds.map((round) => read(round) ?? Number.NaN));
  const [ours = [], ...others] = values;
  const ratios = others.map((theirs) =>
    formatRatio(divideRounds(theirs.map((value, round) => [value, ours[round] ?? Number.NaN]))),
  );
  return [title, ...values.map((rounds) => median(rounds).toFixed(2)), ...ratios];
}

function alignColumns(rows: readonly (readonly string[])[]): string {
  const pad = (cell: string, column: number): string => {
    const width = Math.max(...rows.map((row) => row[column]?.length ?? 0));
    return column === 0 ? cell.padEnd(width) : cell.padStart(width);
  };
  return rows.map((row) => row.map((cell, column) => pad(cell, column)).join("  ")).join("\n");
}
