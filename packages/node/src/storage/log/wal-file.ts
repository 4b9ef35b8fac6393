import * as fs from "node:fs";
import { dirname } from "node:path";

import { detectLostFile } from "../failures/lost-files.ts";
import { isOutOfSpace } from "../failures/storage-error.ts";

/**
 * SQLite's write-ahead log file is filled with zeros to this size in advance. Commits then
 * overwrite it instead of growing it, so their syncs need not update the file's metadata.
 */
const WAL_PREFILL_BYTES: number = 8 * 1024 * 1024;

/** Magic number, version, page size, checkpoint sequence number, two salts, two checksums. */
const HEADER_BYTES = 32;
const PAGE_SIZE_OFFSET = 8;
const HEADER_SALTS_OFFSET = 16;
const HEADER_CHECKSUMS_OFFSET = 24;
/** Page number, commit marker, two salts, two checksums: 32 bits each. */
const FRAME_HEADER_BYTES = 24;
const FRAME_COMMIT_MARKER_OFFSET = 4;
const FRAME_SALTS_OFFSET = 8;
const FRAME_CHECKSUMS_OFFSET = 16;
/** The unit that a disk writes atomically. */
const SECTOR_BYTES = 512;
/**
 * The size of each write when prefilling. Linux's page cache holds a file in chunks as large as the
 * writes that created the file. Writing or syncing one block makes the kernel scan that block's
 * whole chunk, so large chunks would slow down commits.
 */
const PREFILL_STEP_BYTES = 256 * 1024;

/**
 * The header starts with one of these two magic numbers, which gives the byte order used to compute
 * checksums (sqlite.org/fileformat2.html §4.1).
 */
const MAGIC_LITTLE_ENDIAN = 0x377f0682;
const MAGIC_BIG_ENDIAN = 0x377f0683;

/**
 * Direct access to an open SQLite database's `-wal` file, through a descriptor separate from
 * SQLite's. Only the thread that holds the database's exclusive lock may use this class.
 * The descriptor stays open until the database is closed, so that no I/O error is missed. When a
 * write-back fails, Linux reports the error once to each descriptor that was open at the time.
 * Closing any descriptor of a file drops all the process's locks on that file. That is harmless
 * here, because SQLite locks the database file and never the `-wal` file.
 */
export class WalFile {
  readonly #prefillBytes: number;
  readonly #descriptor: number;
  /**
   * The descriptor of the file's directory. It stays open so that the directory can be synced even
   * when the process has run out of file descriptors.
   */
  readonly #directoryDescriptor: number;

