import { describeBytes, describeOperation } from "./describe-operation.ts";
import type { HistoryCounts, Tier, Verdict, Violation } from "../format/verdict.ts";
import type { Operation } from "../format/operation.ts";

const KEYS_SHOWN = 5;

/** The display name of each tier. A tier is one of the checker's methods for reaching a verdict. */
const TIER_NAMES: Readonly<Record<Tier, string>> = {
  witness: "the log order",
  zones: "value lifetimes",
  search: "depth-first search",
  justInTime: "just-in-time linearization",
  watch: "watch revisions",
};

const BAR_WIDTH = 36;
const OPERATION_WIDTH = 56;
const TIMELINE_ROWS_MAX = 60;

/**
 * Formats a verdict as human-readable lines, including a diagram of the operations involved. A
 * `void` verdict means that the history is unusable, and proves nothing either way.
 */
export function formatVerdict(verdict: Verdict): string {
  switch (verdict.kind) {
    case "linearizable":
      return [
        `linearizable: ${describeCounts(verdict.counts)}`,
        `decided by ${describeTiers(verdict.decidedBy)}`,
      ].join("\n");
    case "violation":
      return formatViolation(verdict);
    case "unknown":
      return [
        `unknown: ${verdict.explanation}`,
        `checked: ${describeCounts(verdict.counts)}`,
        `undecided keys: ${describeKeys(verdict.keys)}`,
      ].join("\n");
    case "void":
      return [
        `void: ${verdict.explanation}`,
        ...(verdict.operations.length === 0 ? [] : ["", ...drawTimeline(verdict.operations)]),
      ].join("\n");
  }
}

function formatViolation(verdict: Violation): string {
  const { window, writers, culprit } = verdict;
  const problemText = verdict.problem === "notLinearizable" ? "not linearizable" : verdict.problem;
  const legend =
    "· wrote a value that is read here; the violation holds wherever this write is ordered";
  return [
    `${problemText}: ${describeKeys(verdict.keys)} (shown by ${TIER_NAMES[verdict.tier]})`,
    verdict.explanation,
    "",
    ...drawTimeline(window, culprit, writers),
    ...(writers.length === 0 ? [] : [legend]),
  ].join("\n");
}

function describeKeys(keys: Violation["keys"]): string {
  const shown = keys.slice(0, KEYS_SHOWN).map((key) => describeBytes(key));
  const omittedCount = keys.length - shown.length;
  const more = omittedCount === 0 ? "" : ` and ${omittedCount} more`;
  return `${keys.length === 1 ? "key" : "keys"} ${shown.join(", ")}${more}`;
}

function describeCounts(counts: HistoryCounts): string {
  const { operations, completed, failed, indeterminate, watches, keys } = counts;
  const parts = [`${formatCount(completed)} completed`];
  if (failed > 0) parts.push(`${formatCount(failed)} failed`);
  if (indeterminate > 0) parts.push(`${formatCount(indeterminate)} with unknown outcome`);
  if (watches > 0) parts.push(plural(watches, "watch stream"));
  return `${plural(operations, "operation")} on ${plural(keys, "key")} (${parts.join(", ")})`;
}

function describeTiers(decidedBy: Readonly<Partial<Record<Tier, number>>>): string {
  const tiers: readonly Tier[] = ["witness", "zones", "search", "justInTime", "watch"];
  const parts = tiers.flatMap((tier) => {
    const groups = decidedBy[tier] ?? 0;
    if (groups === 0) return [];
    const noun = tier === "watch" ? "stream" : "group of keys";
    return [`${TIER_NAMES[tier]} (${plural(groups, noun)})`];
  });
  return parts.length === 0 ? "nothing: no key was touched" : parts.join(", ");
}

function plural(number: number, noun: string): string {
  if (number === 1) return `1 ${noun}`;
  return `${formatCount(number)} ${noun === "group of keys" ? "groups of keys" : `${noun}s`}`;
}

/** Adds thousands separators, independently of the locale. */
function formatCount(number: number): string {
  return String(number).replace(/\B(?=(?:\d{3})+$)/gu, ",");
}

/** One row of the timeline. */
interface TimelineRow {
  readonly operation: Operation;
  readonly label: string;
}

