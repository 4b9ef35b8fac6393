import { randomBytes } from "node:crypto";
import type { FileHandle } from "node:fs/promises";

import type { LogIndex, Term } from "@quorate/wire";

import type {
  ContentCheck,
  SnapshotName,
  SnapshotReader,
  SnapshotReceiver,
  SnapshotStore,
  SnapshotWriter,
} from "../../ports/snapshot-store.ts";
import { assert } from "../../raft/index.ts";
import type { SnapshotPoint } from "../../raft/index.ts";
import { SnapshotAppender } from "./snapshot-appender.ts";
import type { SnapshotDisk } from "./snapshot-disk.ts";
import {
  ContentHash,
  encodeHeader,
  HEADER_BYTES,
  SERVING_STEP_BYTES,
  verifyContent,
  snapshotFileName,
} from "./snapshot-file.ts";
import type { SnapshotHeader } from "./snapshot-file.ts";

/** Bytes written between two syncs. The log's syncs queue behind each of them. */
const SYNC_BYTES = 2 * 1024 * 1024;

/** A complete, durable file. It stays open until it has been replaced and has no readers. */
export interface StoredSnapshot extends SnapshotHeader {
  readonly handle: FileHandle;
  readers: number;
  isReplaced: boolean;
}

/** A partly received file. It is kept when its receiver aborts, so that the transfer can resume. */
export interface PartFile extends SnapshotHeader {
  readonly path: string;
  /** Null until the file is created. */
  handle: FileHandle | null;
  /** Bytes of content written so far. */
  storedBytes: number;
  /** Settles when the last operation started on the file has finished. */
  tail: Promise<void>;
  /** The file is being deleted, and accepts no more writes. */
  isDropped: boolean;
}

/** The files found in the folder at startup. */
export interface FoundSnapshots {
  readonly current: StoredSnapshot | null;
  readonly part: PartFile | null;
}

/**
 * Stores snapshots as files in a folder next to the database. `<index>-<term>.snap` is complete and
 * durable; `….part` is not. The storage creates this store, and notifies it of each snapshot
 * switch.
 */
export class FileSnapshotStore implements SnapshotStore {
  readonly #disk: SnapshotDisk;
  /** Complete files that the database has not switched to yet, by file name. */
  readonly #finished: Map<string, StoredSnapshot> = new Map();
  #current: StoredSnapshot | null;
  #part: PartFile | null;

  /** Use `openStorage` instead. */
  constructor(disk: SnapshotDisk, found: FoundSnapshots) {
    this.#disk = disk;
    this.#current = found.current;
    this.#part = found.part;
    if (found.current !== null) disk.adopt(found.current.handle);
    if (found.part !== null && found.part.handle !== null) disk.adopt(found.part.handle);
  }

  create(lastIncludedIndex: LogIndex, lastIncludedTerm: Term): SnapshotWriter {
    const path = this.#partPath(lastIncludedIndex, lastIncludedTerm);
    const onFinished = (header: SnapshotHeader, handle: FileHandle): Promise<void> =>
      this.#publish(header, handle, path);
    return new FileSnapshotWriter(
      this.#disk,
      path,
      { lastIncludedIndex, lastIncludedTerm },
      onFinished,
    );
  }

