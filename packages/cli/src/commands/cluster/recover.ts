import { clientHello } from "@quorate/wire";
import { BackupError, type BackupSource, writeBackupFile } from "@quorate/wire/backup";
import { systemStack } from "@quorate/wire/net";
import type { RecoveryProgress, RecoveryTarget } from "@quorate/wire/recovery";
import {
  applyRecovery,
  cancelRecovery,
  describeStranded,
  planRecovery,
  RecoveryError,
} from "@quorate/wire/recovery";
import { Option } from "commander";
import type { Target } from "../../cluster/target.ts";
import { resolveTarget } from "../../target/resolve-target.ts";
import { dialer } from "../../connection/connect.ts";
import { addressOf } from "../../local-cluster/folders/cluster-file.ts";
import { ProgressLine } from "../../output/progress-line.ts";
import { printPlan } from "../../recovery/plan-report.ts";
import { printResult } from "../../recovery/result-report.ts";
import type { CommandLine } from "../../input/command-line.ts";
import type { CommandContext } from "../../input/context.ts";
import { CommandError } from "../../shell/errors.ts";
import type { ExitReason } from "../../shell/exit-codes.ts";
import { scaleIfSlow, resolveTimeout, type Timeout } from "../../connection/connection-settings.ts";

const DESCRIPTION =
  "Plans the recovery of a cluster that has lost its majority for good. Without flags it changes " +
  "nothing: it prints the survivors, what may be lost, and the command that applies the plan. That " +
  "creates a new cluster from the survivors, with the most up-to-date log among them.";

const EXAMPLES = `
Examples:
  quorate recover                                        print the plan
  quorate recover --apply 3f9c2a71d04e --lost n2,n3      carry it out
  quorate recover --cancel                               abandon a recovery that was interrupted

It refuses while a quorum answers. --apply is safe to interrupt and to repeat, and fails after
--timeout without progress, by default 30s. If the other members can be started with their data,
start them instead: nothing is lost then.
`;

/**
 * The default of `--timeout`. It allows for the surviving nodes to close and reopen their ports
 * twice during the recovery, and then to elect a leader.
 */
const TIMEOUT_DEFAULT_MS = 30_000;

interface RecoverFlags {
  readonly apply?: string;
  readonly lost?: string;
  readonly save?: string;
  readonly cancel?: boolean;
}

const PLAN_AGAIN_HINT = "quorate recover   (prints the plan for the cluster as it is now)";

/**
 * Converts a recovery error to a command error with remedies. `retryCommand` is the hint that tells
 * the user how to retry. `RecoveryErrorCode` explains all codes. The less obvious ones are:
 * - `sealedQuorum`: the cluster lacks a quorum only because an unfinished recovery stopped Raft on
 * some voters.
 * - `hidden`: a member is unreachable from this host, but a surviving node is still connected to
 * it.
 * - `moved`: the nodes' state has changed since the plan was made.
 * - `reserved`: it is too late to cancel, because a surviving node has promised to join the new
 * cluster.
 */
function toCommandError(error: RecoveryError, retryCommand: string): CommandError {
  const reasonAndRemediesByCode: Readonly<
    Record<RecoveryError["code"], readonly [ExitReason, ...string[]]>
  > = {
    unreachable: [
      "unreachable",
      "start every node that still has its data",
      retryCommand,
      "quorate init --from FILE   (if no node has its data: restores a backup)",
    ],
    denied: [
      "denied",
      "quorate --config FILE recover   (the nodes' configuration, with their key)",
    ],
    quorum: ["failed", "quorate status", "quorate why"],
    sealedQuorum: ["failed", "quorate recover --cancel"],
    hidden: ["failed", "run this command on a host that reaches every running member"],
    mismatch: [
      "failed",
      "check the endpoints",
      "upgrade or stop the node that does not fit",
      PLAN_AGAIN_HINT,
    ],
    moved: ["failed", PLAN_AGAIN_HINT],
    refused: ["failed", PLAN_AGAIN_HINT, "quorate recover --cancel"],
    reserved: ["failed", PLAN_AGAIN_HINT],
    unfinished: ["checkFailed", "quorate status", retryCommand],
  };
  const [reason, ...remedies] = reasonAndRemediesByCode[error.code];
  return new CommandError(reason, error.message, { why: error.why, try: remedies, cause: error });
}

function recoveryTarget(target: Target, timeout: Timeout): RecoveryTarget {
  const hello = clientHello("quorate-recover", String(process.pid));
  // Also contact every node of a local cluster, because a surviving node may be too far behind to
  // know every member.
  const localAddresses = target.cluster?.file.nodes.map((node) => addressOf(node)) ?? [];
  return {
    dialer,
    stack: systemStack,
    hello: { ...hello, clusterId: target.clusterId ?? null },
    endpoints: [...target.endpoints, ...localAddresses],
    ...timeout,
    paced: scaleIfSlow,
  };
}

