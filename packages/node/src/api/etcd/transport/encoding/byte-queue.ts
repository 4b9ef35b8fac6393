const EMPTY: Buffer = Buffer.alloc(0);

/**
 * A full buffer grows by 50% if it holds more than this many bytes, and otherwise in small steps.
 * The small steps save memory for paused gRPC calls, which always buffer less than this.
 */
const LARGE_BYTES = 128 * 1024;
const SLACK_BYTES = 4096;

/** Bytes that were received and not yet parsed, kept in one contiguous buffer. */
export class ByteQueue {
  buffer: Buffer = EMPTY;
  start = 0;
  end = 0;
  /**
   * Whether `buffer` is an uncopied input chunk, which keeps the memory of a whole socket read
   * alive.
   */
  #isBorrowed = false;

  get length(): number {
    return this.end - this.start;
  }

  push(chunk: Buffer): void {
    if (this.length === 0) {
      this.buffer = chunk;
      this.start = 0;
      this.end = chunk.length;
      this.#isBorrowed = true;
      return;
    }
    if (this.end + chunk.length > this.buffer.length) {
      const { length } = this;
      const slack = length > LARGE_BYTES ? length >> 1 : Math.min(length, SLACK_BYTES);
      this.#reallocate(length + Math.max(chunk.length, slack));
    }
    this.end += chunk.copy(this.buffer, this.end);
  }

  skip(bytes: number): void {
    this.start += bytes;
    if (this.length > 0) return;
    this.buffer = EMPTY;
    this.start = 0;
    this.end = 0;
    this.#isBorrowed = false;
  }

  /**
   * Makes the queue own its memory, by copying its bytes if they are still part of an input chunk.
   * Call it before leaving bytes queued until a later event. Returns the size of the queue's
   * buffer.
   */
  copyBorrowedBytes(): number {
    if (this.#isBorrowed) this.#reallocate(this.length);
    return this.buffer.length;
  }

  #reallocate(capacity: number): void {
    const moved = Buffer.allocUnsafeSlow(capacity);
    this.end = this.buffer.copy(moved, 0, this.start, this.end);
    this.start = 0;
    this.buffer = moved;
    this.#isBorrowed = false;
  }
}

/** `bytes`, or a copy if they are a view that would keep a much larger buffer alive. */
export function copyIfView(bytes: Buffer): Buffer {
  if (bytes.buffer.byteLength <= bytes.length + 64) return bytes;
  const copy = Buffer.allocUnsafeSlow(bytes.length);
  bytes.copy(copy);
  return copy;
}
