import * as fs from "node:fs";
import { open } from "node:fs/promises";
import { join } from "node:path";
import { makeDurableFolder, syncFolder } from "@quorate/wire/files";

import type { InitialState, RestoreStaging } from "./waiting-directory.ts";
import { FORMAT_FIRST_RELEASE, FORMAT_NEWEST, SNAPSHOTS_FOLDER } from "../contracts/schema.ts";
import {
  ContentHash,
  encodeHeader,
  HEADER_BYTES,
  snapshotFileName,
} from "../snapshot/snapshot-file.ts";
import { errorCode, fromSystemError } from "../failures/storage-error.ts";
import type { DirectoryGuard } from "../failures/directory-guard.ts";

/**
 * The staging folder, in which a restore keeps its snapshot until `raft.db` refers to the snapshot.
 * The `snapshots` folder cannot be used for this. A node that finds `snapshots` but no `raft.db` at
 * startup concludes that it has lost data.
 */
export const RESTORE_FOLDER = "restoring";

const UNFINISHED_FILE = "unfinished";

/**
 * Matches `<origin>.<stateHash>.<index>-<term>.snap`, where `origin` is the restored cluster's
 * unique id. All of the metadata is in the name, so one atomic rename stores the snapshot and its
 * metadata together.
 */
const STAGED_FILE_NAME_PATTERN = /^(\w+)\.(\w+)\.(\d+)-(\d+)\.snap$/u;

/**
 * Where a snapshot file stores its format version: after the header and four magic bytes. A data
 * directory that holds the snapshot gets the same format version.
 */
const FORMAT_VERSION_OFFSET = HEADER_BYTES + 4;

/**
 * The file is synced each time this many bytes have been written. One long sync at the end would
 * look like a stall, and could make the restore command time out.
 */
const SYNC_EVERY_BYTES = 16 * 1024 * 1024;

/**
 * Stores the snapshot from which a restored cluster will start. The snapshot stays in the staging
 * folder until the node has created its `raft.db`.
 */
export class StagedRestore implements RestoreStaging {
  readonly #guard: DirectoryGuard;
  #state: InitialState | null;

