import { crc32 } from "node:zlib";
import { copyShared } from "@quorate/wire";
import { BLOCK_HEADER_BYTES } from "./snapshot-format.ts";

/** Builds the blocks of a snapshot, reusing one buffer. */
export class BlockBuilder {
  #bytes: Uint8Array<ArrayBuffer>;
  view: DataView;
  #end = BLOCK_HEADER_BYTES;
  #blockStart = 0;

  constructor(expectedBytes: number) {
    this.#bytes = new Uint8Array(BLOCK_HEADER_BYTES + expectedBytes);
    this.view = new DataView(this.#bytes.buffer);
  }

  /**
   * Begins the next block, and invalidates views of the previous one.
   *
   * @param prefixBytes space before the block, for the caller to fill.
   */
  begin(prefixBytes: number): void {
    this.#end = 0;
    this.reserve(prefixBytes + BLOCK_HEADER_BYTES);
    this.#blockStart = prefixBytes;
  }

  /** Bytes of the records so far. */
  get bodyBytes(): number {
    return this.#end - this.#blockStart - BLOCK_HEADER_BYTES;
  }

  /** Reserves `sizeBytes` more, and returns their offset in `view`. */
  reserve(sizeBytes: number): number {
    const at = this.#end;
    this.#end += sizeBytes;
    if (this.#end > this.#bytes.length) {
      const grown = new Uint8Array(Math.max(this.#end, this.#bytes.length * 2));
      grown.set(this.#bytes);
      this.#bytes = grown;
      this.view = new DataView(grown.buffer);
    }
    return at;
  }

  /** The bytes of `view`. Valid until more are reserved. */
  get bytes(): Uint8Array {
    return this.#bytes;
  }

  setBytes(at: number, source: Uint8Array): void {
    copyShared(source, this.#bytes, at);
  }

  /** Writes one byte per character. */
  setText(at: number, text: string): void {
    Buffer.from(this.#bytes.buffer, at, text.length).write(text, "latin1");
  }

  append(record: Uint8Array): void {
    this.setBytes(this.reserve(record.length), record);
  }

  /** The records without the block header. Valid until the next block begins. */
  body(): Uint8Array {
    return this.#bytes.subarray(this.#blockStart + BLOCK_HEADER_BYTES, this.#end);
  }

  /**
   * Fills in the header's length and checksum, and returns the whole block, including the
   * `prefixBytes` reserved by {@link begin}. The result is valid until the next block begins.
   */
  finishBlock(): Uint8Array {
    this.view.setUint32(this.#blockStart, this.bodyBytes);
    this.view.setUint32(this.#blockStart + 4, crc32(this.body()));
    return this.#bytes.subarray(0, this.#end);
  }
}
