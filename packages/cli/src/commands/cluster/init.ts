import { clientHello } from "@quorate/wire";
import { initCluster, InitError, type InitOptions, type InitResult } from "@quorate/wire/founding";
import { systemStack } from "@quorate/wire/net";
import { findOtherNodes } from "../../target/request-failure.ts";
import { resolveTarget } from "../../target/resolve-target.ts";
import type { Target } from "../../cluster/target.ts";
import { dialer } from "../../connection/connect.ts";
import { jsonCount, type JsonValue } from "../../output/json.ts";
import {
  type BackupArgument,
  openBackupArgument,
  toUnreadableBackupError,
} from "../../restore/backup-argument.ts";
import { printRestore, restoreFields } from "../../restore/restore-report.ts";
import { runRestore } from "../../restore/run-restore.ts";
import type { CommandLine } from "../../input/command-line.ts";
import type { CommandContext } from "../../input/context.ts";
import { addPointInTimeOptions, type PointInTimeFlags } from "../../input/point-in-time.ts";
import { quoteForShell } from "../../shell/shell-word.ts";
import { CommandError } from "../../shell/errors.ts";
import type { ExitReason } from "../../shell/exit-codes.ts";
import { resolveTimeout } from "../../connection/connection-settings.ts";

/**
 * For each error code: an `ExitReason`, which determines the exit code, followed by the remedies to
 * suggest.
 */
type AdviceByErrorCode = Readonly<Record<InitError["code"], readonly [ExitReason, ...string[]]>>;

const DESCRIPTION =
  "Creates the cluster out of nodes that were started with auto-join and have no data: empty, or " +
  "from a backup or an archive. Every node of initial-cluster must be running. If the cluster already exists, " +
  "nothing is changed.";

const EXAMPLES = `
Examples:
  quorate --config prod/quorate.json init
  quorate init --endpoints a.example:7001 --timeout 1m   wait for nodes that are still starting
  quorate --config prod/quorate.json init --from backup.snap
  quorate --config prod/quorate.json init --from s3://backups/quorate --to-rev 5310

Waits up to --timeout, by default 30s; a restore goes on for as long as it makes progress. It is safe
to repeat, to interrupt and to run twice at once.
Run it by hand, never from a start script: after the loss of every disk, a script would create an
empty cluster without anyone noticing.
`;

/** Long enough for freshly started nodes to come up, form the cluster and elect a leader. */
const TIMEOUT_DEFAULT_MS = 30_000;

type InitSettings = Pick<InitOptions, "endpoints" | "members" | "timeoutMs" | "extraMs"> & {
  readonly clusterId: string | null;
};

function resolveInitSettings(context: CommandContext, target: Target): InitSettings {
  const { endpoints, members, clusterId = null } = target;
  return {
    endpoints,
    members: members?.map(({ name, address }) => ({ id: name, address })),
    ...resolveTimeout(context.options.givenTimeoutMs, TIMEOUT_DEFAULT_MS),
    clusterId,
  };
}

function printResult(
  { printer }: CommandContext,
  { isNew, leader, waiting }: InitResult,
  outcomeText: string,
  extraJsonFields: Readonly<Record<string, JsonValue>> = {},
): void {
  const { clusterId, nodeId, currentTerm } = leader;
  const members = leader.members.map(({ id }) => id);
  printer.line(`✓ ${clusterId} ${outcomeText}: members ${members.join(", ")}; ${nodeId} leads.`);
  if (!isNew && waiting.length > 0) {
    printer.note(`Without data, and waiting to join: ${waiting.join(", ")}. See quorate status.`);
  }
  printer.printJsonDocument("InitResult", {
    clusterId,
    created: isNew,
    leader: nodeId,
    term: jsonCount(currentTerm),
    members,
    waiting: isNew ? [] : waiting,
    ...extraJsonFields,
  });
}