  constructor(path: string, prefillBytes: number = WAL_PREFILL_BYTES) {
    this.#prefillBytes = prefillBytes;
    this.#descriptor = fs.openSync(path, "r+");
    try {
      this.#directoryDescriptor = fs.openSync(dirname(path), "r");
    } catch (error) {
      fs.closeSync(this.#descriptor);
      throw error;
    }
  }

  sizeBytes(): number {
    return fs.fstatSync(this.#descriptor).size;
  }

  /**
   * Checks whether the file at `path` was deleted or replaced while open. Returns a description of
   * what happened, or null if it is still this file.
   */
  checkDeletedOrReplaced(path: string): string | null {
    return detectLostFile(path, this.#descriptor);
  }

  /**
   * The log's cumulative checksum after its first `frameCount` frames. Returns null if any frame
   * from `firstCheckedFrame` to `frameCount - 1` is missing.
   */
  checksumAfter(frameCount: number, firstCheckedFrame: number = frameCount - 1): string | null {
    const header = this.#read(0, HEADER_BYTES);
    if (header === null || !isValidHeader(header)) return null;
    let lastFrameHeader: DataView | null = null;
    for (let frame = firstCheckedFrame; frame < frameCount; frame += 1) {
      lastFrameHeader = this.#read(positionOf(frame, header), FRAME_HEADER_BYTES);
      if (lastFrameHeader === null || !belongsToLog(lastFrameHeader, header)) return null;
    }
    return lastFrameHeader === null
      ? null
      : checksumsAt(lastFrameHeader, FRAME_CHECKSUMS_OFFSET).join();
  }

  /** Makes everything committed before this call durable. */
  sync(): void {
    fs.fdatasyncSync(this.#descriptor);
  }

  /**
   * Extends the file with zeros to `prefillBytes`, and syncs the file and its directory entry.
   * SQLite treats zeros as the end of the log, and overwrites them later. If `mustFit` is false,
   * running out of space is tolerated: commits still work, but are slower because they have to grow
   * the file.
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
    fs.fsyncSync(this.#directoryDescriptor);
  }

  /**
   * Looks for durable transactions that SQLite's recovery has dropped, and returns a description of
   * the damage, or null. SQLite silently stops at the first frame with a bad checksum.
   * A crash can tear only the last transaction, because each is synced before the next begins. So
   * if the dropped frames contain a commit and then more frames of this log, that commit was
   * durable, and has been lost to corruption. If a crash could also explain the frames, we assume a
   * crash, because a node that refuses to start has to be replaced.
   * @param validFrames The number of frames that SQLite found valid.
   */
  findDamage(validFrames: number): string | null {
    const header = this.#read(0, HEADER_BYTES);
    if (header === null) return null;
    if (isZero(header)) {
      // A header of zeros with data after it means damage. A crash cannot cause that, because the
      // disk is updated in this order: the old contents are removed, then the header is written,
      // then the frames.
      return this.#isAllZeros() ? null : "the header of the write-ahead log is missing";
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
        frameHeader.getUint32(FRAME_COMMIT_MARKER_OFFSET) !== 0 &&
        (!isSplitAcrossSectors(position) || this.#isFrameComplete(position, header));
    }
  }

  /**
   * Whether the frame at `position` was written completely, judging by its checksum. At least two
   * frames must precede it.
   * A frame's checksum continues from the previous frame's, but that frame may be the corrupt one.
   * So two starting values are tried: the checksum stored in the previous frame, and the same
   * checksum recomputed from the frame before that.
   */
  #isFrameComplete(position: number, header: DataView): boolean {
    const frameBytes = frameBytesOf(header);
    const frameBeforePrevious = this.#read(position - 2 * frameBytes, frameBytes);
    const previousFrame = this.#read(position - frameBytes, frameBytes);
    const frame = this.#read(position, frameBytes);
    if (frameBeforePrevious === null || previousFrame === null || frame === null) return false;
    const isLittleEndian = header.getUint32(0) === MAGIC_LITTLE_ENDIAN;
    const expected = checksumsAt(frame, FRAME_CHECKSUMS_OFFSET);
    return [
      checksumsAt(previousFrame, FRAME_CHECKSUMS_OFFSET),
      checksumFrame(
        checksumsAt(frameBeforePrevious, FRAME_CHECKSUMS_OFFSET),
        previousFrame,
        isLittleEndian,
      ),
    ].some((before) => areEqual(checksumFrame(before, frame, isLittleEndian), expected));
  }

  /**
   * Keeps the first `frameCount` frames, and durably erases the later frames, which a rolled-back
   * transaction wrote.
   * Without this, the next transaction might be shorter and leave some old frames after its commit.
   * If a crash then tore the new transaction, {@link findDamage} would mistake the old frames for
   * later writes, and report corruption.
   * On a copy-on-write file system, erasing can fail for lack of space. It is safe to retry.
   */
  eraseAfter(frameCount: number): void {
    const header = this.#read(0, HEADER_BYTES);
    if (header === null || isZero(header)) return;
    if (frameCount === 0) {
      // With no frame to keep, clear the whole file. Its header may still belong to the previous
      // log, all of whose frames have been checkpointed.
      this.#clear();
      return;
    }
    let end = frameCount;
    for (; ; end += 1) {
      const frameHeader = this.#read(positionOf(end, header), FRAME_HEADER_BYTES);
      if (frameHeader === null || !belongsToLog(frameHeader, header)) break;
    }
    const zeros = new Uint8Array(FRAME_HEADER_BYTES);
    // Erase from the end. If this fails midway, the remaining frames still start at `frameCount`,
    // where the next call looks for them.
    for (let frame = end - 1; frame >= frameCount; frame -= 1) {
      const position = positionOf(frame, header);
      for (let writtenBytes = 0; writtenBytes < zeros.length;) {
        writtenBytes += fs.writeSync(
          this.#descriptor,
          zeros,
          writtenBytes,
          zeros.length - writtenBytes,
          position + writtenBytes,
        );
      }
    }
    this.sync();
  }

  close(): void {
    fs.closeSync(this.#directoryDescriptor);
    fs.closeSync(this.#descriptor);
  }

  #clear(): void {
    fs.ftruncateSync(this.#descriptor, 0);
    fs.fsyncSync(this.#descriptor);
    this.prefill(false);
  }

  #isAllZeros(): boolean {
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
 * same file. Each log has two salts (a counter and a random number), which are copied into its
 * frames. A frame of an earlier log matches neither salt. A frame that matches only one salt
 * belongs to this log, but was corrupted on disk. A crash cannot cause that, because both salts are
 * in the same sector.
 */
function belongsToLog(frameHeader: DataView, header: DataView): boolean {
  return [0, 4].some(
    (saltOffset) =>
      frameHeader.getUint32(FRAME_SALTS_OFFSET + saltOffset) ===
      header.getUint32(HEADER_SALTS_OFFSET + saltOffset),
  );
}

/**
 * Whether a sector boundary separates the commit marker of the frame at `position` from its salts.
 * A crash can then leave an earlier log's commit marker in front of this log's salts.
 */
function isSplitAcrossSectors(position: number): boolean {
  return (position + FRAME_SALTS_OFFSET) % SECTOR_BYTES === 0;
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

interface WordRange {
  readonly view: DataView;
  readonly start: number;
  readonly end: number;
  readonly isLittleEndian: boolean;
}

/** Extends `checksums` over `words`. */
function checksumWords(
  checksums: Checksums,
  { view, start, end, isLittleEndian }: WordRange,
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
  const afterFrameHeader = checksumWords(before, {
    view,
    start: 0,
    end: FRAME_SALTS_OFFSET,
    isLittleEndian,
  });
  const page = { view, start: FRAME_HEADER_BYTES, end: view.byteLength, isLittleEndian };
  return checksumWords(afterFrameHeader, page);
}

function areEqual(one: Checksums, other: Checksums): boolean {
  return one[0] === other[0] && one[1] === other[1];
}
