import { formatInput } from "./input-text.ts";
import type { FuzzRun } from "./fuzz-run.ts";
import type { Finding } from "./target.ts";

/** The information in a report apart from the statistics. */
export interface ReportContext {
  readonly seed: string;
  readonly workers: number;
  readonly isInterrupted: boolean;
  /** Targets that accepted no input, so the run proves nothing about them. */
  readonly idle: readonly string[];
}

export function summaryLine(run: FuzzRun, limitMs: number): string {
  const figures = [...run.figures().values()];
  const executions = figures.reduce((sum, stats) => sum + stats.executions, 0);
  const leftS = Math.max(0, (limitMs - run.elapsedMs) / 1000);
  return [
    `${executions} inputs`,
    `${((executions / run.elapsedMs) * 1000).toFixed(0)}/s`,
    `${figures.length} targets`,
    `${run.findings.length} findings`,
    `${leftS.toFixed(0)} s left`,
  ].join(" · ");
}

/** Formats a finding: the failure, the input, and the command that reproduces it. */
export function describeFinding({ target, seed, what, stack, input }: Finding): string {
  const hex = formatInput(input);
  return [
    `${target}, seed ${seed}: ${what}`,
    ...(stack === null ? [] : [stack]),
    `input: ${hex === "" ? "(empty)" : hex}`,
    `replay it: ${replayCommand(target, hex)}`,
  ].join("\n");
}

export function reportText(run: FuzzRun, context: ReportContext): string {
  const { seed, workers, idle, isInterrupted } = context;
  const lines = [`seed ${seed}, ${workers} threads, ${(run.elapsedMs / 1000).toFixed(1)} s`];
  lines.push(`  ${"target".padEnd(20)}${cells(["inputs", "a second", "accepted", "corpus"])}`);
  for (const [name, { executions, accepted, corpus, spentMs }] of run.figures()) {
    const rate = spentMs === 0 ? 0 : (executions / spentMs) * 1000;
    const share = `${executions === 0 ? 0 : ((accepted / executions) * 100).toFixed(0)} %`;
    lines.push(`  ${name.padEnd(20)}${cells([executions, rate.toFixed(0), share, corpus])}`);
  }
  if (idle.length > 0) lines.push(`proves too little: nothing was accepted: ${idle.join(", ")}`);
  if (isInterrupted) lines.push("interrupted");
  const { length } = run.findings;
  lines.push(length === 0 ? "nothing broke" : `${length} findings`);
  return lines.join("\n");
}

export function reportJson(run: FuzzRun, context: ReportContext): string {
  const { seed, workers, idle, isInterrupted } = context;
  const findings = run.findings.map((finding) => {
    const input = formatInput(finding.input);
    return { ...finding, input, replay: replayCommand(finding.target, input) };
  });
  return JSON.stringify({
    ok: findings.length === 0 && idle.length === 0 && !isInterrupted,
    interrupted: isInterrupted,
    seed,
    workers,
    elapsedMs: run.elapsedMs,
    targets: Object.fromEntries(run.figures()),
    idle,
    findings,
  });
}

function cells(texts: readonly (string | number)[]): string {
  return texts.map((text) => String(text).padStart(10)).join("");
}

function replayCommand(target: string, hex: string): string {
  return `npm run fuzz -- --target ${target} --input '${hex}'`;
}
