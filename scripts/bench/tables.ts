import { median, computeRatio, computeScore, formatRatio } from "./report.ts";
import type { Measurement } from "./run.ts";
import { WORKLOADS } from "./workloads.ts";

export const LEGEND =
  "Each figure is the median of the rounds, and a ratio is the " +
  "quotient of its row. The range of the rounds follows it. Above 1, Quorate is better.";

/**
 * Markdown for docs/reference/performance.md: one table for each system that the first is compared
 * with. If both `etcd` and `etcd-api` were measured, `etcd-api` becomes a column in etcd's table
 * instead.
 */
export function formatTables(measured: readonly Measurement[], systems: readonly string[]): string {
  const [ours = "", ...others] = systems;
  const hasApiColumn = others.includes("etcd") && others.includes("etcd-api");
  const tables = others
    .filter((theirs) => !(hasApiColumn && theirs === "etcd-api"))
    .map((theirs) => formatTable(measured, ours, theirs, hasApiColumn && theirs === "etcd"));
  return [...tables, LEGEND].join("\n\n");
}

function formatTable(
  measured: readonly Measurement[],
  ours: string,
  theirs: string,
  hasApiColumn: boolean,
): string {
  const compared = hasApiColumn ? [ours, "etcd-api"] : [ours];
  const rows = WORKLOADS.flatMap(({ name, title }) => {
    const resultsFor = (system: string): Measurement[] =>
      measured.filter((one) => one.workload === name && one.system === system);
    const [own, other] = [resultsFor(ours), resultsFor(theirs)];
    if (own.length === 0 || other.length === 0) return [];
    const ratios = compared
      .map((system) => resultsFor(system))
      .map((results) => (results.length === 0 ? "" : formatRatio(computeRatio(results, other))));
    return [
      [title, formatScore(own), formatTail(own), formatScore(other), formatTail(other), ...ratios],
    ];
  });
  const headings = ["Quorate", "p99; slowest", theirs, "p99; slowest", "ratio"];
  if (hasApiColumn) headings.push("ratio through the etcd API");
  return formatMarkdown(["workload", ...headings], rows);
}

/** A table whose columns after the first hold figures. */
export function formatMarkdown(
  headings: readonly string[],
  rows: readonly (readonly string[])[],
): string {
  return [headings, headings.map((_, at) => (at === 0 ? "---" : "--:")), ...rows]
    .map((cells) => `| ${cells.join(" | ")} |`)
    .join("\n");
}

/** Empty for a workload whose score is not a throughput. */
function formatTail(measured: readonly Measurement[]): string {
  if (measured.some((one) => computeScore(one).unit !== "/s")) return "";
  const tailMs = (["p99Ms", "maxMs"] as const).map((name) =>
    median(measured.map(({ figures }) => figures[name])).toLocaleString("en-US", {
      maximumSignificantDigits: 2,
    }),
  );
  return `${tailMs.join("; ")} ms`;
}

function formatScore(measured: readonly Measurement[]): string {
  const scores = measured.map((one) => computeScore(one));
  const value = median(scores.map((score) => score.value));
  return `${value.toLocaleString("en-US", { maximumSignificantDigits: 3 })}${scores[0]?.unit}`;
}
