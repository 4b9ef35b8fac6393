/* Reads the parts of certificates and revocation lists that Node.js does not expose. */

export interface DerElement {
  readonly tag: number;
  readonly content: Buffer;
  /** The whole element, including its tag and length. */
  readonly encoded: Buffer;
}

/** Parses the top-level elements of `der`, without descending into them. */
export function elementsOf(der: Buffer = Buffer.alloc(0)): DerElement[] {
  const elements: DerElement[] = [];
  for (let offset = 0; offset + 2 <= der.length;) {
    const firstLengthByte = der.readUInt8(offset + 1);
    const lengthBytes = firstLengthByte < 0x80 ? 0 : firstLengthByte - 0x80;
    const start = offset + 2 + lengthBytes;
    if (lengthBytes > 4 || start > der.length) break;
    const end =
      start + (lengthBytes === 0 ? firstLengthByte : der.readUIntBE(offset + 2, lengthBytes));
    const tag = der.readUInt8(offset);
    elements.push({ tag, content: der.subarray(start, end), encoded: der.subarray(offset, end) });
    offset = end;
  }
  return elements;
}
