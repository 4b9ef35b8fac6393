import { randomBytes } from "node:crypto";
import type { FileHandle } from "node:fs/promises";

import type { LogIndex, Term } from "@quorate/wire";

import type {
  OnDiscarded,
  SnapshotName,
  SnapshotReader,
  SnapshotReceiver,
  SnapshotStore,
  SnapshotWriter,
} from "../../ports/snapshot-store.ts";
import { assert } from "../../raft/index.ts";
import type { SnapshotPoint } from "../../raft/index.ts";
import { detectLostFileAsync } from "../failures/lost-files.ts";
import type { SnapshotDisk } from "./snapshot-disk.ts";
import {
  HEADER_BYTES,
  readHeader,
  BACKGROUND_VERIFY_CHUNK_BYTES,
  snapshotFileName,
  verifyContent,
  type SnapshotHeader,
} from "./snapshot-file.ts";
import {
  FileSnapshotReceiver,
  FileSnapshotWriter,
  noop,
  type PartialFile,
} from "./snapshot-writers.ts";

/**
 * A complete, durable snapshot file. The file stays open until it has been replaced or given up as
 * lost, and its last reader has closed.
 */
export interface StoredSnapshot extends SnapshotHeader {
  readonly handle: FileHandle;
  readerCount: number;
  isReplaced: boolean;
  /** The file's modification time when it was last known to be intact. */
  mtimeMs: number;
  /**
   * Null while the file is intact. A file is "lost" if a restarted node could not load it, for
   * example because it was deleted or overwritten. This field then says why. The reason stays set
   * even if the file reappears, because only a newly written file is known to be durable.
   */
  lossReason: string | null;
}

/** The files found in the folder at startup. */
export interface FoundSnapshots {
  readonly current: StoredSnapshot | null;
  readonly partialFile: PartialFile | null;
}

/**
 * Stores snapshots as files in a folder next to the database. `<index>-<term>.snap` is complete and
 * durable; a file ending in `.part` is not. The database records which snapshot is current. Call
 * `switched` after that record has changed.
 */
export class FileSnapshotStore implements SnapshotStore {
  readonly #disk: SnapshotDisk;
  /** Complete files that the database has not switched to yet, by file name. */
  readonly #finishedFiles: Map<string, StoredSnapshot> = new Map();
  #current: StoredSnapshot | null;
  #partialFile: PartialFile | null;
  #receiver: FileSnapshotReceiver | null = null;

  /** Use `openStorage` instead. */
  constructor(disk: SnapshotDisk, found: FoundSnapshots) {
    this.#disk = disk;
    this.#current = found.current;
    this.#partialFile = found.partialFile;
    if (found.current !== null) disk.adopt(found.current.handle, found.current.totalBytes);
    if (found.partialFile !== null && found.partialFile.handle !== null) {
      disk.adopt(found.partialFile.handle, found.partialFile.storedBytes);
    }
  }

