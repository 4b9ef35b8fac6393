/** Below this, clearing memory or copying it byte by byte costs less than a call of Node.js. */
const SMALL_BYTES = 96;

/**
 * Memory of its own that is not cleared: the caller writes every byte of it. Not a Buffer, whose `slice`
 * would share it where all others copy.
 */
export function unclearedBytes(sizeBytes: number): Uint8Array<ArrayBuffer> {
  if (sizeBytes < SMALL_BYTES) return new Uint8Array(sizeBytes);
  return new Uint8Array(Buffer.allocUnsafeSlow(sizeBytes).buffer);
}

/**
 * As `target.set(source, at)`, where one of them is shared memory: `set` copies that byte by byte, which takes
 * ten times as long. No other thread may write to either meanwhile.
 */
export function copyShared(source: Uint8Array, target: Uint8Array, at: number): void {
  const isSlow = source.length >= SMALL_BYTES && at + source.length <= target.length;
  if (isSlow) (Buffer.prototype as Buffer).copy.call(source, target, at);
  else target.set(source, at);
}
