import { Writable } from "node:stream";

import { BackupError, type BackupSummary } from "@quorate/wire/backup";
import { type BackupProgress, RequestError } from "@quorate/client/lib";

import { ProgressLine } from "../../output/progress-line.ts";
import type { CommandContext } from "../../input/context.ts";
import { formatDuration } from "../../shell/durations.ts";
import { CommandError, withNextStep } from "../../shell/errors.ts";
import { exitCodeOf } from "../../shell/exit-codes.ts";
import { withHome } from "../../input/input-file.ts";
import { quoteForShell } from "../../shell/shell-word.ts";
import { requestKeys } from "../../target/request.ts";
import { backupFields, backupText, progressText } from "./backup-output.ts";

export interface SaveFlags {
  readonly stale: boolean;
}

/** Failures of the read barrier, which `--stale` skips. */
const NO_QUORUM: ReadonlySet<string> = new Set(["noLeader", "notLeader", "leadershipLost"]);

export async function saveSnapshot(
  context: CommandContext,
  file: string,
  flags: SaveFlags,
): Promise<void> {
  const { printer } = context;
  if (file === "-" && (printer.isTerminal || printer.format === "json")) {
    const other = printer.isTerminal ? "a terminal" : "the JSON result";
    throw new CommandError("usage", `a backup is binary, and standard output is ${other}`, {
      try: ["quorate snapshot save backup.snap"],
    });
  }
  if (file === "") throw new CommandError("usage", "the file name is empty");
  const began = performance.now();
  // A closed pipe ends the process at once, with this code. Here that must not look like success.
  const { exitCode } = process;
  process.exitCode = exitCodeOf("failed");
  const backup = await receive(context, file, flags).finally(() => {
    process.exitCode = exitCode;
  });
  const took = formatDuration(performance.now() - began);
  const what = `${backupText(backup)}, from ${backup.header.node} in ${took}`;
  if (file === "-") printer.note(`✓ Wrote a backup: ${what}.`);
  else printer.line(`✓ Saved ${file}: ${what}.`);
  if (backup.header.isStale) {
    printer.note("warning: with --stale, the backup may lack writes that were acknowledged");
  }
  printer.document("SnapshotSaveResult", backupFields(file, backup));
}

async function receive(
  context: CommandContext,
  file: string,
  flags: SaveFlags,
): Promise<BackupSummary> {
  const { interrupts, printer, stderr, options } = context;
  const signal = interrupts.claim();
  using line = new ProgressLine(stderr, options.quiet);
  const seen: { progress: BackupProgress | null } = { progress: null };
  const onProgress = (progress: BackupProgress): void => {
    const before = seen.progress?.endpoint ?? progress.endpoint;
    if (before !== progress.endpoint) {
      line.above(() => printer.note(`${before} failed; starting again from ${progress.endpoint}`));
    }
    seen.progress = progress;
  };
  line.show(() => describe(seen.progress));
  const target = file === "-" ? (chunk: Uint8Array) => writeOut(context, chunk) : withHome(file);
  const consistency = flags.stale ? "stale" : "linearizable";
  try {
    return await requestKeys(context, { isWrite: false }, (client) =>
      client.saveBackup(target, { consistency, signal, onProgress }).catch((error: unknown) => {
        signal.throwIfAborted();
        throw explain(error, file, seen.progress);
      }),
    );
  } catch (error) {
    if (flags.stale || !lacksQuorum(error)) throw error;
    throw withNextStep(error, {
      why: "only a quorum can confirm that a backup has every acknowledged write",
      try: [`quorate snapshot save ${quoteForShell(file)} --stale   (what one node has applied)`],
    });
  }
}

/** Resolves once the system has taken the chunk, so that success covers the last one too. */
function writeOut({ stdout, printer }: CommandContext, chunk: Uint8Array): Promise<void> {
  if (!(stdout instanceof Writable)) return printer.flow(chunk);
  return new Promise((resolve) => {
    stdout.write(chunk, (error) => {
      if (error === null || error === undefined) resolve();
      // The stream's error event follows, and ends the process.
      else printer.error(`error: the backup on standard output is incomplete: ${error.message}\n`);
    });
  });
}

/** Nodes that wait for `quorate init` have no leader either, but nothing to save. */
function lacksQuorum(error: unknown): boolean {
  if (!(error instanceof CommandError) || error.remedies.includes("quorate init")) return false;
  return error.cause instanceof RequestError && NO_QUORUM.has(error.cause.code);
}

function describe(progress: BackupProgress | null): string {
  if (progress === null) return "choosing a node";
  const { stage, endpoint, bytes, totalBytes } = progress;
  const doing = stage === "receiving" ? `receiving from ${endpoint}` : "verifying";
  return `${doing}: ${progressText(bytes, totalBytes)}`;
}

/** Leaves other errors to `requestKeys`, which asks the nodes why they failed. */
function explain(error: unknown, file: string, progress: BackupProgress | null): unknown {
  const again = `quorate snapshot save ${quoteForShell(file)}`;
  const kept = file === "-" ? "the output is incomplete: discard it" : `${file} was not changed`;
  if (error instanceof BackupError && error.code === "file") {
    return new CommandError("failed", `${file} cannot be written: ${error.message}`, {
      try: ["name a file in a folder that exists, is writable and has enough free space"],
      cause: error,
    });
  }
  if (error instanceof BackupError) {
    return new CommandError("checkFailed", `the backup failed its check: ${error.message}`, {
      why: [kept],
      try: [again],
      cause: error,
    });
  }
  if (!(error instanceof RequestError) || progress === null) return error;
  if (error.code === "permissionDenied" || error.code === "unauthenticated") return error;
  return new CommandError("failed", `the backup from ${progress.endpoint} did not finish`, {
    why: [error.message, kept],
    try: ["quorate status", error.code === "timeout" ? `${again} --timeout 1m` : again],
    cause: error,
  });
}
