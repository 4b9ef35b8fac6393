import { randomInt } from "node:crypto";
import { copyFileSync, existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join, resolve } from "node:path";

import { persistFile } from "@quorate/wire/files";
import { RequestError } from "@quorate/client/lib";
import { Option } from "commander";

import { explainDenial } from "../../connection/denial.ts";
import { requireMonitorPermission } from "../../cluster/observation/require-monitor.ts";
import { connect } from "../../connection/connect.ts";
import { isSettled } from "../../cluster/health/cluster-progress.ts";
import { describeHealth } from "../../cluster/reports/cluster-wording.ts";
import { repairCommands } from "../../cluster/health/missing-nodes.ts";
import { ClusterMonitor } from "../../cluster/observation/cluster-monitor.ts";
import type { CommandLine } from "../../input/command-line.ts";
import { durationArgument, wholeNumberArgument } from "../../input/command-line.ts";
import type { CommandContext } from "../../input/context.ts";
import { formatDuration } from "../../shell/durations.ts";
import { withFileErrors } from "../../shell/file-failure.ts";
import { CommandError } from "../../shell/errors.ts";
import { exitCodeOf } from "../../shell/exit-codes.ts";
import { expandTilde } from "../../input/input-file.ts";
import {
  makePrivateDirectory,
  removeIfEmpty,
} from "../../local-cluster/folders/state-directory.ts";
import type { Target } from "../../cluster/target.ts";
import { ProgressLine } from "../../output/progress-line.ts";
import { observeTarget } from "../../target/observed-cluster.ts";
import {
  faultLine,
  verifyReportJsonFields,
  verifyReportLines,
} from "../../verify/verify-report.ts";
import { resolveTarget } from "../../target/resolve-target.ts";
import type { FaultKind, FaultTarget } from "../../verify/faults/fault-kind.ts";
import { KillFault, PauseFault } from "../../verify/faults/process-faults.ts";
import { PartitionFault } from "../../verify/faults/partition.ts";
import { verifyCluster, type VerifyPhase, type VerifyReport } from "../../verify/verify-run.ts";
import { scaleIfSlow } from "../../connection/connection-settings.ts";

const EXAMPLES = `
Examples:
  quorate verify --duration 60s --faults kill,pause,partition --clients 16
  quorate verify --faults none --rate 200      only reads and writes
  quorate verify --seed 7 --history run.ndjson
  quorate verify --endpoints 10.0.0.1:7001,10.0.0.2:7001 --faults partition

The run uses its own keys, and deletes them at the end. kill and pause need a local cluster, and
partition needs nodes started with --allow-faults. All faults are healed at the end, even after
Ctrl-C.
Exit code 0: every reply was correct, no acknowledged write was lost, and every fault took effect.
8: a check failed; the history and the nodes' logs are kept.
1: the run did not start, because the cluster is unhealthy or a fault cannot be injected.
10: the user lacks the role monitor, or may not read and write the prefix verify-.
`;

const FAULT_FACTORIES: Readonly<Record<string, () => FaultKind>> = {
  kill: () => new KillFault(),
  pause: () => new PauseFault(),
  partition: () => new PartitionFault(),
};

interface VerifyFlags {
  readonly duration: number | null;
  /** Null selects every fault that the target supports. */
  readonly faults: readonly string[] | null;
  readonly clients: number;
  readonly rate: number;
  readonly minRate: number | null;
  readonly seed?: number;
  readonly history?: string;
}

/**
 * The maximum number of operations in one run. The linearizability checker holds the history (the
 * record of all operations) in memory.
 */
const OPERATIONS_MAX = 500_000;

const DEFAULT_DURATION_MS = 60_000;
/**
 * The longest default duration of a run. A cluster in slow mode (`quorate up --slow`) needs this
 * long for each kind of fault and the election that follows.
 */
const SLOW_DURATION_MS = 180_000;
const DEFAULT_MIN_OPS_PER_SECOND = 10;
const STATUS_UPDATES_PER_SECOND = 10;
/** Upper bound for a random seed, which should be short enough to retype. */
const SEED_MAX = 999_999_999;
/**
 * Before a run, the command waits for all members to catch up with the leader. The command gives up
 * if the members make no progress for this long.
 */
