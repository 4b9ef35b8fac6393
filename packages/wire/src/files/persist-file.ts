import * as fs from "node:fs";
import { dirname } from "node:path";

type Path = string | Buffer;

/**
 * Some file systems cannot sync a file or a folder, and a folder may be writable but not readable.
 * The file is written all the same, and nothing more can be done for it.
 */
const CANNOT_SYNC = new Set(["EINVAL", "ENOTSUP", "ENOSYS", "EBADF", "EACCES", "EPERM"]);

/**
 * Makes a written file survive a power cut: its contents, its mode, its name, and the folders above
 * it, which may be new too. Call it before reporting the file as written. It follows symbolic
 * links, and leaves a pipe or a device alone.
 *
 * @param temporary A complete file that replaces `path`. A power cut leaves the old or the new one.
 * @throws the system's error.
 */
export function persistFile(path: Path, temporary: Path | null = null): void {
  const stats = fs.statSync(temporary ?? path);
  if (!stats.isFile()) return;
  syncIfPossible(temporary ?? path);
  if (temporary !== null) fs.renameSync(temporary, path);
  // /dev/stdout may lead to a deleted file, which has no name to keep.
  if (stats.nlink === 0) return;
  try {
    syncFoldersAbove(path);
  } catch (error) {
    // The root of macOS is read-only. For the file or its own folder, EROFS means a failed disk.
    if ((error as NodeJS.ErrnoException).code !== "EROFS") throwUnlessCannotSync(error);
    // If a folder further up cannot be searched, a relative path still reaches the file's own.
    syncIfPossible(Buffer.from(dirname(Buffer.from(path).toString("latin1")), "latin1"));
  }
}

/** Stops at the root of the file's own file system. */
function syncFoldersAbove(path: Path): void {
  // Latin-1 preserves the bytes of a name that is not UTF-8.
  let name = fs.realpathSync.native(path, "latin1");
  let device: number | undefined;
  while (name !== dirname(name)) {
    name = dirname(name);
    const folder = Buffer.from(name, "latin1");
    const { dev } = fs.statSync(folder);
    if (dev !== (device ??= dev)) return;
    syncIfPossible(folder);
  }
}

function syncIfPossible(path: Path): void {
  try {
    const descriptor = fs.openSync(path, "r");
    try {
      fs.fsyncSync(descriptor);
    } finally {
      fs.closeSync(descriptor);
    }
  } catch (error) {
    throwUnlessCannotSync(error);
  }
}

function throwUnlessCannotSync(error: unknown): void {
  if (!CANNOT_SYNC.has((error as NodeJS.ErrnoException).code ?? "")) throw error;
}
