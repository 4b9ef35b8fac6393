import { crc32 } from "node:zlib";
import { RecordReader } from "../encoding/record-reader.ts";
import { damaged } from "../encoding/snapshot-error.ts";
import {
  BLOCK_BODY_MAX_BYTES,
  BLOCK_HEAD_BYTES,
  PREAMBLE_BYTES,
} from "../encoding/snapshot-format.ts";

/** Receives the parts of a snapshot. Their bytes are valid only during the call. */
export interface BlockHandlers {
  onPreamble(view: DataView): void;
  /** Called for each block header, including that of an empty block. */
  onBlockHead(): void;
  onRecords(reader: RecordReader): void;
}

type ReadState = "preamble" | "blockHead" | "body";

/** Splits a snapshot's chunks into blocks, and verifies their checksums. */
export class BlockReader {
  readonly #handlers: BlockHandlers;
  #state: ReadState = "preamble";
  /** Grows to the size of the largest block. */
  #buffer: Uint8Array<ArrayBuffer> = new Uint8Array(4 * 1024);
  #view = new DataView(this.#buffer.buffer);
  /** The part of the buffer that is being filled with the preamble, a block header or a body. */
  #part: Uint8Array<ArrayBuffer> = this.#buffer.subarray(0, PREAMBLE_BYTES);
  #filledBytes = 0;
  #bodyCrc = 0;

  constructor(handlers: BlockHandlers) {
    this.#handlers = handlers;
  }

  get isBetweenBlocks(): boolean {
    return this.#state === "blockHead" && this.#filledBytes === 0;
  }

  /** @throws {KvSnapshotError} */
  write(chunk: Uint8Array): void {
    for (let at = 0; at < chunk.length;) {
      const taken = Math.min(chunk.length - at, this.#part.length - this.#filledBytes);
      this.#part.set(chunk.subarray(at, at + taken), this.#filledBytes);
      this.#filledBytes += taken;
      at += taken;
      if (this.#filledBytes === this.#part.length) this.#readPart();
    }
  }

  #readPart(): void {
    const view = this.#view;
    switch (this.#state) {
      case "preamble":
        this.#handlers.onPreamble(view);
        break;
      case "blockHead": {
        this.#handlers.onBlockHead();
        const bodyBytes = view.getUint32(0);
        if (bodyBytes > BLOCK_BODY_MAX_BYTES) {
          throw damaged(`a block of ${bodyBytes} bytes is too large`);
        }
        this.#bodyCrc = view.getUint32(4);
        if (bodyBytes === 0) break;
        this.#expect("body", bodyBytes);
        return;
      }
      case "body":
        if (crc32(this.#part) !== this.#bodyCrc) throw damaged("a block fails its checksum");
        this.#handlers.onRecords(new RecordReader(this.#part));
        break;
    }
    this.#expect("blockHead", BLOCK_HEAD_BYTES);
  }

  #expect(state: ReadState, sizeBytes: number): void {
    this.#state = state;
    this.#filledBytes = 0;
    if (sizeBytes > this.#buffer.length) {
      this.#buffer = new Uint8Array(Math.max(sizeBytes, this.#buffer.length * 2));
      this.#view = new DataView(this.#buffer.buffer);
    }
    this.#part = this.#buffer.subarray(0, sizeBytes);
  }
}
