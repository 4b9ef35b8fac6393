import { InitError } from "@quorate/wire/founding";
import { spareBasePort } from "../local-cluster/all-clusters.ts";
import { addressOf } from "../local-cluster/folders/cluster-file.ts";
import type { LocalCluster } from "../local-cluster/local-cluster.ts";
import { countInitializedNodes } from "../local-cluster/folders/node-data.ts";
import type { JsonValue } from "../output/json.ts";
import type { CommandContext } from "../input/context.ts";
import { CommandError } from "../shell/errors.ts";
import { quoteForShell } from "../shell/shell-word.ts";
import { type BackupArgument, STDIN_PATH, toUnreadableBackupError } from "./backup-argument.ts";
import { printRestore, restoreFields } from "./restore-report.ts";
import { runRestore } from "./run-restore.ts";
import { scaleIfSlow } from "../connection/connection-settings.ts";

const STALL_TIMEOUT_MS = 30_000;

/**
 * @throws CommandError `failed` if the backup holds the state of a custom state machine, but no
 * module for it was given with `--app`.
 */
export function checkHasApp({ header, path }: BackupArgument, app: string | undefined): void {
  if (!header.hasApplication || app !== undefined) return;
  throw new CommandError("failed", `${path} holds the state of an application`, {
    why: ["only nodes that run that application can restore it"],
    try: ["repeat this command with --app ITS-MODULE"],
  });
}

/**
 * @throws CommandError `failed` if the backup is from a cluster that requires TLS, and the new
 * cluster is not secure.
 */
export function checkTlsRequirement({ header, path }: BackupArgument, isSecure: boolean): void {
  if (header.requiresTls !== true || isSecure) return;
  throw new CommandError("failed", `${path} is from a cluster that requires TLS`, {
    why: ["nothing was deleted or restored"],
    try: ["repeat this command with --secure"],
  });
}

/**
 * Checks that `quorate up` may start this existing cluster. `backup` is the argument of `--from`,
 * if any.
 * @throws CommandError `localConflict` if a backup is needed to resume an interrupted restore but
 * is missing, or if a backup is given but there is no restore to resume.
 */
export function checkRestoreAllowed(cluster: LocalCluster, backup: BackupArgument | null): void {
  const { name, file } = cluster;
  const freshCommand = `quorate up --name ${name} --fresh`;
  // `restoreFrom` is set while a restore is unfinished. The backup is needed again only if no node
  // has been initialized from it. Once one node has, the others finish by themselves.
  if (file.restoreFrom !== undefined && backup === null && countInitializedNodes(file) === 0) {
    throw new CommandError("localConflict", `the restore of cluster "${name}" has not finished`, {
      why: ["nothing was started"],
      try: [
        `quorate up --name ${name} --from ${quoteForShell(file.restoreFrom)}${file.restorePoint ?? ""}`,
        `${freshCommand}   (an empty cluster)`,
      ],
    });
  }
  if (file.restoreFrom !== undefined || backup === null) return;
  throw new CommandError(
    "localConflict",
    `cluster "${name}" already exists, so nothing was restored`,
    {
      try: [
        `repeat this command with ${flagsToReplaceCluster(backup)}   (deletes its data)`,
        `repeat it with --name ${name}2 --base-port ${spareBasePort(cluster, file.nodes.length)}   (a second cluster)`,
      ],
    },
  );
}

/**
 * The flags to suggest for replacing the cluster. They include `-y` if the backup is on standard
 * input, because `--fresh` then cannot prompt.
 */
function flagsToReplaceCluster({ path }: BackupArgument): string {
  return `--fresh${path === STDIN_PATH ? " -y" : ""}`;
}

/** A restore that failed because of the backup, so that repeating it cannot help. */
export class UnusableBackupError extends CommandError {}

/**
 * Restores the backup on the running nodes of a local cluster. Returns the fields for the JSON
 * result.
 */
export async function restoreLocally(
  context: CommandContext,
  cluster: LocalCluster,
  backup: BackupArgument,
  signal: AbortSignal,
): Promise<JsonValue> {
  const { printer } = context;
  const { clusterId, nodes } = cluster.file;
  const job = { backup, clusterId, endpoints: nodes.map(addressOf), signal };
  try {
    const result = await runRestore(context, { ...job, timeoutMs: scaleIfSlow(STALL_TIMEOUT_MS) });
    cluster.recordRestored();
    printer.line(`${printer.paint("good", "✓")} Restored ${backup.path}`);
    printRestore(printer, backup, result);
    return restoreFields(backup, result);
  } catch (error) {
    if (!(error instanceof InitError)) throw toUnreadableBackupError(backup.path, error);
    const errorDetails = { why: error.why, cause: error };
    if (error.code === "unusable") {
      throw new UnusableBackupError("failed", error.message, errorDetails);
    }
    const hasData = error.code === "hasData" || error.code === "hasHistory";
    const retryHint = `repeat this command${hasData ? ` with ${flagsToReplaceCluster(backup)}` : ""}`;
    throw new CommandError("failed", error.message, {
      ...errorDetails,
      try: [retryHint, "quorate logs"],
    });
  }
}
