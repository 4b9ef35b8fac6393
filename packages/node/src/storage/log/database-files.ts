import * as fs from "node:fs";
import { crc32 } from "node:zlib";

import { detectLostFile } from "../failures/lost-files.ts";
import { isOutOfSpace } from "../failures/storage-error.ts";
import type { WalFile } from "./wal-file.ts";
import { writeMark } from "./wal-mark.ts";

/**
 * How many bytes at the start of the database file are checksummed to detect an overwrite. These
 * pages hold the term, the vote, the commit index and the root page of the log table.
 */
const CHECKSUMMED_PREFIX_BYTES = 128 * 1024;

/**
 * Detects that an open database or its write-ahead log was deleted, replaced or overwritten. SQLite
 * itself would not notice, and would keep writing to its open file descriptors. Timestamps are
 * ignored, so that `touch` is harmless.
 */
export class DatabaseFiles {
  readonly #path: string;
  readonly #wal: WalFile;
  readonly #descriptor: number;
  readonly #prefixBuffer = new Uint8Array(CHECKSUMMED_PREFIX_BYTES);
  #databaseFingerprint: string;
  /**
   * The number of frames (page records) in SQLite's write-ahead log at the last check, and their
   * checksum. SQLite never changes committed frames before a checkpoint, so a different checksum
   * means that the file was overwritten.
   */
  #walAtLastCheck: { readonly frames: number; readonly checksum: string | null } | null = null;

  constructor(path: string, wal: WalFile) {
    this.#path = path;
    this.#wal = wal;
    this.#descriptor = fs.openSync(path, "r+");
    this.#databaseFingerprint = this.#fingerprintDatabase();
  }

  databaseBytes(): number {
    return fs.fstatSync(this.#descriptor).size;
  }

  /**
   * Records the database file's new size and checksum. Call after each SQLite checkpoint, even a
   * failed one. SQLite writes to the database file only during checkpoints.
   */
  onCheckpoint(): void {
    this.#databaseFingerprint = this.#fingerprintDatabase();
    this.#walAtLastCheck = null;
  }

  /** Durably marks the database file as incomplete, unless a copy-on-write disk has no room. */
  markIncomplete(): void {
    try {
      writeMark(this.#descriptor, this.#wal.sizeBytes());
    } catch (error) {
      if (isOutOfSpace(error)) return;
      throw error;
    }
    fs.fdatasyncSync(this.#descriptor);
    this.#databaseFingerprint = this.#fingerprintDatabase();
  }

  /**
   * Describes the problem if the database or its write-ahead log is no longer at its path, or
   * returns null.
   */
  describeMissingFile(): string | null {
    return (
      detectLostFile(this.#path, this.#descriptor) ??
      this.#wal.checkDeletedOrReplaced(`${this.#path}-wal`)
    );
  }

  /**
   * Returns a message if the database or its write-ahead log was overwritten in place, for example
   * by `cp`. Otherwise returns null.
   * @param frames The number of frames in the write-ahead log, or 0 if all of them are
   * checkpointed.
   */
  describeOverwrittenFile(frames: number): string | null {
    if (this.#fingerprintDatabase() !== this.#databaseFingerprint) {
      return `${this.#path} was overwritten`;
    }
    const previousWal = this.#walAtLastCheck;
    const firstFrameToCheck = Math.min(previousWal?.frames ?? 0, frames - 1);
    this.#walAtLastCheck =
      frames === 0
        ? null
        : { frames, checksum: this.#wal.checksumAfter(frames, firstFrameToCheck) };
    const isChanged =
      previousWal !== null && this.#wal.checksumAfter(previousWal.frames) !== previousWal.checksum;
    return isChanged || this.#walAtLastCheck?.checksum === null
      ? `${this.#path}-wal was overwritten`
      : null;
  }

  /**
   * Call only after SQLite has closed the database. Under POSIX, closing any descriptor of a file
   * releases all of the process's locks on that file, including SQLite's.
   */
  close(): void {
    fs.closeSync(this.#descriptor);
  }

  #fingerprintDatabase(): string {
    const length = fs.readSync(
      this.#descriptor,
      this.#prefixBuffer,
      0,
      CHECKSUMMED_PREFIX_BYTES,
      0,
    );
    return `${this.databaseBytes()}:${crc32(this.#prefixBuffer.subarray(0, length))}`;
  }
}