/**
 * The progress text for each step. The first step, `sealing`, stops Raft on each surviving node, so
 * that the node's log cannot change. The last step, `founding`, bootstraps the new cluster. The
 * command's output calls a cluster's history its "lineage".
 */
const STEP_TEXTS: Readonly<Record<RecoveryProgress["step"], string>> = {
  sealing: "sealing the survivors",
  copying: "copying the best log",
  verifying: "verifying the copy",
  saving: "saving the copy",
  founding: "creating the new cluster",
};

async function apply(
  context: CommandContext,
  target: Target,
  timeout: Timeout,
  { apply: planId = "", lost = "", save: path }: RecoverFlags,
): Promise<void> {
  const progressLine = new ProgressLine(context.stderr, context.options.quiet);
  let progress: RecoveryProgress | null = null;
  let savedTo: string | null = null;
  const progressText = (): string => {
    const { step, fraction } = progress ?? { step: null, fraction: null };
    const percent = fraction === null ? "" : `: ${Math.floor(100 * fraction)} %`;
    return `  ${step === null ? "checking the plan" : STEP_TEXTS[step]}${percent}`;
  };
  const save = async (copy: BackupSource): Promise<void> => {
    if (path === undefined) return;
    await writeBackupFile(path, copy).catch((error: unknown) => {
      if (!(error instanceof BackupError)) throw error;
      throw new CommandError("failed", `cannot save ${path}: ${error.message}`, {
        why: ["the survivors are sealed, and nothing has been founded yet"],
        try: ["repeat the command with another file, or without --save"],
        cause: error,
      });
    });
    savedTo = path;
  };
  progressLine.show(progressText);
  const result = await applyRecovery({
    ...recoveryTarget(target, timeout),
    planId,
    lost: lost.split(/[,\s]+/u).filter((id) => id !== ""),
    wallMs: Date.now,
    save,
    onProgress: (latest) => (progress = latest),
  }).finally(() => progressLine.end());
  printResult(context.printer, result, { isLocal: target.cluster !== null, savedTo });
}

async function plan({ printer }: CommandContext, target: RecoveryTarget): Promise<void> {
  printPlan(printer, await printer.progressDuring("asking the nodes", () => planRecovery(target)));
}

async function cancel({ printer }: CommandContext, target: RecoveryTarget): Promise<void> {
  const stranded: string[] = [];
  const resumedNodeIds = await cancelRecovery(target, (id) => stranded.push(id));
  printer.line(
    resumedNodeIds.length === 0
      ? `No reachable node ${stranded.length === 0 ? "is sealed" : "can be unsealed"}, so nothing was changed.`
      : `${printer.paint("good", "✓")} The recovery is cancelled. Back in the old lineage: ${resumedNodeIds.join(", ")}.`,
  );
  for (const id of stranded) {
    printer.line(`${printer.paint("warning", "!")} ${describeStranded(id)}`);
  }
  printer.printJsonDocument("RecoveryCancelled", { unsealed: resumedNodeIds, stranded });
}

async function recover(context: CommandContext, flags: RecoverFlags): Promise<void> {
  if (flags.apply === undefined && (flags.lost ?? flags.save) !== undefined) {
    throw new CommandError("usage", "--lost and --save need --apply", { try: [PLAN_AGAIN_HINT] });
  }
  const target = resolveTarget(context);
  const timeout = resolveTimeout(context.options.givenTimeoutMs, TIMEOUT_DEFAULT_MS);
  try {
    if (flags.apply !== undefined) await apply(context, target, timeout, flags);
    else if (flags.cancel === true) await cancel(context, recoveryTarget(target, timeout));
    else await plan(context, recoveryTarget(target, timeout));
  } catch (error) {
    if (!(error instanceof RecoveryError)) throw error;
    const isPlanning = flags.apply === undefined && flags.cancel !== true;
    throw toCommandError(error, isPlanning ? "quorate recover" : "repeat this command");
  }
}

export function addRecoverCommand({ program, runAction }: CommandLine): void {
  program
    .command("recover")
    .summary("recover a cluster that has lost its majority")
    .description(DESCRIPTION)
    .option("--apply <plan>", "carry out the plan with this id")
    .option("--lost <ids>", "the members that are gone for good, as the plan lists them")
    .option("--save <file>", "also save the recovered state here, as a backup")
    .addOption(
      new Option(
        "--cancel",
        "abandon an unfinished recovery; the survivors go back to their old data",
      ).conflicts("apply"),
    )
    .addHelpText("after", EXAMPLES)
    .action((flags: RecoverFlags) => runAction((context) => recover(context, flags)));
}