  receive(name: SnapshotName, totalBytes: number): SnapshotReceiver {
    let part = this.#part;
    if (part === null || !isSame(part, { name, totalBytes })) {
      if (part !== null) this.#drop(part);
      part = this.#newPart(name, totalBytes);
      this.#part = part;
    }
    const onEnd = async (received: PartFile, isSound: boolean): Promise<void> => {
      if (this.#part === received) this.#part = null;
      const { handle, path } = received;
      if (isSound && handle !== null) {
        await this.#publish(received, handle, path);
        return;
      }
      if (handle !== null) await this.#disk.release(handle);
      await this.#disk.remove(path);
    };
    return new FileSnapshotReceiver(this.#disk, part, onEnd);
  }

  open(): SnapshotReader | null {
    const stored = this.#current;
    if (stored === null) return null;
    stored.readers += 1;
    return new FileSnapshotReader(this.#disk, stored, () => this.#closeUnused(stored));
  }

  /** Whether a complete, durable file for `point` is ready to be switched to. */
  holds({ lastIncludedIndex, lastIncludedTerm }: SnapshotPoint): boolean {
    return this.#finished.has(snapshotFileName(lastIncludedIndex, lastIncludedTerm));
  }

  /** Called once the database has durably switched to `point`. Deletes the older files. */
  switched({ lastIncludedIndex, lastIncludedTerm }: SnapshotPoint): void {
    const fileName = snapshotFileName(lastIncludedIndex, lastIncludedTerm);
    const next = this.#finished.get(fileName);
    assert(next !== undefined, `there is no snapshot ${fileName}`);
    this.#finished.delete(fileName);
    const older = [...this.#finished.values()].filter(
      ({ name }) => name.lastIncludedIndex <= lastIncludedIndex,
    );
    if (this.#current !== null) older.push(this.#current);
    this.#current = next;
    for (const stored of older) this.#replace(stored);
    const part = this.#part;
    if (part === null || part.name.lastIncludedIndex > lastIncludedIndex) return;
    this.#part = null;
    this.#drop(part);
  }

  /** Closes the files. No callback runs afterwards. */
  close(): Promise<void> {
    return this.#disk.close();
  }

  /** Unique for each file, so that a deletion or rename never affects another one. */
  #partPath(lastIncludedIndex: LogIndex, lastIncludedTerm: Term): string {
    const fileName = snapshotFileName(lastIncludedIndex, lastIncludedTerm);
    return this.#disk.path(`${fileName}.${randomBytes(8).toString("hex")}.part`);
  }

  #newPart(name: SnapshotName, totalBytes: number): PartFile {
    const path = this.#partPath(name.lastIncludedIndex, name.lastIncludedTerm);
    const tail = Promise.resolve();
    return { name, totalBytes, path, handle: null, storedBytes: 0, tail, isDropped: false };
  }

  /** Gives a fully written and synced file its final name. */
  async #publish(header: SnapshotHeader, handle: FileHandle, path: string): Promise<void> {
    const { name, totalBytes } = header;
    const fileName = snapshotFileName(name.lastIncludedIndex, name.lastIncludedTerm);
    const current = this.#current?.name;
    if (current !== undefined && name.lastIncludedIndex <= current.lastIncludedIndex) {
      // The current snapshot is at least as new, so nothing will switch to this one.
      await this.#disk.release(handle);
      await this.#disk.remove(path);
      return;
    }
    await this.#disk.publish(path, this.#disk.path(fileName));
    const before = this.#finished.get(fileName);
    const stored = { name, totalBytes, handle, readers: 0, isReplaced: false };
    this.#finished.set(fileName, stored);
    if (before !== undefined) await this.#disk.release(before.handle);
  }

  /** Unlinks a file immediately, and closes it once it has no readers. */
  #replace(stored: StoredSnapshot): void {
    const { lastIncludedIndex, lastIncludedTerm } = stored.name;
    const fileName = snapshotFileName(lastIncludedIndex, lastIncludedTerm);
    this.#finished.delete(fileName);
    const path = this.#disk.path(fileName);
    const removed = (): void => {
      stored.isReplaced = true;
      this.#closeUnused(stored);
    };
    this.#disk.run("removing a snapshot", () => this.#disk.remove(path), removed);
  }

  #closeUnused(stored: StoredSnapshot): void {
    if (!stored.isReplaced || stored.readers > 0) return;
    this.#disk.run("closing a snapshot", () => this.#disk.releaseRemoved(stored.handle), nothing);
  }

  #drop(part: PartFile): void {
    part.isDropped = true;
    const remove = async (): Promise<void> => {
      await part.tail;
      if (part.handle !== null) await this.#disk.release(part.handle);
      await this.#disk.remove(part.path);
    };
    this.#disk.run("removing a partly received snapshot", remove, nothing);
  }
}

