import { spawn } from "node:child_process";
import { once } from "node:events";
import { text } from "node:stream/consumers";
import { fileURLToPath } from "node:url";

import { BackupError, type BackupErrorCode, type BackupSummary } from "@quorate/wire/backup";

import { fileFailure } from "../../shell/file-failure.ts";
import { ProgressLine } from "../../output/progress-line.ts";
import type { CommandLine } from "../../input/command-line.ts";
import type { CommandContext } from "../../input/context.ts";
import { CommandError } from "../../shell/errors.ts";
import { openInput } from "../../input/input-file.ts";
import { throwIfInterrupted } from "../../process/interrupts.ts";
import { quoteForShell } from "../../shell/shell-word.ts";
import { archiveAt } from "../../restore/archive-job.ts";
import { printArchiveStatus } from "./archive-status.ts";
import { backupFields, backupRows, progressText, unusableBackup } from "./backup-output.ts";
import { type SaveFlags, saveSnapshot } from "./snapshot-save.ts";

/** As packages/node/src/lab/main.ts defines it. */
type Verdict = { summary: BackupSummary } | { code: BackupErrorCode; message: string };

const EXAMPLES = `
Examples:
  quorate snapshot save backup.snap           from the running cluster
  quorate snapshot save backup.snap --stale   without a quorum; recent writes may be missing
  quorate snapshot save - | gzip > backup.snap.gz
  quorate init --from backup.snap             restore it, on nodes without data
  quorate snapshot status backup.snap         check the whole file, and describe it
  quorate snapshot status archive/            replay an archive, and show what it can restore

A backup has the keys with their history, the leases, the users and an embedded application's
state, all at one revision. It is not encrypted. See docs/guides/backup.md.
`;

async function readBackup(context: CommandContext, file: string): Promise<BackupSummary> {
  const name = file === "-" ? "standard input" : file;
  const input = await openInput(context, file);
  using progress = new ProgressLine(context.stderr, context.options.quiet);
  let bytes = 0;
  progress.show(() => `checking: ${progressText(bytes, 0)}`);
  try {
    return await checkBackup(input, (more) => (bytes += more));
  } catch (error) {
    throw error instanceof BackupError
      ? unusableBackup(name, error)
      : fileFailure(name, "read", error);
  }
}

async function printStatus(context: CommandContext, file: string): Promise<void> {
  const { printer } = context;
  const archive = archiveAt(file);
  if (archive !== null) return printArchiveStatus(context, archive);
  const backup = await readBackup(context, file);
  printer.line(`✓ ${file === "-" ? "The input" : file} is a complete, intact backup.`);
  for (const [name, value] of backupRows(backup)) printer.line(`  ${name.padEnd(12)} ${value}`);
  printer.document("SnapshotStatus", backupFields(file, backup));
}

/** etcd restores with a command of this name. */
function explainRestore(file: string): never {
  throw new CommandError("usage", "a backup is restored by founding a new cluster from it", {
    try: [
      `quorate init --from ${quoteForShell(file)}   (on nodes with blank data directories)`,
      `quorate up --from ${quoteForShell(file)}   (a local cluster)`,
    ],
  });
}

export function addSnapshotCommand({ program, act }: CommandLine): void {
  const snapshot = program
    .command("snapshot")
    .summary("back up a running cluster, and check backups")
    .description("Saves the whole state of a running cluster as one verified file.")
    .addHelpText("after", EXAMPLES)
    .action(() => act(() => snapshot.outputHelp()));
  snapshot
    .command("save")
    .summary("write a backup; an older file is replaced only once the new one is verified")
    .argument("<file>", "where to write it, or - for standard output")
    .option("--stale", "need no quorum, and use the node that has applied the most", false)
    .addHelpText("after", EXAMPLES)
    .action((file: string, flags: SaveFlags) =>
      act((context) => saveSnapshot(context, file, flags)),
    );
  snapshot
    .command("status")
    .summary("verify a backup or an archive, and describe it; needs no cluster")
    .argument("<file>", "the backup, - for standard input, or the target of quorate archive")
    .action((file: string) => act((context) => printStatus(context, file)));
  snapshot
    .command("restore", { hidden: true })
    .argument("[file]", "the backup", "backup.snap")
    .allowUnknownOption()
    .allowExcessArguments()
    .action((file: string) => act(() => explainRestore(file)));
}

/**
 * Checks a backup in the helper program, which has the node's loader.
 *
 * @throws BackupError, or the error of `input`.
 */
async function checkBackup(
  input: AsyncIterable<Uint8Array | string>,
  onBytes: (bytes: number) => void,
): Promise<BackupSummary> {
  const program = fileURLToPath(import.meta.resolve("#lab"));
  const child = spawn(process.execPath, [program, "check-backup"]);
  const ended = Promise.all([text(child.stdout), text(child.stderr), once(child, "close")]);
  // The helper stops reading as soon as it has rejected the file.
  child.stdin.on("error", () => undefined);
  try {
    for await (const chunk of input) {
      const error = await new Promise((resolve) => child.stdin.write(chunk, resolve));
      if (error instanceof Error) break;
      onBytes(chunk.length);
    }
  } finally {
    child.stdin.end();
  }
  const [stdout, stderr] = await ended;
  throwIfInterrupted(child.signalCode);
  if (child.exitCode !== 0) {
    const why = [child.signalCode === null ? stderr : `the check was ended by ${child.signalCode}`];
    throw new CommandError("failed", "the backup could not be checked", { why });
  }
  const verdict = JSON.parse(stdout) as Verdict;
  if ("summary" in verdict) return verdict.summary;
  throw new BackupError(verdict.code, verdict.message);
}
