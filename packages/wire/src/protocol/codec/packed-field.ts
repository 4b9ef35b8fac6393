/** A top-level field that has been packed already, so that many frames share its bytes. */
export class PackedField {
  readonly value: unknown;
  /** The MessagePack of `value`. */
  readonly bytes: Uint8Array;

  constructor(value: unknown, bytes: Uint8Array) {
    this.value = value;
    this.bytes = bytes;
  }
}