const STALL_TIMEOUT_MS = 10_000;
const REQUEST_TIMEOUT_MS = 1_000;

function faultsArgument(text: string): readonly string[] {
  const names = text === "none" ? [] : text.split(",").map((name) => name.trim());
  const unknownName = names.find((name) => !Object.hasOwn(FAULT_FACTORIES, name));
  if (unknownName === undefined) return [...new Set(names)];
  throw new CommandError("usage", `unknown fault "${unknownName}"`, {
    why: [`faults: ${Object.keys(FAULT_FACTORIES).join(", ")}; or none`],
    try: ["quorate verify --faults kill,pause,partition"],
  });
}

/**
 * The faults that `--faults` names, or all supported ones. Throws if a named one is unsupported.
 */
function chooseFaults(flags: VerifyFlags, target: FaultTarget): FaultKind[] {
  const kinds = (flags.faults ?? Object.keys(FAULT_FACTORIES)).flatMap(
    (name) => FAULT_FACTORIES[name]?.() ?? [],
  );
  if (flags.faults === null) return kinds.filter((kind) => kind.checkSupported(target) === true);
  for (const kind of kinds) {
    const trueOrReason = kind.checkSupported(target);
    if (trueOrReason === true) continue;
    const supportedKinds = kinds.filter((other) => other.checkSupported(target) === true);
    const names =
      supportedKinds.length === 0 ? "none" : supportedKinds.map(({ name }) => name).join(",");
    throw new CommandError("failed", `${kind.name} is not possible here`, {
      why: [trueOrReason],
      try: [`quorate verify --faults ${names}`],
    });
  }
  return kinds;
}

interface TargetConnection {
  readonly target: FaultTarget;
  close(): Promise<void>;
}

/**
 * Throws if the user lacks a permission that the run needs. Otherwise the cluster could deny every
 * write, and the run would pass without testing anything.
 */
async function requireAccess({ options }: CommandContext, target: Target): Promise<void> {
  await requireMonitorPermission(target, "verify");
  await using client = connect({ endpoints: target.endpoints, timeoutMs: options.timeoutMs });
  // Test write permission with a delete whose condition is never true, so that nothing changes.
  // Errors other than a denial are ignored here, because the run itself detects them.
  await client
    .delete("verify-", { ifRevision: Number.MAX_SAFE_INTEGER })
    .catch((error: unknown) => {
      const denied = error instanceof RequestError ? explainDenial(error, target) : null;
      if (denied !== null) throw denied;
    });
}

/**
 * Connects to all members, and waits until the cluster is healthy and every member has caught up
 * with the leader.
 */
async function openTarget(
  context: CommandContext,
  selectedTarget: Target,
): Promise<TargetConnection> {
  const { nodes } = await observeTarget(context, selectedTarget);
  if (selectedTarget.credentialsSource !== undefined) await requireAccess(context, selectedTarget);
  const endpoints = nodes.map(({ address }) => address);
  const monitor = new ClusterMonitor({ ...selectedTarget, endpoints }, STATUS_UPDATES_PER_SECOND);
  const client = connect({
    endpoints,
    timeoutMs: scaleIfSlow(REQUEST_TIMEOUT_MS),
    clientName: "quorate-verify",
  });
  const close = async (): Promise<void> => {
    await Promise.all([monitor.close(), client.close()]);
  };
  const { result } = await monitor.untilOrStalled(
    (report) => (isSettled(report) ? true : null),
    { stallMs: scaleIfSlow(STALL_TIMEOUT_MS), totalMs: null },
    null,
  );
  if (result === null) {
    const lastReport = monitor.report();
    await close();
    throw new CommandError("failed", "the cluster is not healthy: the run was not started", {
      why: [describeHealth(lastReport).text],
      try: [...repairCommands(lastReport.nodes), "quorate why"],
    });
  }
  const allowsNetworkFaults = monitor
    .report()
    .nodes.every(({ answer }) => answer.kind === "answered" && answer.status.faultsAllowed);
  return {
    target: { nodes, cluster: selectedTarget.cluster, allowsNetworkFaults, monitor, client },
    close,
  };
}

