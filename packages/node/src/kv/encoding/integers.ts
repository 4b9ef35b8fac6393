const TWO_32 = 2 ** 32;

/** Writes a non-negative safe integer as 8 big-endian bytes. */
export function setSafeInteger(view: DataView, at: number, value: number): void {
  view.setUint32(at, Math.floor(value / TWO_32));
  view.setUint32(at + 4, value >>> 0);
}

/**
 * Reads 8 big-endian bytes. Unlike {@link getUint64}, it needs no DataView, which would cost more
 * to create than the read itself.
 */
export function readUint64(bytes: Uint8Array, at: number): number {
  return readUint32(bytes, at) * TWO_32 + readUint32(bytes, at + 4);
}

/** Reads 4 big-endian bytes. */
export function readUint32(bytes: Uint8Array, at: number): number {
  const high = ((bytes[at] ?? 0) << 24) | ((bytes[at + 1] ?? 0) << 16);
  return (high | ((bytes[at + 2] ?? 0) << 8) | (bytes[at + 3] ?? 0)) >>> 0;
}

/** Reads 8 big-endian bytes. Above 2^53 - 1, the result is not a safe integer. */
export function getUint64(view: DataView, at: number): number {
  return view.getUint32(at) * TWO_32 + view.getUint32(at + 4);
}
