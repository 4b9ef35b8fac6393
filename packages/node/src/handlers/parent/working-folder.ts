import { existsSync, mkdtempSync, realpathSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

/**
 * Node.js starts no thread while its working folder is removed, and a child process inherits that folder.
 * So this moves the process to the folder that has taken its path, or else to an empty one, where a
 * relative path of the host program cannot name someone else's file.
 */
export function leaveRemovedFolder(): void {
  if (!isWorkingFolderRemoved()) return;
  try {
    process.chdir(successorFolder() ?? mkdtempSync(join(tmpdir(), "quorate-")));
  } catch {
    // The thread or process then fails, with a reason that names the folder.
  }
}

function isWorkingFolderRemoved(): boolean {
  try {
    realpathSync.native(".");
    return false;
  } catch (error) {
    // A process may also have inherited a folder that it is not allowed to look at.
    return (error as NodeJS.ErrnoException).code === "ENOENT";
  }
}

function successorFolder(): string | null {
  try {
    // Node.js remembers the path once it has been asked for it.
    return existsSync(process.cwd()) ? process.cwd() : null;
  } catch {
    return null;
  }
}
