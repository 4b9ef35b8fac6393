import * as fs from "node:fs";
import { dirname } from "node:path";

import { findLoss } from "../failures/lost-files.ts";
import { isOutOfSpace } from "../failures/storage-error.ts";

/**
 * Up to this size the write-ahead log is overwritten in place, so commits change no file metadata.
 */
const WAL_PREFILL_BYTES: number = 8 * 1024 * 1024;

/** Magic number, version, page size, checkpoint sequence number, two salts, two checksums. */
const HEADER_BYTES = 32;
const PAGE_SIZE_OFFSET = 8;
const HEADER_SALTS_OFFSET = 16;
const HEADER_CHECKSUMS_OFFSET = 24;
/** Page number, commit marker, two salts, two checksums: 32 bits each. */
const FRAME_HEADER_BYTES = 24;
const COMMIT_OFFSET = 4;
const SALTS_OFFSET = 8;
const CHECKSUMS_OFFSET = 16;
/** The unit that a disk writes atomically. */
const SECTOR_BYTES = 512;
/**
 * Prefill in small writes: Linux caches a file in units as large as the writes that created it, and
 * later scans a whole unit for each block that is written or synced.
 */
const PREFILL_STEP_BYTES = 256 * 1024;

/** The last bit is set if checksums use big-endian words (sqlite.org/fileformat2.html §4.1). */
const MAGIC_LITTLE_ENDIAN = 0x377f0682;
const MAGIC_BIG_ENDIAN = 0x377f0683;

/**
 * Our own descriptor of an open database's `-wal` file. It stays open as long as the database,
 * because Linux reports a failed write-back once to each descriptor that was open at the time. Only
 * the thread that holds the database's exclusive lock may use it. SQLite locks the database file
 * and never this one, so closing the descriptor releases no lock.
 */
export class WalFile {
  readonly #prefillBytes: number;
  readonly #descriptor: number;
  /** Kept open too, so that the directory can be synced when no file descriptor is free. */
  readonly #folderDescriptor: number;