/** The requested rate, lowered if the run would exceed the checker's limit on operations. */
function cappedRatePerSecond(context: CommandContext, rate: number, durationMs: number): number {
  const maxRate = Math.max(1, Math.floor((OPERATIONS_MAX * 1_000) / durationMs));
  if (rate !== 0 && rate <= maxRate) return rate;
  const reason = `the checker handles at most ${OPERATIONS_MAX.toLocaleString("en")} operations`;
  if (rate !== 0) {
    context.printer.note(`Rate limited to ${maxRate} operations per second: ${reason}.`);
  }
  return maxRate;
}

/**
 * Creates the folder for the files that help to debug a failed run: the history of operations and
 * the nodes' logs.
 */
function createEvidenceFolder(context: CommandContext, { cluster }: Target): string {
  if (cluster === null) return mkdtempSync(join(tmpdir(), "quorate-verify-"));
  const stamp = new Date().toISOString().replace(/[:.]/gu, "-");
  const folder = join(context.stateRoot, cluster.name, "verify", `${stamp}-${process.pid}`);
  makePrivateDirectory(folder);
  return folder;
}

function removeEvidenceFolder(folder: string): void {
  rmSync(folder, { recursive: true, force: true });
  if (basename(dirname(folder)) === "verify") removeIfEmpty(dirname(folder));
}

function persistHistory(path: string): void {
  withFileErrors(path, "written", () => persistFile(path));
}

function copyNodeLogs(folder: string, { cluster }: Target): void {
  for (const { id, logPath } of cluster?.nodes() ?? []) {
    if (!existsSync(logPath)) continue;
    const copy = join(folder, `${id}.log`);
    copyFileSync(logPath, copy);
    persistFile(copy);
  }
}

function phaseText(
  phase: VerifyPhase,
  durationMs: number,
  describeActiveFault: () => string,
): () => string {
  switch (phase.kind) {
    case "working":
      return () => {
        const { elapsedMs, counts } = phase.progress();
        const time = `${(elapsedMs / 1_000).toFixed(1)}/${(durationMs / 1_000).toFixed(0)} s`;
        const countsText = `${counts.ok} ok, ${counts.failed} failed, ${counts.unknown} unknown`;
        return `  ${time}  ${countsText}  ${describeActiveFault()}`;
      };
    case "readingBack":
      return () => "  reading all keys back and comparing the nodes …";
    case "checking":
      return () => "  checking the history …";
  }
}

async function runVerify(
  context: CommandContext,
  flags: VerifyFlags,
  selectedTarget: Target,
  historyPath: string,
): Promise<{ readonly report: VerifyReport; readonly seed: number }> {
  const { printer, stderr, options } = context;
  const connection = await openTarget(context, selectedTarget);
  const { target } = connection;
  const progressLine = new ProgressLine(stderr, options.quiet);
  const durationMs = flags.duration ?? Math.min(scaleIfSlow(DEFAULT_DURATION_MS), SLOW_DURATION_MS);
  const seed = flags.seed ?? randomInt(SEED_MAX);
  try {
    const faults = chooseFaults(flags, target);
    const names = faults.length === 0 ? "no faults" : faults.map(({ name }) => name).join(", ");
    const durationText = formatDuration(durationMs);
    printer.note(`${flags.clients} clients for ${durationText}, ${names}; seed ${seed}`);
    let activeFaultText = "";
    const report = await verifyCluster({
      target,
      faults,
      durationMs,
      clients: flags.clients,
      seed,
      ratePerSecond: cappedRatePerSecond(context, flags.rate, durationMs),
      okPerSecondMin: flags.minRate ?? DEFAULT_MIN_OPS_PER_SECOND / scaleIfSlow(1),
      historyPath,
      signal: context.interrupts.enableGracefulStop(),
      onFault: (record, stage) => {
        activeFaultText =
          stage === "tried" && record.event.kind === "happened" ? record.event.text : "";
        progressLine.printAbove(() => printer.note(faultLine(record, stage)));
      },
      onPhase: (phase) => progressLine.show(phaseText(phase, durationMs, () => activeFaultText)),
    });
    return { report, seed };
  } finally {
    progressLine.end();
    await connection.close();
  }
}

