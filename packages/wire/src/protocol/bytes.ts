/** Below this size, zeroing or copying byte by byte is cheaper than a native call. */
const SMALL_BYTES = 96;

/**
 * Allocates uninitialized, unpooled memory. The caller must write every byte. It is not a Buffer,
 * because `Buffer.slice` shares memory where callers expect a copy.
 */
export function unclearedBytes(sizeBytes: number): Uint8Array<ArrayBuffer> {
  if (sizeBytes < SMALL_BYTES) return new Uint8Array(sizeBytes);
  return new Uint8Array(Buffer.allocUnsafeSlow(sizeBytes).buffer);
}

/**
 * A faster `target.set(source, at)` for arrays of which at least one is backed by a
 * SharedArrayBuffer. For those, `set` copies byte by byte, which is ten times slower. No other
 * thread may write to either array during the copy.
 */
export function copyShared(source: Uint8Array, target: Uint8Array, at: number): void {
  const usesBufferCopy = source.length >= SMALL_BYTES && at + source.length <= target.length;
  if (usesBufferCopy) (Buffer.prototype as Buffer).copy.call(source, target, at);
  else target.set(source, at);
}