  /** The directory must be locked. */
  constructor(guard: DirectoryGuard) {
    const { directory } = guard;
    this.#guard = guard;
    this.#state = findStaged(directory);
    // Sync again, because the previous process may have died after renaming the file but before
    // syncing the folder.
    if (this.#state !== null) syncFolder(join(directory, RESTORE_FOLDER));
  }

  get state(): InitialState | null {
    return this.#state;
  }

  /** @throws StorageError `full` or `io`, or the error of `chunks` or `verify`. */
  async write(
    state: InitialState,
    chunks: Iterable<Uint8Array>,
    verify?: () => Promise<void>,
  ): Promise<void> {
    const folder = join(this.#guard.directory, RESTORE_FOLDER);
    const unfinishedPath = join(folder, UNFINISHED_FILE);
    let isVerifying = false;
    try {
      this.discard();
      makeDurableFolder(folder);
      await writeSnapshot(unfinishedPath, state, chunks);
      isVerifying = true;
      await verify?.();
      isVerifying = false;
      this.#guard.check();
      fs.renameSync(unfinishedPath, join(folder, stagedFileName(state)));
      syncFolder(folder);
      this.#state = state;
    } catch (error) {
      this.#guard.check();
      await fs.promises.rm(unfinishedPath, { force: true }).catch(() => undefined);
      throw isVerifying || errorCode(error) === null
        ? error
        : fromSystemError(folder, "writing the backup's state", error);
    }
  }

  /**
   * The directory format version that the staged snapshot needs.
   *
   * @throws StorageError `io`.
   */
  format(state: InitialState): number {
    const path = join(this.#guard.directory, RESTORE_FOLDER, stagedFileName(state));
    const bytes = Buffer.alloc(4);
    try {
      const descriptor = fs.openSync(path, "r");
      try {
        fs.readSync(descriptor, bytes, 0, bytes.length, FORMAT_VERSION_OFFSET);
      } finally {
        fs.closeSync(descriptor);
      }
    } catch (error) {
      throw fromSystemError(path, "reading it", error);
    }
    // Clamp the version to the known range. The file is not verified until startup, and a damaged
    // version field must not look like a later release's format.
    return Math.max(FORMAT_FIRST_RELEASE, Math.min(bytes.readUInt32BE(), FORMAT_NEWEST));
  }

  /** Durably deletes the staged snapshot. */
  discard(): void {
    this.#guard.check();
    this.#state = null;
    removeRestoreFiles(this.#guard.directory);
  }
}

/**
 * Moves the staged snapshot to where `raft.db` expects it. Call this after creating `raft.db`. Also
 * call it before each start, in case the process died after creating `raft.db` but before the move.
 * @throws StorageError `io`.
 */
export function adoptStagedRestore(directory: string): void {
  try {
    const state = findStaged(directory);
    if (state !== null) {
      const folder = join(directory, SNAPSHOTS_FOLDER);
      makeDurableFolder(folder);
      const target = join(folder, snapshotFileName(state.index, state.term));
      fs.renameSync(join(directory, RESTORE_FOLDER, stagedFileName(state)), target);
      syncFolder(folder);
    }
    removeRestoreFiles(directory);
  } catch (error) {
    throw fromSystemError(directory, "moving the restored state into place", error);
  }
}

/** The file that {@link adoptStagedRestore} would move, or null. Changes nothing. */
export function stagedPath(directory: string): string | null {
  const state = findStaged(directory);
  return state === null ? null : join(directory, RESTORE_FOLDER, stagedFileName(state));
}

function stagedFileName({ origin, stateHash, index, term }: InitialState): string {
  return `${origin}.${stateHash}.${snapshotFileName(index, term)}`;
}

function findStaged(directory: string): InitialState | null {
  const folder = join(directory, RESTORE_FOLDER);
  for (const name of isFolder(folder) ? fs.readdirSync(folder) : []) {
    const [, origin, stateHash = "", index, term] = STAGED_FILE_NAME_PATTERN.exec(name) ?? [];
    if (origin !== undefined) {
      return { origin, stateHash, index: Number(index), term: Number(term) };
    }
  }
  return null;
}

function isFolder(path: string): boolean {
  return fs.lstatSync(path, { throwIfNoEntry: false })?.isDirectory() === true;
}

/**
 * Deletes a restore's files from the staging folder, and then the folder if it is empty. Other
 * files stay, because an operator may keep backups in a folder of the same name.
 */
function removeRestoreFiles(directory: string): void {
  const folder = join(directory, RESTORE_FOLDER);
  if (!isFolder(folder)) return;
  const names = fs.readdirSync(folder);
  const restoreFiles = names.filter(
    (name) => name === UNFINISHED_FILE || STAGED_FILE_NAME_PATTERN.test(name),
  );
  for (const name of restoreFiles) fs.rmSync(join(folder, name), { force: true });
  syncFolder(folder);
  if (restoreFiles.length === names.length) fs.rmdirSync(folder);
}

async function writeSnapshot(
  path: string,
  { index, term }: InitialState,
  chunks: Iterable<Uint8Array>,
): Promise<void> {
  await using handle = await open(path, "w", 0o600);
  const hash = new ContentHash();
  let [totalBytes, syncedBytes] = [0, 0];
  await handle.writeFile(new Uint8Array(HEADER_BYTES));
  for (const chunk of chunks) {
    hash.add(chunk);
    await handle.writeFile(chunk);
    totalBytes += chunk.length;
    if (totalBytes - syncedBytes < SYNC_EVERY_BYTES) continue;
    await handle.datasync();
    syncedBytes = totalBytes;
  }
  const snapshotIdentity = {
    lastIncludedIndex: index,
    lastIncludedTerm: term,
    snapshotId: hash.snapshotId(),
  };
  await handle.write(encodeHeader({ name: snapshotIdentity, totalBytes }), 0, HEADER_BYTES, 0);
  await handle.sync();
}
