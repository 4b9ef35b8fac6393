import type { ChaosEvidence } from "./verdict.ts";
import { checkedOperations, findProblems } from "./verdict.ts";

/** One row of the table of faults. */
interface FaultRow {
  readonly kind: string;
  readonly shape: string;
  readonly fired: number;
  /** Injected, but without an observed effect. */
  readonly idle: number;
  /** The time from the fault's onset until a write sent after the onset was acknowledged. */
  readonly servedAfterMs: { readonly median: number; readonly max: number } | null;
  /** The longest time from the fault's onset until its nodes were back. */
  readonly lastedMaxMs: number | null;
  /** The observed effect of the latest injection, or why there was none. */
  readonly note: string;
}

/** The result as text. */
export function formatReport(evidence: ChaosEvidence): string {
  const problems = findProblems(evidence);
  const rows = faultRows(evidence);
  const { counts, etcdCounts, workedMs, final } = evidence;
  const checked = checkedOperations(evidence);
  const lines = [
    `chaos: seed ${evidence.seed}, ${evidence.nodes} nodes, ${formatDuration(workedMs)} of load, ` +
      `links cut by ${evidence.network}`,
    "",
    ...formatTable(rows),
    "",
    `operations  ${checked} checked in ${evidence.segments.length} histories; of ` +
      `${counts.operations} tried: ${counts.ok} ok, ${counts.failed} failed, ` +
      `${counts.unknown} unknown`,
    `etcd's API  ${etcdCounts.operations} of those tried, ${etcdCounts.ok} ok`,
    `throughput  ${((counts.ok * 1000) / Math.max(1, workedMs)).toFixed(0)} a second; the longest ` +
      `time without an acknowledged write: ${formatDuration(evidence.longestGapMs)}`,
    `in the end  ${formatFinal(final)}`,
  ];
  for (const problem of problems) lines.push(`PROBLEM     ${problem}`);
  lines.push(
    problems.length === 0
      ? `all is well: ${countFired(evidence)} faults took effect, every history is linearizable, ` +
          "nothing acknowledged was lost"
      : "FAILED",
  );
  return lines.join("\n");
}

/** The result as JSON. */
export function toJsonReport(evidence: ChaosEvidence): Record<string, unknown> {
  const problems = findProblems(evidence);
  const verdicts = evidence.segments.map(({ verdict, checkMs, path }) => ({
    kind: verdict.kind,
    completed: verdict.counts.completed,
    indeterminate: verdict.counts.indeterminate,
    checkMs: Math.round(checkMs),
    path,
  }));
  return {
    ok: problems.length === 0,
    problems,
    seed: evidence.seed,
    nodes: evidence.nodes,
    network: evidence.network,
    workedMs: Math.round(evidence.workedMs),
    checkedOperations: checkedOperations(evidence),
    counts: evidence.counts,
    etcdCounts: evidence.etcdCounts,
    operationsPerSecond: Math.round((evidence.counts.ok * 1000) / Math.max(1, evidence.workedMs)),
    longestGapMs: Math.round(evidence.longestGapMs),
    faultsFired: countFired(evidence),
    faults: faultRows(evidence),
    histories: verdicts,
    comparison: evidence.final?.comparison ?? null,
    lost: evidence.final?.losses.length ?? null,
  };
}

/** How many faults took effect. */
function countFired({ records }: Pick<ChaosEvidence, "records">): number {
  return records.filter(({ outcome }) => outcome.kind === "fired").length;
}

function faultRows({ wanted, records }: ChaosEvidence): FaultRow[] {
  return wanted.map(({ fault: { kind, shape }, impossible }) => {
    const matching = records.filter(({ fault }) => fault.kind === kind && fault.shape === shape);
    const effective = matching.filter(({ outcome }) => outcome.kind === "fired");
    const served = effective.flatMap(({ recovery }) => recovery.servedAfterMs ?? []);
    return {
      kind,
      shape,
      fired: effective.length,
      idle: matching.length - effective.length,
      servedAfterMs: medianAndMax(served),
      lastedMaxMs:
        medianAndMax(effective.map(({ onsetMs, endMs }) => Math.round(endMs - onsetMs)))?.max ??
        null,
      note:
        impossible === null ? describeLastOutcome(matching) : `not possible here: ${impossible}`,
    };
  });
}

function describeLastOutcome(records: ChaosEvidence["records"]): string {
  const last = records.findLast(({ outcome }) => outcome.kind === "fired") ?? records.at(-1);
  if (last === undefined) return "never scheduled";
  switch (last.outcome.kind) {
    case "fired":
      return last.outcome.effect;
    case "idle":
      return `without effect: ${last.outcome.why}`;
    case "postponed":
      return "";
  }
}

function medianAndMax(values: readonly number[]): { median: number; max: number } | null {
  const sorted = values.toSorted((a, b) => a - b);
  const median = sorted[Math.floor(sorted.length / 2)];
  const max = sorted.at(-1);
  return median === undefined || max === undefined ? null : { median, max };
}

const NOTE_MAX = 60;

function formatTable(rows: readonly FaultRow[]): string[] {
  const head = ["fault", "fired", "idle", "served after, median", "max", "back after", "seen"];
  const cells = rows.map((row) => [
    `${row.kind} ${row.shape}`,
    String(row.fired),
    String(row.idle),
    row.servedAfterMs === null ? "-" : formatDuration(row.servedAfterMs.median),
    row.servedAfterMs === null ? "-" : formatDuration(row.servedAfterMs.max),
    row.lastedMaxMs === null ? "-" : formatDuration(row.lastedMaxMs),
    row.note.length > NOTE_MAX && row.fired > 0 ? `${row.note.slice(0, NOTE_MAX - 1)}…` : row.note,
  ]);
  const widths = head.map((title, at) =>
    Math.max(title.length, ...cells.map((row) => row[at]?.length ?? 0)),
  );
  return [head, ...cells].map((row) =>
    row
      .map((cell, at) => {
        const width = widths[at] ?? 0;
        const isText = at === 0 || at === row.length - 1;
        return isText ? cell.padEnd(width) : cell.padStart(width);
      })
      .join("  ")
      .trimEnd(),
  );
}

function formatFinal(final: ChaosEvidence["final"]): string {
  if (final === null) return "not reached";
  const { losses, unread, comparison } = final;
  const nodes =
    comparison.kind === "equal"
      ? `all nodes have the same state at entry ${comparison.lastApplied}`
      : comparison.kind;
  return `${losses.length} acknowledged writes lost, ${unread} keys not readable; ${nodes}`;
}

function formatDuration(ms: number): string {
  return ms < 1000 ? `${ms.toFixed(0)} ms` : `${(ms / 1000).toFixed(1)} s`;
}