/**
 * Draws operations as a table, each with a bar from its call to its return. Overlapping operations
 * may have happened in either order. Bars preserve the order of calls and returns, but are not to
 * scale. Times are in µs since the first call.
 * - `✗` marks the `culprit`: the operation that fits in no valid order.
 * - `·` marks the `writers`: additional operations that wrote the values read by `operations`.
 * - `▸` ends the bar of an operation that never returned.
 */
function drawTimeline(
  operations: readonly Operation[],
  culprit: Operation | null = null,
  writers: readonly Operation[] = [],
): string[] {
  const lines = operations.slice(0, TIMELINE_ROWS_MAX).map((operation, at) => ({
    operation,
    label: `${operation === culprit ? "✗" : " "} ${rowLabel(at)}`,
  }));
  for (const operation of writers.slice(0, TIMELINE_ROWS_MAX)) {
    lines.push({ operation, label: "  ·" });
  }
  lines.sort((a, b) => a.operation.call - b.operation.call);
  const drawn = drawRows(lines);
  const omittedCount = operations.length + writers.length - lines.length;
  return omittedCount === 0 ? drawn : [...drawn, `  and ${omittedCount} more operations`];
}

function rowLabel(at: number): string {
  const letter = String.fromCodePoint(65 + (at % 26));
  return at < 26 ? letter : `${letter}${Math.floor(at / 26)}`;
}

function drawRows(lines: readonly TimelineRow[]): string[] {
  const columnOf = timeColumns(lines.map(({ operation }) => operation));
  const firstCallTime = Math.min(...lines.map(({ operation }) => operation.call));
  const table = lines.map(({ label, operation }) => {
    const end = returnTimeOf(operation);
    const times = [operation.call - firstCallTime, end === Infinity ? null : end - firstCallTime];
    return [label, operation.client, describeShort(operation), ...times.map(formatTime)];
  });
  const heading = ["", "client", "operation", "call", "return"];
  const widths = heading.map((name, column) =>
    Math.max(name.length, ...table.map((cells) => cells[column]?.length ?? 0)),
  );
  const formatRow = (cells: readonly string[], bar: string): string => {
    const padded = cells.map((cell, column) => {
      const width = widths[column] ?? 0;
      return column >= 3 ? cell.padStart(width) : cell.padEnd(width);
    });
    return `${padded.join("  ")}  ${bar}`.trimEnd();
  };
  const rows = lines.map(({ operation }, at) =>
    formatRow(table[at] ?? [], drawBar(operation, columnOf)),
  );
  return [formatRow(heading, ""), ...rows];
}

function describeShort(operation: Operation): string {
  const text = describeOperation(operation);
  return text.length <= OPERATION_WIDTH ? text : `${text.slice(0, OPERATION_WIDTH - 1)}…`;
}

/** When the operation returned, or Infinity if its outcome is unknown (`info`, as in Jepsen). */
function returnTimeOf(operation: Operation): number {
  return operation.outcome === "info" ? Infinity : operation.return;
}

function formatTime(time: number | null): string {
  if (time === null) return "?";
  return Number.isInteger(time) ? `${time}` : time.toFixed(1);
}

/** Maps each time to a column, evenly spaced and in order. */
function timeColumns(operations: readonly Operation[]): (time: number) => number {
  const times = operations.flatMap((operation) => [operation.call, returnTimeOf(operation)]);
  const distinctTimes = [...new Set(times.filter((time) => time !== Infinity))].sort(
    (a, b) => a - b,
  );
  const lastTimeIndex = Math.max(1, distinctTimes.length - 1);
  const columns = new Map(
    distinctTimes.map((time, at) => [time, Math.round((at * (BAR_WIDTH - 1)) / lastTimeIndex)]),
  );
  return (time) => columns.get(time) ?? BAR_WIDTH;
}

function drawBar(operation: Operation, columnOf: (time: number) => number): string {
  const from = columnOf(operation.call);
  const end = returnTimeOf(operation);
  const to = columnOf(end);
  if (end !== Infinity && to <= from) return `${" ".repeat(from)}│`;
  const line = "─".repeat(Math.max(0, to - from - 1));
  return `${" ".repeat(from)}├${line}${end === Infinity ? "▸" : "┤"}`;
}