  create(
    lastIncludedIndex: LogIndex,
    lastIncludedTerm: Term,
    onDiscarded: OnDiscarded = noop,
  ): SnapshotWriter {
    const path = this.#partialFilePath(lastIncludedIndex, lastIncludedTerm);
    const onFinished = (header: SnapshotHeader, handle: FileHandle): Promise<void> =>
      this.#publish(header, handle, path);
    return new FileSnapshotWriter(
      this.#disk,
      path,
      { lastIncludedIndex, lastIncludedTerm },
      { onFinished, onDiscarded, waitsForFolder: (this.#current?.lossReason ?? null) !== null },
    );
  }

  receive(
    name: SnapshotName,
    totalBytes: number,
    onDiscarded: OnDiscarded = noop,
  ): SnapshotReceiver {
    let partialFile = this.#partialFile;
    if (partialFile === null || !isSameSnapshot(partialFile, { name, totalBytes })) {
      if (partialFile !== null) this.#deletePartialFile(partialFile);
      partialFile = this.#newPartialFile(name, totalBytes);
      this.#partialFile = partialFile;
    }
    const onEnd = async (received: PartialFile, isValid: boolean): Promise<void> => {
      if (this.#partialFile === received) this.#partialFile = null;
      const { handle, path } = received;
      if (isValid && handle !== null) {
        await this.#publish(received, handle, path);
        return;
      }
      if (handle !== null) await this.#disk.closeFile(handle);
      await this.#disk.remove(path);
    };
    this.#receiver = new FileSnapshotReceiver(this.#disk, partialFile, onEnd, (isOutOfSpace) => {
      if (this.#partialFile === partialFile) this.#partialFile = null;
      this.#deletePartialFile(partialFile);
      onDiscarded(isOutOfSpace);
    });
    return this.#receiver;
  }

  /** Deletes a partly received file, unless it is still being received. */
  dropIdlePart(): void {
    if (this.#partialFile === null || this.#receiver?.isAborted === false) return;
    this.#deletePartialFile(this.#partialFile);
    this.#partialFile = null;
  }

  /**
   * Closes the current snapshot's file if it was deleted or damaged. Closing a deleted file frees
   * disk space, which the next snapshot may need.
   */
  releaseLost(): void {
    const current = this.#current;
    if (current === null || current.lossReason === null || current.isReplaced) return;
    current.isReplaced = true;
    this.#closeIfUnused(current);
  }

  /** The space that files other than the current snapshot take. */
  get transientBytes(): number {
    return (
      this.#disk.openBytes - (this.#current?.isReplaced === false ? this.#current.totalBytes : 0)
    );
  }

  /** Checks that the current snapshot's file is still intact on disk. Returns the problem, or null. */
  async findLoss(): Promise<string | null> {
    const current = this.#current;
    if (current === null) return null;
    const { lastIncludedIndex, lastIncludedTerm } = current.name;
    const path = this.#disk.path(snapshotFileName(lastIncludedIndex, lastIncludedTerm));
    const loss =
      current.lossReason ??
      (await detectLostFileAsync(path, current.handle, HEADER_BYTES + current.totalBytes)) ??
      ((await this.#isOverwritten(current)) ? `${path} was overwritten` : null);
    current.lossReason ??= loss;
    return current === this.#current ? current.lossReason : this.findLoss();
  }

  /** Rot leaves the modification time alone. Forgetting it makes `findLoss` read the file. */
  recheck(): void {
    if (this.#current !== null) this.#current.mtimeMs = Number.NaN;
  }

  open(): SnapshotReader | null {
    const stored = this.#current;
    if (stored === null || stored.isReplaced) return null;
    stored.readerCount += 1;
    const isCurrent = (): boolean => stored === this.#current;
    return new FileSnapshotReader(this.#disk, stored, isCurrent, () => this.#closeIfUnused(stored));
  }

  /**
   * Whether the given snapshot has a complete, durable file that is waiting to become the current
   * one.
   */
  holds({ lastIncludedIndex, lastIncludedTerm }: SnapshotPoint): boolean {
    return this.#finishedFiles.has(snapshotFileName(lastIncludedIndex, lastIncludedTerm));
  }

  /**
   * Called once the database has durably recorded the given snapshot as current. Deletes the older
   * files.
   */
  switched({ lastIncludedIndex, lastIncludedTerm }: SnapshotPoint): void {
    const fileName = snapshotFileName(lastIncludedIndex, lastIncludedTerm);
    const next = this.#finishedFiles.get(fileName);
    assert(next !== undefined, `there is no snapshot ${fileName}`);
    this.#finishedFiles.delete(fileName);
    const older = [...this.#finishedFiles.values()].filter(
      ({ name }) => name.lastIncludedIndex <= lastIncludedIndex,
    );
    if (this.#current !== null) older.push(this.#current);
    this.#current = next;
    for (const stored of older) this.#removeReplaced(stored);
    const partialFile = this.#partialFile;
    if (partialFile === null || partialFile.name.lastIncludedIndex > lastIncludedIndex) return;
    this.#partialFile = null;
    this.#deletePartialFile(partialFile);
  }

  /** Closes the files. No callback runs afterwards. */
  close(): Promise<void> {
    return this.#disk.close();
  }

  /**
   * Whether the file's contents have changed. The file is read only if its modification time has
   * changed. A new time with the same contents, as after `touch`, does not count.
   */
  async #isOverwritten(stored: StoredSnapshot): Promise<boolean> {
    const { handle } = stored;
    try {
      const { mtimeMs } = await handle.stat();
      if (mtimeMs === stored.mtimeMs) return false;
      const header = await readHeader(handle);
      if (header === null || !isSameSnapshot(header, stored)) return true;
      if (!(await verifyContent(handle, stored, () => true, BACKGROUND_VERIFY_CHUNK_BYTES))) {
        return true;
      }
      stored.mtimeMs = mtimeMs;
    } catch {
      // The file may have been closed meanwhile. If not, the next check tries again.
    }
    return false;
  }

  /**
   * Returns a new path for a `.part` file. The path has a random suffix, so that deleting or
   * renaming the file cannot affect another file for the same snapshot.
   */
  #partialFilePath(lastIncludedIndex: LogIndex, lastIncludedTerm: Term): string {
    const fileName = snapshotFileName(lastIncludedIndex, lastIncludedTerm);
    return this.#disk.path(`${fileName}.${randomBytes(8).toString("hex")}.part`);
  }

  #newPartialFile(name: SnapshotName, totalBytes: number): PartialFile {
    const path = this.#partialFilePath(name.lastIncludedIndex, name.lastIncludedTerm);
    const lastOperation = Promise.resolve();
    return {
      name,
      totalBytes,
      path,
      handle: null,
      storedBytes: 0,
      lastOperation,
      isBeingDeleted: false,
    };
  }

  /** Gives a fully written and synced file its final name. */
  async #publish(header: SnapshotHeader, handle: FileHandle, path: string): Promise<void> {
    const { name, totalBytes } = header;
    const fileName = snapshotFileName(name.lastIncludedIndex, name.lastIncludedTerm);
    const { mtimeMs } = await handle.stat();
    const current = this.#current;
    const currentIndex = current?.name.lastIncludedIndex ?? -1;
    const isRepair =
      current !== null && current.lossReason !== null && name.lastIncludedIndex === currentIndex;
    if (name.lastIncludedIndex <= currentIndex && !isRepair) {
      // The current snapshot is at least as new, so nothing will switch to this one.
      await this.#disk.closeFile(handle);
      await this.#disk.remove(path);
      return;
    }
    await this.#disk.publish(path, this.#disk.path(fileName));
    const stored = {
      name,
      totalBytes,
      handle,
      readerCount: 0,
      isReplaced: false,
      mtimeMs,
      lossReason: null,
    };
    if (isRepair && current === this.#current) {
      // This file replaces the lost file of the current snapshot. The database already refers to
      // that snapshot, so `switched` will not be called.
      this.#current = stored;
      current.isReplaced = true;
      this.#closeIfUnused(current);
      return;
    }
    const previousFile = this.#finishedFiles.get(fileName);
    this.#finishedFiles.set(fileName, stored);
    if (previousFile !== undefined) await this.#disk.closeFile(previousFile.handle);
  }

  /** Unlinks a file immediately, and closes it once it has no readers. */
  #removeReplaced(stored: StoredSnapshot): void {
    const { lastIncludedIndex, lastIncludedTerm } = stored.name;
    const fileName = snapshotFileName(lastIncludedIndex, lastIncludedTerm);
    this.#finishedFiles.delete(fileName);
    const path = this.#disk.path(fileName);
    const onRemoved = (): void => {
      stored.isReplaced = true;
      this.#closeIfUnused(stored);
    };
    this.#disk.run("removing a snapshot", () => this.#disk.remove(path), onRemoved);
  }

  #closeIfUnused(stored: StoredSnapshot): void {
    if (!stored.isReplaced || stored.readerCount > 0) return;
    this.#disk.run("closing a snapshot", () => this.#disk.closeRemovedFile(stored.handle), noop);
  }

  #deletePartialFile(partialFile: PartialFile): void {
    partialFile.isBeingDeleted = true;
    const remove = async (): Promise<void> => {
      await partialFile.lastOperation;
      if (partialFile.handle !== null) await this.#disk.closeFile(partialFile.handle);
      await this.#disk.remove(partialFile.path);
    };
    this.#disk.run("removing a partly received snapshot", remove, noop);
  }
}

class FileSnapshotReader implements SnapshotReader {
  readonly name: SnapshotName;
  readonly totalBytes: number;
  readonly #disk: SnapshotDisk;
  readonly #stored: StoredSnapshot;
  readonly #isCurrent: () => boolean;
  readonly #onClosed: () => void;
  #isClosed = false;
  #lastRead: Promise<unknown> = Promise.resolve();

