import { bytes, milliseconds } from "../format.ts";
import { grid } from "../widgets/grid.ts";
import type { Paint } from "../widgets/paint.ts";
import { rule } from "../widgets/rule.ts";
import { trafficLines } from "../widgets/traffic-lines.ts";
import { type ScreenModel, type ScreenSize, visibleRows } from "./overview.ts";

const HEADINGS = [
  "NODE",
  "COMMIT",
  "SYNC",
  "ROUND TRIP",
  "WATCHES",
  "LEASES",
  "CLIENTS",
  "MEMORY",
  "DISK",
];

/** Throughput, and each node's latencies and load. */
export function speedPage(
  model: ScreenModel,
  { columns, rows }: ScreenSize,
  paint: Paint,
): string[] {
  const { view } = model;
  const top = [
    rule("Traffic", "last 30 s", columns, paint),
    ...trafficLines(view, columns, paint),
    rule("Nodes", "p50/p99 in ms; round trips from the leader", columns, paint),
  ];
  const lines = visibleRows(model, rows - top.length - 1).map(
    ({ id, status, isStale, condition }) => {
      if (status === null || isStale) return [id, condition];
      const trips = view.traffic.samples
        .flatMap(({ roundTripsMs }) => roundTripsMs.get(id) ?? [])
        .toSorted((a, b) => a - b);
      const tripAt = (part: number): number | null =>
        trips[Math.ceil(part * trips.length) - 1] ?? null;
      return [
        id,
        pair(status.commitP50Ms, status.commitP99Ms),
        pair(status.persistP50Ms, status.persistP99Ms),
        pair(tripAt(0.5), tripAt(0.99)),
        status.watches ?? 0,
        status.leases ?? 0,
        status.clientConnections,
        bytes(status.residentBytes),
        bytes(status.storageBytes),
      ];
    },
  );
  return [...top, ...grid([HEADINGS, ...lines], columns, paint)];
}

function pair(p50: number | null, p99: number | null): string {
  return p50 === null ? "-" : `${milliseconds(p50)}/${milliseconds(p99)}`;
}