async function verify(context: CommandContext, flags: VerifyFlags): Promise<number> {
  const selectedTarget = resolveTarget(context);
  const folder = createEvidenceFolder(context, selectedTarget);
  const historyPath =
    flags.history === undefined
      ? join(folder, "history.ndjson")
      : resolve(expandTilde(flags.history));
  let keepsEvidence = false;
  try {
    const { report, seed } = await runVerify(context, flags, selectedTarget, historyPath);
    keepsEvidence = report.problems.length > 0;
    if (keepsEvidence) copyNodeLogs(folder, selectedTarget);
    const { printer } = context;
    const keptHistoryPath = keepsEvidence || flags.history !== undefined ? historyPath : null;
    for (const text of verifyReportLines(report, printer.paint)) printer.line(text);
    if (keptHistoryPath !== null) {
      persistHistory(keptHistoryPath);
      printer.line(`history  ${keptHistoryPath}`);
    }
    if (keepsEvidence && selectedTarget.cluster !== null) printer.line(`logs     ${folder}`);
    const resultLabel = keepsEvidence
      ? printer.paint("bad", "✗ FAILED")
      : printer.paint("good", "✓ PASSED");
    printer.line(`${resultLabel}  seed ${seed}`);
    printer.printJsonDocument("VerifyResult", {
      ...verifyReportJsonFields(report),
      seed,
      history: keptHistoryPath,
    });
    return exitCodeOf(keepsEvidence ? "checkFailed" : "done");
  } catch (error) {
    // An unexpected error gives no verdict, but the history shows what led to it.
    keepsEvidence = !(error instanceof CommandError) && existsSync(historyPath);
    if (keepsEvidence) {
      persistHistory(historyPath);
      copyNodeLogs(folder, selectedTarget);
      context.printer.note(`history and logs: ${folder}`);
    }
    throw error;
  } finally {
    if (!keepsEvidence) removeEvidenceFolder(folder);
  }
}

export function addVerifyCommand({ program, runAction }: CommandLine): void {
  program
    .command("verify")
    .summary("inject faults under load and check linearizability")
    .description(
      "Reads and writes on a live cluster while injecting faults, and checks every reply.",
    )
    .addOption(
      new Option("--duration <duration>", "length of the run")
        .default(null, "60s; 3m on a slow cluster")
        .argParser(durationArgument),
    )
    .addOption(
      new Option("--faults <names>", "comma-separated list of kill, pause, partition; or none")
        .default(null, "all that the cluster allows")
        .argParser(faultsArgument),
    )
    .option(
      "--clients <n>",
      "number of concurrent clients",
      wholeNumberArgument("--clients", 1, 1_000),
      16,
    )
    .addOption(
      new Option(
        "--rate <n>",
        "total operations per second; 0 for the highest rate that can be checked",
      )
        .default(1_000, "1,000")
        .argParser(wholeNumberArgument("--rate", 0, 1_000_000)),
    )
    .addOption(
      new Option("--min-rate <n>", "fail if fewer operations per second succeed")
        .default(null, String(DEFAULT_MIN_OPS_PER_SECOND))
        .argParser(wholeNumberArgument("--min-rate", 0, 1_000_000)),
    )
    .option(
      "--seed <n>",
      "random seed, to repeat a run's plan",
      wholeNumberArgument("--seed", 0, Number.MAX_SAFE_INTEGER),
    )
    .option("--history <file>", "save the history to this file, for quorate check-history")
    .addHelpText("after", EXAMPLES)
    .action((flags: VerifyFlags) => runAction((context) => verify(context, flags)));
}
