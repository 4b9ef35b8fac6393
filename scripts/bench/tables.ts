import { median, ratioOf, scoreOf } from "./report.ts";
import type { Measurement } from "./run.ts";
import { WORKLOADS } from "./workloads.ts";

const LEGEND =
  "Each figure is the median of the rounds. So is a ratio, which can therefore differ from the " +
  "quotient of its row. Above 1, Quorate is better.";

/** Markdown for docs/reference/performance.md: a table for each system that the first is compared with. */
export function tablesOf(measured: readonly Measurement[], systems: readonly string[]): string {
  const [ours = "", ...others] = systems;
  return [...others.map((theirs) => tableOf(measured, ours, theirs)), LEGEND].join("\n\n");
}

function tableOf(measured: readonly Measurement[], ours: string, theirs: string): string {
  const rows = WORKLOADS.flatMap(({ name, title }) => {
    const of = (system: string): Measurement[] =>
      measured.filter((one) => one.workload === name && one.system === system);
    const [own, other] = [of(ours), of(theirs)];
    if (own.length === 0 || other.length === 0) return [];
    return [[title, cellOf(own), cellOf(other), ratioOf(own, other).median.toFixed(2)]];
  });
  return [["workload", "Quorate", theirs, "median ratio"], ["---", "--:", "--:", "--:"], ...rows]
    .map((cells) => `| ${cells.join(" | ")} |`)
    .join("\n");
}

function cellOf(measured: readonly Measurement[]): string {
  const scores = measured.map((one) => scoreOf(one));
  const value = median(scores.map((score) => score.value));
  return `${value.toLocaleString("en-US", { maximumSignificantDigits: 3 })}${scores[0]?.unit}`;
}
