/**
 * A top-level message field that is already encoded, so that it can be sent in many frames without
 * being encoded again.
 */
export class PackedField {
  readonly value: unknown;
  /** The MessagePack of `value`. */
  readonly bytes: Uint8Array;

  constructor(value: unknown, bytes: Uint8Array) {
    this.value = value;
    this.bytes = bytes;
  }
}