  constructor(path: string, prefillBytes: number = WAL_PREFILL_BYTES) {
    this.#prefillBytes = prefillBytes;
    this.#descriptor = fs.openSync(path, "r+");
    try {
      this.#folderDescriptor = fs.openSync(dirname(path), "r");
    } catch (error) {
      fs.closeSync(this.#descriptor);
      throw error;
    }
  }

  sizeBytes(): number {
    return fs.fstatSync(this.#descriptor).size;
  }

  /** Says why `path` no longer leads to this file, or returns null. */
  findLoss(path: string): string | null {
    return findLoss(path, this.#descriptor);
  }

  /**
   * The log's checksum after `frames` frames, or null if any frame from number `from` up to there
   * is missing.
   */
  checksumAfter(frames: number, from: number = frames - 1): string | null {
    const header = this.#read(0, HEADER_BYTES);
    if (header === null || !isValidHeader(header)) return null;
    let last: DataView | null = null;
    for (let frame = from; frame < frames; frame += 1) {
      last = this.#read(positionOf(frame, header), FRAME_HEADER_BYTES);
      if (last === null || !belongsToLog(last, header)) return null;
    }
    return last === null ? null : checksumsAt(last, CHECKSUMS_OFFSET).join();
  }

  /** Makes everything committed before this call durable. */
  sync(): void {
    fs.fdatasyncSync(this.#descriptor);
  }

  /**
   * Extends the file with zeros to `prefillBytes`, and syncs it and its directory entry. SQLite
   * treats zeros as the end of the log, and overwrites them later. Unless `mustFit` is set, running
   * out of space is tolerated: commits are only slower when they have to grow the file.
   */
  prefill(mustFit: boolean = true): void {
    const zeros = new Uint8Array(PREFILL_STEP_BYTES);
    try {
      for (let size = this.sizeBytes(); size < this.#prefillBytes;) {
        const bytes = Math.min(zeros.length, this.#prefillBytes - size);
        size += fs.writeSync(this.#descriptor, zeros, 0, bytes, size);
      }
    } catch (error) {
      if (mustFit || !isOutOfSpace(error)) throw error;
    }
    fs.fsyncSync(this.#descriptor);
    fs.fsyncSync(this.#folderDescriptor);
  }

  /**
   * Returns evidence that the log was once longer than what SQLite recovered, or null if there is
   * none. SQLite silently stops at the first frame with a bad checksum. A crash can tear one
   * transaction, but only one, because the next does not begin until the previous one is synced. So
   * frames of this log that follow a lost commit prove that durable data is gone. If either a crash
   * or corruption could explain the frames, we assume a crash, because a node that refuses to start
   * has to be replaced.
   *
   * @param validFrames The number of frames that SQLite found valid.
   */
  findDamage(validFrames: number): string | null {
    const header = this.#read(0, HEADER_BYTES);
    if (header === null) return null;
    if (isZero(header)) {
      // A crash cannot leave data behind a zero header, so that is damage: the header reaches the
      // disk before any frame, and only after the old contents are gone.
      return this.#isEmpty() ? null : "the header of the write-ahead log is missing";
    }
    if (!isValidHeader(header)) return "the header of the write-ahead log has a wrong checksum";
    let isPastLostCommit = false;
    for (let frame = validFrames; ; frame += 1) {
      const position = positionOf(frame, header);
      const frameHeader = this.#read(position, FRAME_HEADER_BYTES);
      if (frameHeader === null) return null;
      if (!belongsToLog(frameHeader, header)) continue;
      if (isPastLostCommit) {
        return `frame ${validFrames + 1} of the write-ahead log is corrupted, and later transactions follow it`;
      }
      isPastLostCommit =
        frameHeader.getUint32(COMMIT_OFFSET) !== 0 &&
        (!isSplitAcrossSectors(position) || this.#isComplete(position, header));
    }
  }

  /**
   * Whether the frame at `position`, which has two predecessors, was written completely. One of
   * those may be the frame that stopped SQLite, so this accepts a checksum that continues from
   * either the previous frame's stored checksums or its recomputed ones.
   */
  #isComplete(position: number, header: DataView): boolean {
    const frameBytes = frameBytesOf(header);
    const first = this.#read(position - 2 * frameBytes, frameBytes);
    const second = this.#read(position - frameBytes, frameBytes);
    const third = this.#read(position, frameBytes);
    if (first === null || second === null || third === null) return false;
    const isLittleEndian = header.getUint32(0) === MAGIC_LITTLE_ENDIAN;
    const expected = checksumsAt(third, CHECKSUMS_OFFSET);
    return [
      checksumsAt(second, CHECKSUMS_OFFSET),
      checksumFrame(checksumsAt(first, CHECKSUMS_OFFSET), second, isLittleEndian),
    ].some((before) => areEqual(checksumFrame(before, third, isLittleEndian), expected));
  }

  /**
   * Durably erases the frames that a rolled-back transaction wrote after the first `frames`.
   * Otherwise, if a crash later tore a shorter transaction, they would look like proof that it was
   * durable and then lost. A copy-on-write file system may have no space for this. The call can then
   * be repeated.
   */
  eraseAfter(frames: number): void {
    const header = this.#read(0, HEADER_BYTES);
    if (header === null || isZero(header)) return;
    if (frames === 0) {
      // With no frame to keep, clear the whole file. Its header may still belong to the previous
      // log, all of whose frames have been checkpointed.
      this.#clear();
      return;
    }
    let end = frames;
    for (; ; end += 1) {
      const frameHeader = this.#read(positionOf(end, header), FRAME_HEADER_BYTES);
      if (frameHeader === null || !belongsToLog(frameHeader, header)) break;
    }
    const zeros = new Uint8Array(FRAME_HEADER_BYTES);
    // Backwards, so that a repeated call finds the frames that are left.
    for (let frame = end - 1; frame >= frames; frame -= 1) {
      const position = positionOf(frame, header);
      for (let done = 0; done < zeros.length;) {
        done += fs.writeSync(this.#descriptor, zeros, done, zeros.length - done, position + done);
      }
    }
    this.sync();
  }

  close(): void {
    fs.closeSync(this.#folderDescriptor);
    fs.closeSync(this.#descriptor);
  }

  #clear(): void {
    fs.ftruncateSync(this.#descriptor, 0);
    fs.fsyncSync(this.#descriptor);
    this.prefill(false);
  }

  #isEmpty(): boolean {
    const bytes = Buffer.alloc(PREFILL_STEP_BYTES);
    const zeros = Buffer.alloc(PREFILL_STEP_BYTES);
    for (let position = 0; ; position += bytes.length) {
      const length = fs.readSync(this.#descriptor, bytes, 0, bytes.length, position);
      if (length === 0) return true;
      if (bytes.compare(zeros, 0, length, 0, length) !== 0) return false;
    }
  }

  #read(position: number, bytes: number): DataView | null {
    const view = new DataView(new ArrayBuffer(bytes));
    return fs.readSync(this.#descriptor, view, 0, bytes, position) === bytes ? view : null;
  }
}

function frameBytesOf(header: DataView): number {
  return FRAME_HEADER_BYTES + header.getUint32(PAGE_SIZE_OFFSET);
}

/** The file offset of frame number `frame`, counting from 0. */
function positionOf(frame: number, header: DataView): number {
  return HEADER_BYTES + frame * frameBytesOf(header);
}

function isZero(view: DataView): boolean {
  for (let offset = 0; offset < view.byteLength; offset += 1) {
    if (view.getUint8(offset) !== 0) return false;
  }
  return true;
}

/**
 * Whether a frame belongs to the log that starts with `header`, and not to an earlier log in the
 * same file. One matching salt is enough: the first is a counter, and the second is random for each
 * log. Both are in the same sector, so if only one matches, the other was corrupted on disk.
 */
function belongsToLog(frameHeader: DataView, header: DataView): boolean {
  return [0, 4].some(
    (salt) =>
      frameHeader.getUint32(SALTS_OFFSET + salt) === header.getUint32(HEADER_SALTS_OFFSET + salt),
  );
}

/**
 * Whether a sector boundary separates the commit marker of the frame at `position` from its salts.
 * A crash can then leave an earlier log's commit marker in front of this log's salts.
 */
function isSplitAcrossSectors(position: number): boolean {
  return (position + SALTS_OFFSET) % SECTOR_BYTES === 0;
}

function isValidHeader(header: DataView): boolean {
  const magic = header.getUint32(0);
  if (magic !== MAGIC_LITTLE_ENDIAN && magic !== MAGIC_BIG_ENDIAN) return false;
  const isLittleEndian = magic === MAGIC_LITTLE_ENDIAN;
  const words = { view: header, start: 0, end: HEADER_CHECKSUMS_OFFSET, isLittleEndian };
  return areEqual(checksumWords([0, 0], words), checksumsAt(header, HEADER_CHECKSUMS_OFFSET));
}

/** The cumulative checksums of a log up to some offset (sqlite.org/fileformat2.html §4.2). */
type Checksums = readonly [first: number, second: number];

function checksumsAt(view: DataView, offset: number): Checksums {
  return [view.getUint32(offset), view.getUint32(offset + 4)];
}

interface Words {
  readonly view: DataView;
  readonly start: number;
  readonly end: number;
  readonly isLittleEndian: boolean;
}

/** Extends `checksums` over `words`. */
function checksumWords(
  checksums: Checksums,
  { view, start, end, isLittleEndian }: Words,
): Checksums {
  let [first, second] = checksums;
  for (let offset = start; offset < end; offset += 8) {
    first = (first + view.getUint32(offset, isLittleEndian) + second) >>> 0;
    second = (second + view.getUint32(offset + 4, isLittleEndian) + first) >>> 0;
  }
  return [first, second];
}

/** Extends the checksums over a frame: its page number and commit marker, then the page. */
function checksumFrame(before: Checksums, view: DataView, isLittleEndian: boolean): Checksums {
  const first = checksumWords(before, { view, start: 0, end: SALTS_OFFSET, isLittleEndian });
  const page = { view, start: FRAME_HEADER_BYTES, end: view.byteLength, isLittleEndian };
  return checksumWords(first, page);
}

function areEqual(one: Checksums, other: Checksums): boolean {
  return one[0] === other[0] && one[1] === other[1];
}
