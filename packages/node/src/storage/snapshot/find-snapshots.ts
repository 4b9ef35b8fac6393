import { existsSync, readdirSync, rmSync } from "node:fs";
import * as fs from "node:fs/promises";
import type { FileHandle } from "node:fs/promises";
import { join } from "node:path";

import type { SnapshotPoint } from "../../raft/index.ts";
import { RESERVE_FILE } from "../contracts/schema.ts";
import { HEADER_BYTES, verifyContent, readHeader, snapshotFileName } from "./snapshot-file.ts";
import type { FoundSnapshots, StoredSnapshot } from "./snapshot-store.ts";
import type { PartialFile } from "./snapshot-writers.ts";
import { damaged, errorCode, fromSystemError } from "../failures/storage-error.ts";

/** The last entry that a snapshot covers. The file is named after it. */
export type SnapshotPosition = Pick<SnapshotPoint, "lastIncludedIndex" | "lastIncludedTerm">;

/**
 * Opens and verifies the snapshot file for `point`. Returns null if `point` has index 0, which
 * means that there is no snapshot. This function modifies nothing, so it can run before the rest of
 * the data directory is verified.
 *
 * `onContent` receives the content as it is read, and returns false to stop. That content is not
 * verified until the promise resolves.
 * @throws StorageError `damaged` if the file is missing or corrupted, or `io` if a file operation
 * fails.
 */
export async function openSnapshot(
  folder: string,
  point: SnapshotPosition,
  onContent: (chunk: Uint8Array) => boolean = () => true,
): Promise<StoredSnapshot | null> {
  try {
    return await openAndVerify(folder, point, onContent);
  } catch (error) {
    throw fromSystemError(folder, "reading its snapshot", error);
  }
}

/**
 * Finds the snapshot files worth keeping, and deletes all others. Two files may be kept:
 * - `current`, the snapshot at `point`, which is already open.
 * - One newer snapshot that was partly received. It is opened so that its transfer can resume.
 * The directory must be locked and verified.
 * @throws StorageError `io`.
 */
export async function findAndPruneSnapshots(
  folder: string,
  point: SnapshotPoint,
  current: StoredSnapshot | null,
): Promise<FoundSnapshots> {
  try {
    const names = await namesIn(folder);
    const fileName = snapshotFileName(point.lastIncludedIndex, point.lastIncludedTerm);
    let partialFile: PartialFile | null = null;
    for (const name of names) {
      const isCurrent = current !== null && name === fileName;
      if (isCurrent || !/\.(?:snap|part)$/u.test(name)) continue;
      const path = join(folder, name);
      partialFile ??= name.endsWith(".part") ? await openPartialFile(path, point) : null;
      if (partialFile?.path !== path) await fs.rm(path, { force: true });
    }
    return { current, partialFile };
  } catch (error) {
    throw fromSystemError(folder, "reading its snapshots", error);
  }
}

/**
 * Frees disk space by deleting unfinished snapshots and the file that reserves space. This is safe,
 * because nothing refers to these files: they will be written or received again. The directory must
 * be locked.
 */
export function removeUnfinishedSnapshots(folder: string): void {
  rmSync(join(folder, RESERVE_FILE), { force: true });
  const names = existsSync(folder) ? readdirSync(folder) : [];
  for (const name of names) if (name.endsWith(".part")) rmSync(join(folder, name), { force: true });
}

/** Empty if the folder does not exist yet. */
async function namesIn(folder: string): Promise<string[]> {
  try {
    return await fs.readdir(folder);
  } catch (error) {
    if (errorCode(error) === "ENOENT") return [];
    throw error;
  }
}

async function openAndVerify(
  folder: string,
  point: SnapshotPosition,
  onContent: (chunk: Uint8Array) => boolean,
): Promise<StoredSnapshot | null> {
  const { lastIncludedIndex, lastIncludedTerm } = point;
  if (lastIncludedIndex === 0) return null;
  const path = join(folder, snapshotFileName(lastIncludedIndex, lastIncludedTerm));
  const handle = await openExisting(path);
  if (handle === null) {
    throw damaged(path, "the file is missing, but the log starts after this snapshot");
  }
  const { mtimeMs } = await handle.stat();
  const header = await readHeader(handle);
  const isIntact =
    header !== null &&
    header.name.lastIncludedIndex === lastIncludedIndex &&
    header.name.lastIncludedTerm === lastIncludedTerm &&
    (await verifyContent(handle, header, onContent));
  if (!isIntact) {
    await handle.close();
    throw damaged(path, "its header or content failed verification");
  }
  return { ...header, handle, readerCount: 0, isReplaced: false, mtimeMs, lossReason: null };
}

/**
 * Opens a partly received snapshot so that its transfer can resume. Returns null if the file is
 * missing, invalid, or no newer than `point`.
 */
async function openPartialFile(path: string, point: SnapshotPoint): Promise<PartialFile | null> {
  const handle = await openExisting(path);
  if (handle === null) return null;
  const header = await readHeader(handle);
  const { size } = await handle.stat();
  const storedBytes = size - HEADER_BYTES;
  if (
    header === null ||
    header.name.lastIncludedIndex <= point.lastIncludedIndex ||
    storedBytes > header.totalBytes
  ) {
    await handle.close();
    return null;
  }
  return {
    ...header,
    path,
    handle,
    storedBytes,
    lastOperation: Promise.resolve(),
    isBeingDeleted: false,
  };
}

async function openExisting(path: string): Promise<FileHandle | null> {
  try {
    return await fs.open(path, "r+");
  } catch (error) {
    if (errorCode(error) === "ENOENT") return null;
    throw error;
  }
}
