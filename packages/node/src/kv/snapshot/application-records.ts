import type { Clock } from "../../ports/clock.ts";
import type { BlockBuilder } from "../encoding/block-builder.ts";
import { APPLICATION_RECORD_HEADER_BYTES, TAG_APPLICATION } from "../encoding/snapshot-format.ts";
import { ChunkJoiner } from "./chunk-joiner.ts";
import type { SavedChunks } from "./saved-chunks.ts";

const EMPTY: Uint8Array = new Uint8Array(0);

/**
 * Splits the chunks of an application's saved state into snapshot records. An empty record marks
 * the boundary between two chunks (see {@link TAG_APPLICATION}).
 */
export class ApplicationWriter {
  readonly #chunks: SavedChunks;
  /** The unwritten part of the current chunk. */
  #chunkRemainder = EMPTY;
  #hasStartedFirstChunk = false;

  constructor(chunks: SavedChunks) {
    this.#chunks = chunks;
  }

  /** Returns null if data is ready for {@link write}, or else a promise to wait for. */
  fill(clock: Clock): Promise<void> | null {
    return this.#chunkRemainder.length > 0 ? null : (this.#chunks.fill?.(clock) ?? null);
  }

  /**
   * Writes the chunks that are ready, until the block has `targetBytes` bytes. Returns whether the
   * application's whole state is now written.
   */
  write(block: BlockBuilder, targetBytes: number): boolean {
    while (block.bodyBytes < targetBytes) {
      const spaceBytes = targetBytes - block.bodyBytes;
      if (this.#chunkRemainder.length === 0) {
        const chunk = this.#chunks.take();
        if (chunk === null) break;
        if (this.#hasStartedFirstChunk) writeRecord(block, EMPTY);
        this.#hasStartedFirstChunk = true;
        this.#chunkRemainder = chunk;
      }
      writeRecord(block, this.#chunkRemainder.subarray(0, spaceBytes));
      this.#chunkRemainder = this.#chunkRemainder.subarray(spaceBytes);
    }
    if (this.#chunkRemainder.length > 0 || !this.#chunks.isEnded) return false;
    // Write a record even if the state is empty, so that loading the snapshot still replaces the
    // application's old state.
    if (!this.#hasStartedFirstChunk) writeRecord(block, EMPTY);
    return true;
  }

  release(): void {
    this.#chunks.release?.();
  }
}

function writeRecord(block: BlockBuilder, bytes: Uint8Array): void {
  const at = block.reserve(APPLICATION_RECORD_HEADER_BYTES + bytes.length);
  block.view.setUint8(at, TAG_APPLICATION);
  block.view.setUint32(at + 1, bytes.length);
  block.setBytes(at + APPLICATION_RECORD_HEADER_BYTES, bytes);
}

/** Joins records into the chunks that the application saved. */
export class ApplicationReader {
  /** The complete chunks, each in a buffer of its own. The caller may remove them. */
  readonly chunks: Uint8Array[] = [];
  /** The total size of all records so far. */
  sizeBytes = 0;
  readonly #joiner = new ChunkJoiner();

  add(record: Uint8Array): void {
    this.sizeBytes += record.length;
    if (record.length === 0) this.endChunk();
    else this.#joiner.addCopy(record);
  }

  endChunk(): void {
    if (this.#joiner.sizeBytes > 0) this.chunks.push(this.#joiner.take());
  }
}
