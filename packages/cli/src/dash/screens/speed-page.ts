import { compactBytes, compactLatency } from "../text/format.ts";
import type { ClusterView, NodeRow } from "../../dash-state/select.ts";
import { type Graph, graphGrid } from "../widgets/graph.ts";
import { FRAME_ROWS, tableLines, panel } from "../widgets/layout.ts";
import type { Paint } from "../text/paint.ts";
import {
  commitGraph,
  readsGraph,
  requestsGraph,
  roundTripGraph,
  syncGraph,
  uncommittedGraph,
  writesGraph,
} from "../widgets/traffic-graphs.ts";
import { type ScreenModel, type ScreenSize, visibleRows } from "./model.ts";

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

/** Extra table columns for wide terminals. The width is in characters. */
const EXTRA_COLUMNS = {
  minTerminalWidth: 114,
  headings: ["LAG", "READS", "FAILED", "KEYS"],
} as const;

/**
 * The width, in characters, that the table's text needs when a busy cluster produces long numbers.
 * The rest of the terminal's width is spread over the gaps between columns.
 */
const TABLE_TEXT_WIDTH = 88;

/** The smallest height of a graph: its top and bottom borders, plus two rows of content. */
const GRAPH_MIN_ROWS = FRAME_ROWS + 2;

/**
 * Renders the dashboard's Speed page: graphs of throughput and latency, above a table of each
 * node's latencies and load.
 */
export function speedPage(
  model: ScreenModel,
  { columns, rows }: ScreenSize,
  paint: Paint,
): string[] {
  const { view } = model;
  const visibleNodes = visibleRows(model, rows - GRAPH_MIN_ROWS - FRAME_ROWS - 1);
  const tableHeight = visibleNodes.length + 1 + FRAME_ROWS;
  const columnHeadings = [
    ...HEADINGS,
    ...(columns >= EXTRA_COLUMNS.minTerminalWidth ? EXTRA_COLUMNS.headings : []),
  ];
  const cellsByRow = visibleNodes.map((row) =>
    nodeTableCells(row, view).slice(0, columnHeadings.length),
  );
  const gap = Math.max(2, Math.floor((columns - TABLE_TEXT_WIDTH) / columnHeadings.length));
  const panelHeading = { title: "Nodes", caption: "p50/p99 in ms; round trips from the leader" };
  return [
    ...graphGrid(graphsFor(view, rows - tableHeight), { columns, rows: rows - tableHeight }, paint),
    ...panel(panelHeading, { columns, rows: tableHeight }, paint, (inner) =>
      tableLines([columnHeadings, ...cellsByRow], inner.columns, paint, { gap }),
    ),
  ];
}

/** Throughput is on the left, and latency on the right. */
function graphsFor({ traffic }: ClusterView, rows: number): Graph[][] {
  if (rows < 2 * GRAPH_MIN_ROWS + 2) return [[requestsGraph(traffic), commitGraph(traffic)]];
  return [
    [writesGraph(traffic), commitGraph(traffic)],
    [readsGraph(traffic), syncGraph(traffic)],
    ...(rows < 5 * GRAPH_MIN_ROWS ? [] : [[uncommittedGraph(traffic), roundTripGraph(traffic)]]),
  ];
}

function nodeTableCells(
  { id, status, isStale, condition, lag }: NodeRow,
  view: ClusterView,
): (string | number | null)[] {
  if (status === null || isStale) return [id, condition];
  const roundTripsMs = roundTripsTo(id, view);
  const roundTripQuantileMs = (quantile: number): number | null =>
    roundTripsMs[Math.ceil(quantile * roundTripsMs.length) - 1] ?? null;
  return [
    id,
    // Show commit latency only for a leader: a former leader still reports stale values from its
    // term.
    status.role === "leader" ? formatPercentiles(status.commitP50Ms, status.commitP99Ms) : "-",
    formatPercentiles(status.persistP50Ms, status.persistP99Ms),
    formatPercentiles(roundTripQuantileMs(0.5), roundTripQuantileMs(0.99)),
    status.watches ?? 0,
    status.leases ?? 0,
    status.clientConnections,
    compactBytes(status.residentBytes),
    compactBytes(status.storageBytes),
    lag,
    status.readsServed,
    status.requestsFailed,
    status.keyCount,
  ];
}

/**
 * The round-trip times from the current leader to a node, in ascending order. Empty if the leader
 * cannot reach it.
 */
function roundTripsTo(id: string, { traffic, timeline, report }: ClusterView): number[] {
  const { leader, samples } = traffic;
  const linkEndpoints = new Set([id, leader?.nodeId]);
  const isLinkCut = report.cuts.some(
    ({ from, to }) => linkEndpoints.has(from) && linkEndpoints.has(to),
  );
  if (isLinkCut || leader?.peers.find((peer) => peer.id === id)?.connected !== true) return [];
  const leaderSinceMs = timeline.leaderPeriods.at(-1)?.atMs ?? 0;
  return samples
    .filter(({ atMs }) => atMs > leaderSinceMs)
    .flatMap(({ roundTripsMs }) => roundTripsMs.get(id) ?? [])
    .toSorted((a, b) => a - b);
}

function formatPercentiles(p50: number | null, p99: number | null): string {
  return p50 === null ? "-" : `${compactLatency(p50)}/${compactLatency(p99)}`;
}
