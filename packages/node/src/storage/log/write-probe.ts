import * as fs from "node:fs";

import { errorCode } from "../storage-error.ts";

/** More than SQLite writes at a time: where a page found no room, this finds none. */
const PROBE_BYTES: number = 64 * 1024;

/** What says something of the disk, and not of the trial itself. */
const TELLING: ReadonlySet<string> = new Set(["EDQUOT", "EFBIG", "ENOSPC", "EROFS"]);

/**
 * The system's error when something is written at `offset` of a file beside the database; null: none
 * that tells why SQLite could not. SQLite tells a used-up quota, a limit of file sizes and a disk
 * that became read-only as it tells a broken one (SQLITE_IOERR_WRITE), and keeps the system's error
 * to itself: so the same is tried with the file at `path`, which nobody needs and which is removed.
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
    return error instanceof Error && TELLING.has(errorCode(error) ?? "") ? error : null;
  }
}
