import { BackupError } from "@quorate/wire/backup";
import type { OpenedBackup } from "@quorate/wire/founding";
import { openBackup } from "@quorate/wire/founding";
import { ProgressLine } from "../output/progress-line.ts";
import type { CommandContext } from "../shell/context.ts";
import { CommandError } from "../shell/errors.ts";

/**
 * Verifies the file of `--from`, before anything is started, deleted or reserved.
 *
 * @throws CommandError `failed`.
 */
export async function openBackupArgument(
  context: CommandContext,
  path: string,
): Promise<OpenedBackup> {
  const line = new ProgressLine(context.stderr, context.options.quiet);
  let share = 0;
  line.show(() => `  verifying the backup: ${Math.floor(100 * share)} %`);
  try {
    return await openBackup(path, { onProgress: (bytes, total) => (share = bytes / total) });
  } catch (error) {
    throw unreadableBackup(path, error);
  } finally {
    line.end();
  }
}

/** Returns other errors unchanged. */
export function unreadableBackup(path: string, error: unknown): unknown {
  if (!(error instanceof BackupError)) return error;
  return new CommandError("failed", `cannot restore ${path}: ${error.message}`, {
    why: ["nothing was restored"],
    try: ["quorate snapshot status FILE   (checks another backup)"],
    cause: error,
  });
}
