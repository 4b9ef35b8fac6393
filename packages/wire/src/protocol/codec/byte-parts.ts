/**
 * A message's binary field, given as chunks that are sent one after another to avoid copying them
 * into one buffer. The encoder supports this only for a field that is not nested, and is longer
 * than 255 bytes.
 */
export class ByteParts {
  readonly parts: readonly Uint8Array[];
  readonly byteLength: number;

  constructor(parts: readonly Uint8Array[]) {
    this.parts = parts;
    this.byteLength = parts.reduce((sum, { length }) => sum + length, 0);
  }
}