  constructor(
    disk: SnapshotDisk,
    stored: StoredSnapshot,
    isCurrent: () => boolean,
    onClosed: () => void,
  ) {
    this.name = stored.name;
    this.totalBytes = stored.totalBytes;
    this.#disk = disk;
    this.#stored = stored;
    this.#isCurrent = isCurrent;
    this.#onClosed = onClosed;
  }

  get isReplaced(): boolean {
    return !this.#isCurrent();
  }

  read(offset: number, into: Uint8Array, done: (chunk: Uint8Array) => void): void {
    assert(!this.#isClosed, "a snapshot is read after it was closed");
    const length = Math.max(0, Math.min(into.length, this.totalBytes - offset));
    const chunk = into.subarray(0, length);
    const fill = async (): Promise<Uint8Array> => {
      for (let filled = 0; filled < length;) {
        const position = HEADER_BYTES + offset + filled;
        const result = await this.#stored.handle.read(chunk, filled, length - filled, position);
        assert(result.bytesRead > 0, `the snapshot ends at ${offset + filled}`);
        filled += result.bytesRead;
      }
      return chunk;
    };
    const reading = fill();
    this.#lastRead = reading.then(noop, noop);
    this.#disk.run(
      "reading a snapshot",
      () => reading,
      (read) => {
        if (!this.#isClosed) done(read);
      },
    );
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    // A read in flight needs the file until it completes.
    void this.#lastRead.then(() => {
      this.#stored.readerCount -= 1;
      this.#onClosed();
    });
  }
}

function isSameSnapshot(header: SnapshotHeader, { name, totalBytes }: SnapshotHeader): boolean {
  return (
    header.totalBytes === totalBytes &&
    header.name.snapshotId === name.snapshotId &&
    header.name.lastIncludedIndex === name.lastIncludedIndex &&
    header.name.lastIncludedTerm === name.lastIncludedTerm
  );
}
