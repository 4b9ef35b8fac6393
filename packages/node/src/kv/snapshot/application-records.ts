import type { Clock } from "../../ports/clock.ts";
import type { BlockBuilder } from "../encoding/block-builder.ts";
import { APPLICATION_RECORD_BYTES, TAG_APPLICATION } from "../encoding/snapshot-format.ts";
import type { SavedChunks } from "./saved-chunks.ts";

const EMPTY: Uint8Array = new Uint8Array(0);

/** Cuts an application's chunks into records: see {@link TAG_APPLICATION}. */
export class ApplicationWriter {
  readonly #chunks: SavedChunks;
  /** The unwritten part of the current chunk. */
  #rest = EMPTY;
  #hasBegun = false;

  constructor(chunks: SavedChunks) {
    this.#chunks = chunks;
  }

  fill(clock: Clock): Promise<void> | null {
    return this.#rest.length > 0 ? null : (this.#chunks.fill?.(clock) ?? null);
  }

  /** Writes what is ready, until the block has `target` bytes. Returns whether that was all. */
  write(block: BlockBuilder, target: number): boolean {
    while (block.bodyBytes < target) {
      const spaceBytes = target - block.bodyBytes;
      if (this.#rest.length === 0) {
        const chunk = this.#chunks.take();
        if (chunk === null) break;
        if (this.#hasBegun) writeRecord(block, EMPTY);
        this.#hasBegun = true;
        this.#rest = chunk;
      }
      writeRecord(block, this.#rest.subarray(0, spaceBytes));
      this.#rest = this.#rest.subarray(spaceBytes);
    }
    if (this.#rest.length > 0 || !this.#chunks.isEnded) return false;
    // An empty state is written too, because it must replace the receiver's.
    if (!this.#hasBegun) writeRecord(block, EMPTY);
    return true;
  }

  release(): void {
    this.#chunks.release?.();
  }
}

function writeRecord(block: BlockBuilder, bytes: Uint8Array): void {
  const at = block.reserve(APPLICATION_RECORD_BYTES + bytes.length);
  block.view.setUint8(at, TAG_APPLICATION);
  block.view.setUint32(at + 1, bytes.length);
  block.setBytes(at + APPLICATION_RECORD_BYTES, bytes);
}

/** Joins records into the chunks that the application saved. */
export class ApplicationReader {
  /** The complete chunks, each in a buffer of its own. The caller may remove them. */
  readonly chunks: Uint8Array[] = [];
  readonly #parts: Uint8Array[] = [];

  add(record: Uint8Array): void {
    if (record.length === 0) this.endChunk();
    else this.#parts.push(record.slice());
  }

  endChunk(): void {
    if (this.#parts.length > 0) this.chunks.push(joined(this.#parts.splice(0)));
  }
}

/** Takes ownership of `parts`. Unlike `Buffer.concat`, it never returns a slice of Node's pool. */
export function joined(parts: readonly Uint8Array[]): Buffer {
  const sizeBytes = parts.reduce((sum, part) => sum + part.length, 0);
  const [first] = parts;
  if (parts.length === 1 && first?.buffer.byteLength === sizeBytes) {
    return Buffer.from(first.buffer);
  }
  const whole = Buffer.alloc(sizeBytes);
  let at = 0;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}
