import * as fs from "node:fs/promises";
import type { ReadBackupOptions } from "../backup/index.ts";
import { BackupError, readBackupFile } from "../backup/index.ts";
import type { UploadSource } from "./backup-upload.ts";

/** A verified backup file, kept open for a restore. */
export interface OpenedBackup extends UploadSource {
  close(): Promise<void>;
}

/**
 * Verifies a backup file and opens it for a restore. The open handle keeps working even if the file
 * is renamed or deleted during the restore.
 * @throws BackupError
 */
export async function openBackup(
  path: string,
  options: Omit<ReadBackupOptions, "onContent"> = {},
): Promise<OpenedBackup> {
  const stats = await fs.stat(path).catch(() => null);
  if (stats?.isFile() === false) {
    throw new BackupError("file", "it is not a regular file, and a restore reads it several times");
  }
  const summary = await readBackupFile(path, options);
  const handle = await fs.open(path, "r").catch(throwFileError);
  return {
    ...summary,
    read: async (offset, length) => {
      const buffer = Buffer.allocUnsafe(length);
      const { bytesRead } = await handle.read(buffer, 0, length, offset).catch(throwFileError);
      if (bytesRead === 0) {
        throw new BackupError("incomplete", "it was cut short during the restore");
      }
      return buffer.subarray(0, bytesRead);
    },
    close: () => handle.close(),
  };
}

function throwFileError(cause: Error): never {
  throw new BackupError("file", cause.message, { cause });
}
