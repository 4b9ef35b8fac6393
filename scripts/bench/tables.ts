import { median, ratioOf, scoreOf } from "./report.ts";
import type { Measurement } from "./run.ts";
import { WORKLOADS } from "./workloads.ts";

const LEGEND =
  "Each figure is the median of the rounds. So is a ratio, which can therefore differ from the " +
  "quotient of its row. The range of the rounds follows it. Above 1, Quorate is better.";

/**
 * Markdown for docs/reference/performance.md: a table for each system that the first is compared with.
 * Beside etcd, the system `etcd-api` is a column of etcd's table instead.
 */
export function tablesOf(measured: readonly Measurement[], systems: readonly string[]): string {
  const [ours = "", ...others] = systems;
  const hasApiColumn = others.includes("etcd") && others.includes("etcd-api");
  const tables = others
    .filter((theirs) => !(hasApiColumn && theirs === "etcd-api"))
    .map((theirs) => tableOf(measured, ours, theirs, hasApiColumn && theirs === "etcd"));
  return [...tables, LEGEND].join("\n\n");
}

function tableOf(
  measured: readonly Measurement[],
  ours: string,
  theirs: string,
  hasApiColumn: boolean,
): string {
  const compared = hasApiColumn ? [ours, "etcd-api"] : [ours];
  const rows = WORKLOADS.flatMap(({ name, title }) => {
    const of = (system: string): Measurement[] =>
      measured.filter((one) => one.workload === name && one.system === system);
    const [own, other] = [of(ours), of(theirs)];
    if (own.length === 0 || other.length === 0) return [];
    const ratios = compared.map((system) => ratioCellOf(of(system), other));
    return [[title, cellOf(own), p99CellOf(own), cellOf(other), p99CellOf(other), ...ratios]];
  });
  const headings = ["Quorate", "p99", theirs, "p99", "ratio"];
  if (hasApiColumn) headings.push("ratio through the etcd API");
  return [["workload", ...headings], ["---", ...headings.map(() => "--:")], ...rows]
    .map((cells) => `| ${cells.join(" | ")} |`)
    .join("\n");
}

function ratioCellOf(own: readonly Measurement[], other: readonly Measurement[]): string {
  const { median: middle, least, most } = ratioOf(own, other);
  return `${middle.toFixed(2)} (${least.toFixed(2)} to ${most.toFixed(2)})`;
}

/** Empty for a workload that is not judged by its rate. */
function p99CellOf(measured: readonly Measurement[]): string {
  if (measured.some((one) => scoreOf(one).unit !== "/s")) return "";
  const p99Ms = median(measured.map(({ figures }) => figures.p99Ms));
  return `${p99Ms.toLocaleString("en-US", { maximumSignificantDigits: 2 })} ms`;
}

function cellOf(measured: readonly Measurement[]): string {
  const scores = measured.map((one) => scoreOf(one));
  const value = median(scores.map((score) => score.value));
  return `${value.toLocaleString("en-US", { maximumSignificantDigits: 3 })}${scores[0]?.unit}`;
}
