import { divideRounds, formatRatio, median } from "../report.ts";
import type { LoadFigures } from "../system.ts";
import { formatMarkdown } from "../tables.ts";
import type { Workload } from "../workloads.ts";
import type { Delays } from "./emulated-cloud.ts";

/** A row of the table "In a cloud" in docs/reference/performance.md. */
export interface CloudRow {
  readonly title: string;
  readonly delays: Delays;
  readonly load: Omit<Workload, "name" | "title">;
  readonly figure: keyof Pick<LoadFigures, "perSecond" | "p50Ms" | "maxMs">;
  /** It happens once, early in the load. */
  readonly fault?: "leaderDiskPauses" | "allDisksPause" | "leaderFreezes";
  /** The client is as far from the members as they are from each other. */
  readonly isClientDistant?: boolean;
}

export const DISK_PAUSE_MS = 500;

const NETWORK_DISK: Delays = { diskMs: 1, roundTripMs: 2 };
const SLOW_DISK: Delays = { diskMs: 10, roundTripMs: 2 };
const REGIONS: Delays = { diskMs: 1, roundTripMs: 60 };

function puts(clients: number, warmUp: number, total: number): CloudRow["load"] {
  const connections = Math.ceil(clients / 16);
  return {
    operation: "put",
    connections,
    clients,
    warmUp,
    warmUpMaxMs: 5000,
    total,
    valueBytes: 256,
  };
}

/** A put takes at least 3 ms here, so these outlast the start of a fault on any machine. */
const PUTS_AROUND_FAULT = puts(1, 30, 200);

/** They run in this order on one cluster, so the first warms it up for all. */
export const CLOUD_ROWS: readonly CloudRow[] = [
  {
    title: "network disk: puts, 256 clients",
    delays: NETWORK_DISK,
    load: puts(256, 25_000, 20_000),
    figure: "perSecond",
  },
  {
    title: "network disk: put, 1 client",
    delays: NETWORK_DISK,
    load: puts(1, 200, 300),
    figure: "p50Ms",
  },
  {
    title: "network disk: puts of 64 KiB, 16 clients",
    delays: NETWORK_DISK,
    load: { ...puts(16, 100, 500), valueBytes: 65_536 },
    figure: "perSecond",
  },
  {
    title: "slow disk: puts, 256 clients",
    delays: SLOW_DISK,
    load: puts(256, 4000, 10_000),
    figure: "perSecond",
  },
  { title: "slow disk: put, 1 client", delays: SLOW_DISK, load: puts(1, 20, 80), figure: "p50Ms" },
  {
    title: "regions: puts, 256 clients",
    delays: REGIONS,
    load: puts(256, 3000, 7000),
    figure: "perSecond",
  },
  { title: "regions: put, 1 client", delays: REGIONS, load: puts(1, 3, 15), figure: "p50Ms" },
  {
    title: "regions: put of 1 MB, once a second",
    delays: REGIONS,
    load: { ...puts(1, 1, 3), valueBytes: 1_000_000, rate: 1 },
    figure: "p50Ms",
  },
  {
    title: "regions: a distant client's first put",
    delays: REGIONS,
    load: { ...puts(1, 1, 3), operation: "firstPut" },
    figure: "p50Ms",
    isClientDistant: true,
  },
  {
    title: "the leader's disk pauses: slowest put",
    delays: NETWORK_DISK,
    load: PUTS_AROUND_FAULT,
    figure: "maxMs",
    fault: "leaderDiskPauses",
  },
  {
    title: "all disks pause: slowest put",
    delays: NETWORK_DISK,
    load: PUTS_AROUND_FAULT,
    figure: "maxMs",
    fault: "allDisksPause",
  },
  // The last row, since the leader stays frozen.
  {
    title: "the leader freezes: slowest put",
    delays: NETWORK_DISK,
    load: { ...PUTS_AROUND_FAULT, operation: "retriedPut" },
    figure: "maxMs",
    fault: "leaderFreezes",
  },
];

/** What one system reached in one round. */
export interface CloudMeasurement {
  readonly row: CloudRow;
  readonly system: "Quorate" | "etcd";
  readonly figures: LoadFigures;
}

/** The median of the rounds, with its unit. */
export function formatFigure({ figure }: CloudRow, rounds: readonly LoadFigures[]): string {
  const value = median(rounds.map((one) => one[figure]));
  const failed = rounds.reduce((sum, one) => sum + one.failed, 0);
  const number = value.toLocaleString("en-US", { maximumSignificantDigits: 3 });
  return `${number}${figure === "perSecond" ? "/s" : " ms"}${failed > 0 ? `, ${failed} FAILED` : ""}`;
}

/** `measured` is in the order of the rounds. */
export function formatCloudTable(measured: readonly CloudMeasurement[]): string {
  const rows = [...Map.groupBy(measured, ({ row }) => row)].map(([row, all]) => {
    const roundsOf = (name: CloudMeasurement["system"]): LoadFigures[] =>
      all.filter(({ system }) => system === name).map(({ figures }) => figures);
    const [ours, theirs] = [roundsOf("Quorate"), roundsOf("etcd")];
    const pairs = ours.map((one, round): [number, number] => {
      const [own, other] = [one[row.figure], theirs[round]?.[row.figure] ?? Number.NaN];
      return row.figure === "perSecond" ? [own, other] : [other, own];
    });
    return [
      row.title,
      formatFigure(row, ours),
      formatFigure(row, theirs),
      formatRatio(divideRounds(pairs)),
    ];
  });
  return formatMarkdown(["emulated", "Quorate", "etcd", "ratio"], rows);
}
