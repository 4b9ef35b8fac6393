import { createHash } from "node:crypto";
import type { BackupHeader } from "./backup-header.ts";
import type { BackupSummary } from "./backup-format.ts";
import {
  END_MAGIC,
  FORMAT_VERSION,
  HASH_OFFSET,
  MAGIC,
  PREAMBLE_BYTES,
  TRAILER_BYTES,
} from "./backup-format.ts";

/** Frames a snapshot as a backup, without I/O: write {@link start}, the content, and the trailer. */
export class BackupEncoder {
  /** The bytes before the content. */
  readonly start: Uint8Array;
  readonly #header: BackupHeader;
  readonly #hash = createHash("sha256");
  #contentBytes = 0;

  constructor(header: BackupHeader) {
    const json = Buffer.from(JSON.stringify(header));
    const preamble = Buffer.alloc(PREAMBLE_BYTES);
    preamble.set(MAGIC);
    preamble.writeUInt32BE(FORMAT_VERSION, 8);
    preamble.writeUInt32BE(json.length, 12);
    this.start = Buffer.concat([preamble, json]);
    this.#header = header;
    this.#hash.update(this.start);
  }

  /** Adds the next content chunk to the hash and the length. The caller writes the chunk itself. */
  add(chunk: Uint8Array): void {
    this.#hash.update(chunk);
    this.#contentBytes += chunk.length;
  }

  finish(): { readonly trailer: Uint8Array; readonly summary: BackupSummary } {
    const contentBytes = this.#contentBytes;
    const trailer = Buffer.alloc(TRAILER_BYTES);
    trailer.set(END_MAGIC);
    trailer.writeBigUInt64BE(BigInt(contentBytes), END_MAGIC.length);
    const hash = this.#hash.update(trailer.subarray(0, HASH_OFFSET)).digest();
    trailer.set(hash, HASH_OFFSET);
    const sizeBytes = this.start.length + contentBytes + TRAILER_BYTES;
    const id = hash.toString("hex");
    return { trailer, summary: { id, header: this.#header, contentBytes, sizeBytes } };
  }
}
