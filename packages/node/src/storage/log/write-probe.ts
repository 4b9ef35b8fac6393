import * as fs from "node:fs";

import { errorCode } from "../storage-error.ts";

/** Larger than any single SQLite write, so the probe runs out of space if a page did. */
const PROBE_BYTES: number = 64 * 1024;

/** Errors that describe the disk, as opposed to a problem with the probe itself. */
const DISK_ERRORS: ReadonlySet<string> = new Set(["EDQUOT", "EFBIG", "ENOSPC", "EROFS"]);

/**
 * Finds out why a SQLite write failed, by writing at `offset` of a temporary file at `path`.
 * Returns the system's error, or null if the probe explains nothing. SQLite reports an exhausted
 * quota, a file size limit and a read-only disk as SQLITE_IOERR_WRITE, just like a broken disk, and
 * hides the system's error.
 */
export function findWriteError(path: string, offset: number): Error | null {
  try {
    const descriptor = fs.openSync(path, "w", 0o600);
    try {
      fs.writeSync(descriptor, new Uint8Array(PROBE_BYTES), 0, PROBE_BYTES, offset);
    } finally {
      fs.closeSync(descriptor);
      fs.rmSync(path, { force: true });
    }
    return null;
  } catch (error) {
    return error instanceof Error && DISK_ERRORS.has(errorCode(error) ?? "") ? error : null;
  }
}
