import { getUint64 } from "./integers.ts";
import { damagedSnapshotError } from "./snapshot-error.ts";

/**
 * Reads the fields of the records in one block of a snapshot. Reading past the end of the block
 * throws a `KvSnapshotError`.
 */
export class RecordReader {
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  }

  /** The whole block. */
  get block(): { readonly bytes: Uint8Array; readonly view: DataView } {
    return { bytes: this.#bytes, view: this.#view };
  }

  get isAtEnd(): boolean {
    return this.#at === this.#bytes.length;
  }

  u8(): number {
    return this.#view.getUint8(this.#advance(1));
  }

  u16(): number {
    return this.#view.getUint16(this.#advance(2));
  }

  u32(): number {
    return this.#view.getUint32(this.#advance(4));
  }

  safeInteger(): number {
    const value = getUint64(this.#view, this.#advance(8));
    if (!Number.isSafeInteger(value)) throw damagedSnapshotError("a number is too large");
    return value;
  }

  /** Skips `sizeBytes`, and returns their offset in the block. */
  skip(sizeBytes: number): number {
    return this.#advance(sizeBytes);
  }

  /** Reads `sizeBytes` as a view into the block, without copying. */
  bytes(sizeBytes: number): Uint8Array {
    const at = this.#advance(sizeBytes);
    return this.#bytes.subarray(at, at + sizeBytes);
  }

  text(sizeBytes: number): string {
    return Buffer.from(this.bytes(sizeBytes)).toString("latin1");
  }

  #advance(sizeBytes: number): number {
    const at = this.#at;
    if (at + sizeBytes > this.#bytes.length) {
      throw damagedSnapshotError("a record ends outside its block");
    }
    this.#at = at + sizeBytes;
    return at;
  }
}
