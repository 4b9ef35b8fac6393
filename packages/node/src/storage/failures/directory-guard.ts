import * as fs from "node:fs";

import { errorCode, StorageError } from "./storage-error.ts";

/**
 * Detects that a data directory's path now leads to another directory, as when a volume is mounted
 * over it. Open files stay in the old directory, but new files would go to the new one. That would
 * split the data and damage both directories. Call {@link check} before creating, renaming or
 * deleting a file.
 */
export class DirectoryGuard {
  readonly directory: string;
  readonly #inode: string | null;

  constructor(directory: string) {
    this.directory = directory;
    this.#inode = inodeOf(directory);
  }

  /**
   * Whether the path now leads to a different directory. False if nothing exists at the path, as
   * happens briefly while directories are swapped by renaming.
   */
  isCovered(): boolean {
    return (inodeOf(this.directory) ?? this.#inode) !== this.#inode;
  }

  /** Returns a message if the original directory is no longer at its path, and otherwise null. */
  findLoss(): string | null {
    const isInPlace = inodeOf(this.directory) === this.#inode;
    return isInPlace ? null : `${this.directory} was deleted, moved, or hidden by a mount`;
  }

  /** @throws StorageError `io` unless the path still leads to the original directory. */
  check(): void {
    if (inodeOf(this.directory) !== this.#inode) throw coveredError(this.directory);
  }

  /** Like {@link check}, without blocking the thread on a stalled disk. */
  async checkAsync(): Promise<void> {
    const stats = await fs.promises.stat(this.directory, { bigint: true }).catch(nullIfMissing);
    if (formatInode(stats) !== this.#inode) throw coveredError(this.directory);
  }
}

/** Why a node stops when its data directory is no longer at its path. */
export function coveredError(directory: string): StorageError {
  return new StorageError({
    code: "io",
    subject: directory,
    verb: "is no longer the directory that this node opened: a volume was mounted or unmounted there, or it was moved",
    remedy:
      "The data in both places is intact. Check which disk is mounted, then start the node again",
  });
}

function inodeOf(directory: string): string | null {
  try {
    return formatInode(fs.statSync(directory, { bigint: true }));
  } catch {
    return null;
  }
}

function nullIfMissing(error: unknown): null {
  if (errorCode(error) !== "ENOENT") throw error;
  return null;
}

function formatInode(stats: fs.BigIntStats | null): string | null {
  return stats === null ? null : `${stats.dev}:${stats.ino}`;
}