class FileSnapshotWriter implements SnapshotWriter {
  readonly #disk: SnapshotDisk;
  readonly #path: string;
  readonly #point: Omit<SnapshotName, "snapshotId">;
  readonly #onFinished: (header: SnapshotHeader, handle: FileHandle) => Promise<void>;
  readonly #hash: ContentHash = new ContentHash();
  readonly #handle: Promise<FileHandle>;
  #appender: SnapshotAppender | null = null;
  #snapshotId = "";
  #totalBytes = 0;
  #unsyncedBytes = 0;
  #isAborted = false;
  #isFinished = false;
  #tail: Promise<void> = Promise.resolve();
  readonly #isWanted = (): boolean => !this.#isAborted && !this.#disk.isStopped;

  constructor(
    disk: SnapshotDisk,
    path: string,
    point: Omit<SnapshotName, "snapshotId">,
    onFinished: (header: SnapshotHeader, handle: FileHandle) => Promise<void>,
  ) {
    this.#disk = disk;
    this.#path = path;
    this.#point = point;
    this.#onFinished = onFinished;
    this.#handle = disk.create(path);
    disk.run("creating a snapshot file", () => this.#handle, nothing);
  }

  get name(): SnapshotName {
    return { ...this.#point, snapshotId: this.#snapshotId };
  }

  write(chunk: Uint8Array, done: () => void): void {
    const append = async (): Promise<void> => {
      const handle = await this.#handle;
      this.#hash.add(chunk);
      this.#appender ??= new SnapshotAppender(this.#disk, this.#path, handle);
      await this.#appender.append(chunk);
      this.#totalBytes += chunk.length;
      this.#unsyncedBytes += chunk.length;
      if (this.#unsyncedBytes < SYNC_BYTES) return;
      this.#unsyncedBytes = 0;
      await handle.datasync();
    };
    this.#run("writing a snapshot", append, done);
  }

  finish(done: () => void, check?: ContentCheck): void {
    const finish = async (): Promise<void> => {
      const handle = await this.#handle;
      await this.#appender?.end();
      this.#snapshotId = this.#hash.snapshotId();
      const header = { name: this.name, totalBytes: this.#totalBytes };
      await this.#disk.write(handle, encodeHeader(header), 0);
      await handle.datasync();
      const isUsable = check?.finish(await readBack(handle, header, check, this.#isWanted)) ?? true;
      if (this.#isAborted || !isUsable) return;
      this.#isFinished = true;
      await this.#onFinished(header, handle);
    };
    this.#run("finishing a snapshot", finish, done);
  }

  abort(): void {
    if (this.#isAborted) return;
    this.#isAborted = true;
    const remove = async (): Promise<void> => {
      await this.#tail;
      if (this.#isFinished) return;
      await this.#appender?.close();
      await this.#disk.release(await this.#handle);
      await this.#disk.remove(this.#path);
    };
    this.#disk.run("aborting a snapshot", remove, nothing);
  }

  #run(doing: string, work: () => Promise<void>, done: () => void): void {
    const begun = work();
    this.#tail = begun.then(nothing, nothing);
    const whenDone = (): void => {
      if (!this.#isAborted) done();
    };
    this.#disk.run(doing, () => begun, whenDone);
  }
}

class FileSnapshotReceiver implements SnapshotReceiver {
  readonly #disk: SnapshotDisk;
  readonly #part: PartFile;
  readonly #onEnd: (part: PartFile, isSound: boolean) => Promise<void>;
  #unsyncedBytes = 0;
  #isAborted = false;
  #isTooLong = false;

  constructor(
    disk: SnapshotDisk,
    part: PartFile,
    onEnd: (part: PartFile, isSound: boolean) => Promise<void>,
  ) {
    this.#disk = disk;
    this.#part = part;
    this.#onEnd = onEnd;
  }

  get name(): SnapshotName {
    return this.#part.name;
  }

  get nextOffset(): number {
    return this.#part.storedBytes;
  }

  write(chunk: Uint8Array, done: () => void): void {
    const part = this.#part;
    const append = async (): Promise<void> => {
      if (part.storedBytes + chunk.length > part.totalBytes) this.#isTooLong = true;
      if (this.#isTooLong || this.#isAborted || part.isDropped) return;
      const handle = await this.#open();
      await this.#disk.write(handle, chunk, HEADER_BYTES + part.storedBytes);
      this.#unsyncedBytes += chunk.length;
      if (this.#unsyncedBytes >= SYNC_BYTES) {
        this.#unsyncedBytes = 0;
        await handle.datasync();
      }
      // Bytes written after an abort do not count: a resumed receiver starts at the offset before
      // them.
      if (!this.#isAborted) part.storedBytes += chunk.length;
    };
    this.#run("writing a received snapshot chunk", append, done);
  }

  finish(done: (isSound: boolean) => void, check?: ContentCheck): void {
    const part = this.#part;
    const finish = async (): Promise<boolean> => {
      if (part.isDropped) return false;
      const handle = await this.#open();
      await handle.datasync();
      const isWanted = (): boolean => !this.#disk.isStopped;
      const isIntact = !this.#isTooLong && (await readBack(handle, part, check, isWanted));
      if (!isWanted()) return false;
      const isSound = isIntact && (check?.finish(true) ?? true);
      if (!this.#isAborted && !part.isDropped) await this.#onEnd(part, isSound);
      return isSound;
    };
    this.#run("finishing a received snapshot", finish, done);
  }

  /** Keeps the stored bytes, so that another receiver of the same snapshot can resume. */
  abort(): void {
    this.#isAborted = true;
  }

  async #open(): Promise<FileHandle> {
    const part = this.#part;
    if (part.handle !== null) return part.handle;
    const handle = await this.#disk.create(part.path);
    part.handle = handle;
    await this.#disk.write(handle, encodeHeader(part), 0);
    return handle;
  }

  /** Queues `work` behind the file's earlier operations, including those of a previous receiver. */
  #run<Result>(doing: string, work: () => Promise<Result>, done: (result: Result) => void): void {
    const before = this.#part.tail;
    const begun = before.then(work);
    this.#part.tail = begun.then(nothing, nothing);
    this.#disk.run(
      doing,
      () => begun,
      (result) => {
        if (!this.#isAborted) done(result);
      },
    );
  }
}

class FileSnapshotReader implements SnapshotReader {
  readonly name: SnapshotName;
  readonly totalBytes: number;
  readonly #disk: SnapshotDisk;
  readonly #stored: StoredSnapshot;
  readonly #onClosed: () => void;
  #isClosed = false;
  #reading: Promise<unknown> = Promise.resolve();

  constructor(disk: SnapshotDisk, stored: StoredSnapshot, onClosed: () => void) {
    this.name = stored.name;
    this.totalBytes = stored.totalBytes;
    this.#disk = disk;
    this.#stored = stored;
    this.#onClosed = onClosed;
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
    this.#reading = reading.then(nothing, nothing);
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
    void this.#reading.then(() => {
      this.#stored.readers -= 1;
      this.#onClosed();
    });
  }
}

/** Whether the file matches its header. Gives up once the result is no longer wanted. */
function readBack(
  handle: FileHandle,
  header: SnapshotHeader,
  check: ContentCheck | undefined,
  isWanted: () => boolean,
): Promise<boolean> {
  const onContent = (chunk: Uint8Array): boolean => {
    check?.write(chunk);
    return isWanted();
  };
  return verifyContent(handle, header, onContent, SERVING_STEP_BYTES);
}

function isSame(part: PartFile, { name, totalBytes }: SnapshotHeader): boolean {
  return (
    part.totalBytes === totalBytes &&
    part.name.snapshotId === name.snapshotId &&
    part.name.lastIncludedIndex === name.lastIncludedIndex &&
    part.name.lastIncludedTerm === name.lastIncludedTerm
  );
}

function nothing(): void {
  // no follow-up is needed
}
