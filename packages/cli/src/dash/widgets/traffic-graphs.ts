import { compactCount, compactLatency } from "../text/format.ts";
import type { ClusterView } from "../../dash-state/select.ts";
import { TRAFFIC_SPAN_MS, type TrafficSample } from "../../dash-state/traffic.ts";
import type { Graph, Series } from "./graph.ts";

type Traffic = ClusterView["traffic"];
type SampleGetter = (sample: TrafficSample) => number | null;

/**
 * Traffic counts as sustained load once this many consecutive samples (two seconds) contain
 * requests.
 */
const LOAD_MIN_SAMPLES = 4;

/** Whether the samples show sustained load, as opposed to a few requests typed by hand. */
export function hasLoad({ samples }: Traffic): boolean {
  let consecutiveBusySamples = 0;
  return samples.some(({ writesPerSecond, readsPerSecond }) => {
    consecutiveBusySamples =
      (writesPerSecond ?? 0) + (readsPerSecond ?? 0) > 0 ? consecutiveBusySamples + 1 : 0;
    return consecutiveBusySamples >= LOAD_MIN_SAMPLES;
  });
}

/** Writes applied per second. */
export function writesGraph(traffic: Traffic): Graph {
  return {
    ...areaGraph(traffic, (sample) => sample.writesPerSecond),
    title: "Writes/s",
    caption: `now ${rateText(traffic.writesPerSecond)}`,
    emptyText: emptyText(traffic, "no writes"),
  };
}

/** Reads served per second, by all nodes together. */
export function readsGraph(traffic: Traffic): Graph {
  return {
    ...areaGraph(traffic, (sample) => sample.readsPerSecond),
    title: "Reads/s",
    caption: `now ${rateText(traffic.readsPerSecond)}`,
    emptyText: emptyText(traffic, "no reads"),
  };
}

/** Writes and reads in one graph, for screens without room for two. */
export function requestsGraph(traffic: Traffic): Graph {
  const { writesPerSecond, readsPerSecond } = traffic;
  return {
    ...areaGraph(traffic, (sample) =>
      sample.writesPerSecond === null && sample.readsPerSecond === null
        ? null
        : (sample.writesPerSecond ?? 0) + (sample.readsPerSecond ?? 0),
    ),
    title: "Requests/s",
    caption: `writes ${rateText(writesPerSecond)}  reads ${rateText(readsPerSecond)}`,
    emptyText: emptyText(traffic, "no requests"),
  };
}

/** Commit latency: the time from when the leader proposes an entry until the leader applies it. */
export function commitGraph(traffic: Traffic): Graph {
  const { leader } = traffic;
  return {
    ...lineGraph(
      traffic,
      (sample) => sample.commitP99Ms,
      (sample) => sample.commitP50Ms,
    ),
    title: "Commit, ms",
    caption: percentilesText(leader?.commitP50Ms ?? null, leader?.commitP99Ms ?? null),
    emptyText: emptyText(traffic, "no commits"),
  };
}

/** The time that the leader's disk takes to store entries. */
export function syncGraph(traffic: Traffic): Graph {
  const { leader } = traffic;
  return {
    ...lineGraph(
      traffic,
      (sample) => sample.persistP99Ms,
      (sample) => sample.persistP50Ms,
    ),
    title: "Disk sync, ms",
    caption: percentilesText(leader?.persistP50Ms ?? null, leader?.persistP99Ms ?? null),
    emptyText: emptyText(traffic, "no syncs"),
  };
}

/** The round-trip times between the leader and its slowest and fastest followers. */
export function roundTripGraph(traffic: Traffic): Graph {
  const roundTripGetter =
    (pick: (...values: number[]) => number): SampleGetter =>
    ({ roundTripsMs }) => {
      const measuredMs = [...roundTripsMs.values()].filter((ms) => ms !== null);
      return measuredMs.length === 0 ? null : pick(...measuredMs);
    };
  const last = traffic.samples.at(-1);
  const latestValueText = (getValue: SampleGetter): string =>
    compactLatency(last === undefined ? null : getValue(last));
  return {
    ...lineGraph(traffic, roundTripGetter(Math.max), roundTripGetter(Math.min)),
    title: "Round trip, ms",
    caption: `fastest ${latestValueText(roundTripGetter(Math.min))}  slowest ${latestValueText(roundTripGetter(Math.max))}`,
    emptyText: emptyText(traffic, "no round trips"),
  };
}

/** How many entries the leader has appended but not committed. */
export function uncommittedGraph(traffic: Traffic): Graph {
  return {
    ...areaGraph(traffic, (sample) => sample.uncommitted),
    title: "Uncommitted entries",
    caption: `now ${rateText(traffic.samples.at(-1)?.uncommitted ?? null)}`,
    emptyText: emptyText(traffic, "none"),
  };
}

type Plot = Pick<Graph, "timesMs" | "spanMs" | "series" | "minAxisTop">;

function areaGraph(traffic: Traffic, getValue: SampleGetter): Plot {
  const { samples } = traffic;
  return plot(traffic, 10, [{ values: samples.map(getValue), shape: "area", tone: "accent" }]);
}

function lineGraph(traffic: Traffic, upper: SampleGetter, lower: SampleGetter): Plot {
  const { samples } = traffic;
  return plot(traffic, 4, [
    { values: samples.map(upper), shape: "line", tone: "latency" },
    { values: samples.map(lower), shape: "line", tone: "accent" },
  ]);
}

function plot(
  { samples, spanMs = TRAFFIC_SPAN_MS }: Traffic,
  minAxisTop: number,
  series: readonly Series[],
): Plot {
  return { timesMs: samples.map(({ atMs }) => atMs), spanMs, series, minAxisTop };
}

/**
 * The text to show in an empty graph. A rate can be computed only from two or more samples, so the
 * text is "no samples yet" at first. After that, an empty graph means an idle cluster, and the text
 * is `idleText`, such as "no writes".
 */
function emptyText({ samples }: Traffic, idleText: string): string {
  return samples.some(({ readsPerSecond }) => readsPerSecond !== null)
    ? idleText
    : "no samples yet";
}

function rateText(rate: number | null): string {
  return rate === null ? "-" : compactCount(Math.round(rate), 5);
}

function percentilesText(p50: number | null, p99: number | null): string {
  return `p50 ${compactLatency(p50)}  p99 ${compactLatency(p99)}`;
}
