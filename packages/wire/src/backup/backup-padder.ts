import { createHash } from "node:crypto";
import { HASH_OFFSET, paddingFor, TRAILER_BYTES } from "./backup-format.ts";

/**
 * Pads a streamed backup to a size that `etcdctl snapshot save` accepts: a multiple of 512 bytes,
 * plus 32. The padding goes before the backup's trailer, whose hash is computed again. The input
 * must be unpadded.
 */
export class BackupPadder {
  readonly #hash = createHash("sha256");
  /** The last bytes so far, which may turn out to be the trailer. */
  #buffered: Buffer = Buffer.alloc(0);
  #sizeBytes = 0;

  /** Takes the next chunk, and returns the bytes to forward, which may be empty. */
  pass(chunk: Uint8Array): Uint8Array {
    const bytes = Buffer.concat([this.#buffered, chunk]);
    const forwarded = bytes.subarray(0, Math.max(0, bytes.length - TRAILER_BYTES));
    this.#buffered = bytes.subarray(forwarded.length);
    this.#sizeBytes += chunk.length;
    this.#hash.update(forwarded);
    return forwarded;
  }

  /**
   * Returns the last bytes: the padding, then the trailer. The trailer's new hash covers the
   * padding too.
   */
  finish(): Uint8Array {
    const padding = Buffer.alloc(paddingFor(this.#sizeBytes));
    const bytesBeforeHash = Buffer.concat([padding, this.#buffered.subarray(0, HASH_OFFSET)]);
    return Buffer.concat([bytesBeforeHash, this.#hash.update(bytesBeforeHash).digest()]);
  }
}
