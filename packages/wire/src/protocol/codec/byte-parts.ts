/** A top-level binary field of more than 255 bytes, in chunks that are sent without being joined. */
export class ByteParts {
  readonly parts: readonly Uint8Array[];
  readonly byteLength: number;

  constructor(parts: readonly Uint8Array[]) {
    this.parts = parts;
    this.byteLength = parts.reduce((sum, { length }) => sum + length, 0);
  }
}