async function init(context: CommandContext, settings: InitSettings): Promise<void> {
  const hello = {
    ...clientHello("quorate-init", String(process.pid)),
    clusterId: settings.clusterId,
  };
  try {
    const result = await initCluster({ ...settings, dialer, stack: systemStack, hello });
    const outcomeText = result.isNew
      ? "is initialized"
      : "was already initialized, and nothing was changed";
    printResult(context, result, outcomeText);
  } catch (error) {
    throw toCommandError(error, "quorate init");
  }
}

async function restore(
  context: CommandContext,
  settings: InitSettings,
  backup: BackupArgument,
  path: string,
): Promise<void> {
  try {
    const result = await runRestore(context, { ...settings, backup });
    const outcomeText = result.isNew
      ? "is restored"
      : "was restored from this backup before, and nothing was changed";
    printResult(context, result, outcomeText, { restored: restoreFields(backup, result) });
    printRestore(context.printer, backup, result);
    if (result.isNew) return;
    context.printer.note(
      "Writes since that restore are still there. To undo them, stop every node, move the files out of its data directory, start it, and restore again.",
    );
  } catch (error) {
    throw toCommandError(
      toUnreadableBackupError(path, error),
      `quorate init --from ${quoteForShell(path)}${backup.pointInTimeFlag}`,
    );
  } finally {
    await backup.close();
  }
}

export function addInitCommand({ program, runAction }: CommandLine): void {
  const command = program
    .command("init")
    .summary("form a cluster from newly started nodes")
    .description(DESCRIPTION)
    .option("--from <source>", "restore this backup file or archive; - is standard input");
  addPointInTimeOptions(command, "restore the archive's state")
    .addHelpText("after", EXAMPLES)
    .action((flags: PointInTimeFlags & { readonly from?: string }) =>
      runAction(async (context) => {
        const target = resolveTarget(context);
        const otherNodes = await findOtherNodes(target);
        if (otherNodes !== null) throw otherNodes;
        const settings = resolveInitSettings(context, target);
        const backup = await openBackupArgument(context, flags);
        await (backup === null
          ? init(context, settings)
          : restore(context, settings, backup, flags.from ?? ""));
      }),
    );
}

function failureAdvice(retryCommand: string): AdviceByErrorCode {
  const replaceDataAdvice = `stop every node, move the files out of its data directory, start it with auto-join, and run ${retryCommand} again`;
  return {
    unreachable: [
      "unreachable",
      `start every node of initial-cluster, then run ${retryCommand} again`,
    ],
    noLeader: ["checkFailed", "quorate status", `${retryCommand} --timeout 2m`],
    refused: ["failed", "quorate status"],
    denied: [
      "denied",
      "quorate --config FILE init   (the nodes' configuration, with their key)",
      "quorate --credentials FILE init   (with your own CA: the admin's certificate and key, and the CA)",
    ],
    mismatch: ["failed", "give every node the same cluster-id and initial-cluster, and restart it"],
    restoring: [
      "failed",
      "quorate init --from FILE   (finishes the restore; quorate snapshot status FILE shows a backup's id)",
      "for an empty cluster: stop every node, empty its data directory, start it, and run quorate init",
    ],
    hasHistory: [
      "failed",
      "quorate status   (if the cluster is healthy, an earlier restore has succeeded or none is needed)",
      `only if its data is lost or out of date: ${replaceDataAdvice}`,
    ],
    hasData: [
      "failed",
      `to replace that data: ${replaceDataAdvice}`,
      "quorate recover   (if the cluster has lost its quorum, this keeps more than a backup has)",
    ],
    unusable: ["failed", `correct that, then run ${retryCommand} again`],
  };
}

/**
 * Converts an `InitError` to the error to show. `retryCommand` is the command line to suggest for a
 * retry. Returns other errors unchanged.
 */
function toCommandError(error: unknown, retryCommand: string): unknown {
  if (!(error instanceof InitError)) return error;
  const [reason, ...remedies] = failureAdvice(retryCommand)[error.code];
  return new CommandError(reason, error.message, { why: error.why, try: remedies, cause: error });
}
