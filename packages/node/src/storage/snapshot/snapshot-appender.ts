import type { FileHandle } from "node:fs/promises";

import type { SnapshotDisk } from "./snapshot-disk.ts";
import { HEADER_BYTES } from "./snapshot-file.ts";
import { errorCode } from "../storage-error.ts";

/** So much of a file goes through the system's cache: a small snapshot disturbs nobody there. */
export const CACHED_BYTES: number = 8 * 1024 * 1024;

/** What one write past the cache takes. The log's syncs wait behind it. */
export const BLOCK_BYTES: number = 512 * 1024;

/** Of a block in memory, as open(2) asks for `O_DIRECT`: no disk's sectors and no system's pages are larger. */
const ALIGNMENT_BYTES = 64 * 1024;

/** An older Node.js ignores the alignment. The system then refuses the block, and the cache takes it. */
const allocateAligned: (bytes: number, alignment: number) => Uint8Array =
  Buffer.allocUnsafeSlow.bind(Buffer);

/**
 * Adds the content to a new snapshot file, one call after the other. Nothing is durable before a sync of the file.
 *
 * A large one is written past the system's cache, where that is offered. It is seldom read, and would push the
 * log out of the cache; and to find and free so much memory for each snapshot holds up the log's syncs. No page
 * is written both ways, and a block does not change while it is written.
 */
export class SnapshotAppender {
  readonly #disk: SnapshotDisk;
  readonly #path: string;
  readonly #handle: FileHandle;
  /** Where the next write goes. */
  #position = HEADER_BYTES;
  #block: Uint8Array | null = null;
  #filledBytes = 0;
  /** The same file, for writes past the cache; null: the cache takes them. */
  #direct: FileHandle | null = null;

  /** `handle` is open on `path`, and stays so. */
  constructor(disk: SnapshotDisk, path: string, handle: FileHandle) {
    this.#disk = disk;
    this.#path = path;
    this.#handle = handle;
  }

  /** The last bytes may wait in memory until {@link end}. */
  async append(bytes: Uint8Array): Promise<void> {
    const head = bytes.subarray(0, Math.max(0, CACHED_BYTES - this.#position));
    if (head.length > 0) await this.#writeCached(head);
    for (let done = head.length; done < bytes.length;) {
      const block = this.#block ?? (await this.#beginBlocks());
      const part = bytes.subarray(done, done + BLOCK_BYTES - this.#filledBytes);
      block.set(part, this.#filledBytes);
      done += part.length;
      this.#filledBytes = (this.#filledBytes + part.length) % BLOCK_BYTES;
      if (this.#filledBytes === 0) await this.#writeBlock(block);
    }
  }

  /** Writes what waits. */
  async end(): Promise<void> {
    await this.close();
    if (this.#block !== null) await this.#writeCached(this.#block.subarray(0, this.#filledBytes));
  }

  /** Closes what was opened here. */
  async close(): Promise<void> {
    const direct = this.#direct;
    this.#direct = null;
    if (direct !== null) await this.#disk.release(direct);
  }

  async #beginBlocks(): Promise<Uint8Array> {
    this.#block = allocateAligned(BLOCK_BYTES, ALIGNMENT_BYTES);
    this.#direct = await this.#disk.openDirect(this.#path);
    return this.#block;
  }

  async #writeBlock(block: Uint8Array): Promise<void> {
    if (this.#direct === null) return this.#writeCached(block);
    try {
      await this.#disk.write(this.#direct, block, this.#position);
      this.#position += block.length;
    } catch (error) {
      // The file system asks for another alignment, or a full disk took an odd part of the block.
      if (errorCode(error) !== "EINVAL") throw error;
      await this.close();
      await this.#writeCached(block);
    }
  }

  async #writeCached(bytes: Uint8Array): Promise<void> {
    await this.#disk.write(this.#handle, bytes, this.#position);
    this.#position += bytes.length;
  }
}
