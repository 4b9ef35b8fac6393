import { crc32 } from "node:zlib";
import { RecordReader } from "../encoding/record-reader.ts";
import { damagedSnapshotError } from "../encoding/snapshot-error.ts";
import {
  BLOCK_BODY_MAX_BYTES,
  BLOCK_HEADER_BYTES,
  PREAMBLE_BYTES,
} from "../encoding/snapshot-format.ts";

/** Receives the parts of a snapshot. Their bytes are valid only during the call. */
export interface BlockHandlers {
  onPreamble(view: DataView): void;
  /** Called for each block header, including that of an empty block. */
  onBlockHeader(): void;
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
  #currentPart: Uint8Array<ArrayBuffer> = this.#buffer.subarray(0, PREAMBLE_BYTES);
  #filledBytes = 0;
  #expectedBodyCrc = 0;

  constructor(handlers: BlockHandlers) {
    this.#handlers = handlers;
  }

  get isBetweenBlocks(): boolean {
    return this.#state === "blockHead" && this.#filledBytes === 0;
  }

  /** @throws {KvSnapshotError} */
  write(chunk: Uint8Array): void {
    for (let at = 0; at < chunk.length;) {
      const copiedBytes = Math.min(chunk.length - at, this.#currentPart.length - this.#filledBytes);
      this.#currentPart.set(chunk.subarray(at, at + copiedBytes), this.#filledBytes);
      this.#filledBytes += copiedBytes;
      at += copiedBytes;
      if (this.#filledBytes === this.#currentPart.length) this.#handleCompletedPart();
    }
  }

  #handleCompletedPart(): void {
    const view = this.#view;
    switch (this.#state) {
      case "preamble":
        this.#handlers.onPreamble(view);
        break;
      case "blockHead": {
        this.#handlers.onBlockHeader();
        const bodyBytes = view.getUint32(0);
        if (bodyBytes > BLOCK_BODY_MAX_BYTES) {
          throw damagedSnapshotError(`a block of ${bodyBytes} bytes is too large`);
        }
        this.#expectedBodyCrc = view.getUint32(4);
        if (bodyBytes === 0) break;
        this.#beginPart("body", bodyBytes);
        return;
      }
      case "body":
        if (crc32(this.#currentPart) !== this.#expectedBodyCrc) {
          throw damagedSnapshotError("a block fails its checksum");
        }
        this.#handlers.onRecords(new RecordReader(this.#currentPart));
        break;
    }
    this.#beginPart("blockHead", BLOCK_HEADER_BYTES);
  }

  #beginPart(state: ReadState, sizeBytes: number): void {
    this.#state = state;
    this.#filledBytes = 0;
    if (sizeBytes > this.#buffer.length) {
      this.#buffer = new Uint8Array(Math.max(sizeBytes, this.#buffer.length * 2));
      this.#view = new DataView(this.#buffer.buffer);
    }
    this.#currentPart = this.#buffer.subarray(0, sizeBytes);
  }
}
