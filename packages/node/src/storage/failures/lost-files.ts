import * as fs from "node:fs";
import type { FileHandle } from "node:fs/promises";

import { errorCode } from "./storage-error.ts";

/** Interval at which an open directory's files are checked. */
export const FILE_CHECK_MS = 1000;

const BIGINT = { bigint: true } as const;

/**
 * Checks that `path` still refers to the file that is open as `descriptor`. Returns a message if
 * that file was deleted, moved or replaced, and otherwise null.
 */
export function detectLostFile(path: string, descriptor: number): string | null {
  try {
    return describeIfReplaced(path, fs.statSync(path, BIGINT), fs.fstatSync(descriptor, BIGINT));
  } catch (error) {
    return describeMissing(path, error);
  }
}

/**
 * Like {@link detectLostFile}, without blocking. Also reports a file that has become shorter than
 * `sizeBytes`.
 */
export async function detectLostFileAsync(
  path: string,
  handle: FileHandle,
  sizeBytes: number,
): Promise<string | null> {
  try {
    const pathStats = await fs.promises.stat(path, BIGINT);
    const replacedMessage = describeIfReplaced(path, pathStats, await handle.stat(BIGINT));
    return replacedMessage ?? (pathStats.size < sizeBytes ? `${path} was overwritten` : null);
  } catch (error) {
    return describeMissing(path, error);
  }
}

function describeIfReplaced(
  path: string,
  pathStats: fs.BigIntStats,
  openFileStats: fs.BigIntStats,
): string | null {
  const isSameFile = pathStats.dev === openFileStats.dev && pathStats.ino === openFileStats.ino;
  return isSameFile ? null : `${path} was replaced, or hidden by a mount`;
}

/**
 * Describes an error that shows that the file is missing. Returns null for other errors, such as a
 * lack of memory or permission, which say nothing about the file.
 */
function describeMissing(path: string, error: unknown): string | null {
  const isMissing = ["ENOENT", "ENOTDIR", "ESTALE"].includes(errorCode(error) ?? "");
  return isMissing ? `${path} was deleted, moved, or hidden by a mount` : null;
}
