import { unclearedBytes } from "../../protocol/bytes.ts";

/**
 * A frame below this size may be a view into the encoder's shared output buffer. Keeping such a
 * frame keeps that whole buffer from being garbage collected.
 */
const SHARED_BUFFER_BELOW_BYTES: number = 32 * 1024;

/** The size of the blocks into which `addLongLived` copies small frames. */
const BLOCK_BYTES: number = 8 * 1024;

/**
 * Frames below this size are concatenated: one small copy costs less than one more buffer in a
 * `writev` call.
 */
const CONCAT_BELOW_BYTES = 1024;

/**
 * Taken frames leave empty slots at the front of the array. These are removed once there are this
 * many.
 */
const CONSUMED_SLOTS_MAX = 1024;

const NO_BYTES: Uint8Array = new Uint8Array(0);

/** The send queue: frames, or their parts, in order. */
export class OutgoingFrames {
  #frames: Uint8Array[] = [];
  /** Index of the first frame that has not been taken. */
  #first = 0;
  #sizeBytes = 0;
  /**
   * The tail of the queue is bytes [#tailStart, #tailEnd) of this buffer. A frame that directly
   * follows in the same buffer just extends that range
   * (docs/internals/decisions/0020-an-optimization-must-gain-5-percent.md).
   */
  #tailBuffer: Uint8Array = NO_BYTES;
  #tailStart = 0;
  #tailEnd = 0;
  #copyBlock: Uint8Array = NO_BYTES;
  #blockUsedBytes = 0;

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** Adds the bytes in [`start`, `end`). */
  add(bytes: Uint8Array, start = 0, end: number = bytes.length): void {
    if (bytes !== this.#tailBuffer || start !== this.#tailEnd) {
      this.#finishTail();
      this.#tailBuffer = bytes;
      this.#tailStart = start;
    }
    this.#tailEnd = end;
    this.#sizeBytes += end - start;
  }

  /**
   * Like {@link add}, for bytes that may stay queued for long. Small frames are copied, so that
   * they retain only about their own size in memory.
   */
  addLongLived(bytes: Uint8Array, start = 0, end: number = bytes.length): void {
    if (end - start >= SHARED_BUFFER_BELOW_BYTES) return this.add(bytes, start, end);
    for (let at = start; at < end;) {
      if (this.#blockUsedBytes === this.#copyBlock.length) {
        this.#copyBlock = unclearedBytes(BLOCK_BYTES);
        this.#blockUsedBytes = 0;
      }
      const from = this.#blockUsedBytes;
      const copiedBytes = (Buffer.prototype as Buffer).copy.call(
        bytes,
        this.#copyBlock,
        from,
        at,
        end,
      );
      this.#blockUsedBytes += copiedBytes;
      this.add(this.#copyBlock, from, this.#blockUsedBytes);
      at += copiedBytes;
    }
  }

  /**
   * Removes up to `maxBytes` from the front. Large frames are returned as they are, and consecutive
   * small ones as one buffer. A frame that crosses the limit is split without a copy.
   */
  take(maxBytes: number = Infinity): Uint8Array[] {
    this.#finishTail();
    const frames = this.#sizeBytes <= maxBytes ? this.#takeAll() : this.#takeSome(maxBytes);
    return frames.length <= 1 ? frames : concatSmallFrames(frames);
  }

  clear(): void {
    this.#finishTail();
    this.#frames = [];
    this.#first = 0;
    this.#sizeBytes = 0;
    this.#copyBlock = NO_BYTES;
    this.#blockUsedBytes = 0;
  }

  #finishTail(): void {
    const tail = this.#tailBuffer;
    const tailBytes = this.#tailEnd - this.#tailStart;
    if (tailBytes > 0) {
      this.#frames.push(
        tailBytes === tail.length ? tail : tail.subarray(this.#tailStart, this.#tailEnd),
      );
    }
    this.#tailBuffer = NO_BYTES;
    this.#tailStart = 0;
    this.#tailEnd = 0;
  }

  #takeAll(): Uint8Array[] {
    const frames = this.#first === 0 ? this.#frames : this.#frames.slice(this.#first);
    this.clear();
    return frames;
  }

  #takeSome(maxBytes: number): Uint8Array[] {
    const taken: Uint8Array[] = [];
    let remainingBytes = maxBytes;
    for (let frame = this.#frames[this.#first]; frame !== undefined && remainingBytes > 0;) {
      if (frame.byteLength > remainingBytes) {
        taken.push(frame.subarray(0, remainingBytes));
        this.#frames[this.#first] = frame.subarray(remainingBytes);
        remainingBytes = 0;
      } else {
        taken.push(frame);
        remainingBytes -= frame.byteLength;
        this.#frames[this.#first] = NO_BYTES;
        this.#first += 1;
        frame = this.#frames[this.#first];
      }
    }
    this.#sizeBytes -= maxBytes - remainingBytes;
    if (this.#first >= CONSUMED_SLOTS_MAX) {
      this.#frames.splice(0, this.#first);
      this.#first = 0;
    }
    return taken;
  }
}

/** Returns `frame`, or a copy if it may be a view that retains a much larger buffer. */
export function ownedFrame(frame: Uint8Array): Uint8Array {
  if (frame.length >= SHARED_BUFFER_BELOW_BYTES) return frame;
  const copy = unclearedBytes(frame.length);
  copy.set(frame);
  return copy;
}

function concatSmallFrames(frames: readonly Uint8Array[]): Uint8Array[] {
  const joined: Uint8Array[] = [];
  let smallFrames: Uint8Array[] = [];
  for (const frame of frames) {
    if (frame.byteLength < CONCAT_BELOW_BYTES) {
      smallFrames.push(frame);
    } else {
      pushConcatenated(smallFrames, joined);
      smallFrames = [];
      joined.push(frame);
    }
  }
  pushConcatenated(smallFrames, joined);
  return joined;
}

function pushConcatenated(smallFrames: readonly Uint8Array[], into: Uint8Array[]): void {
  const [first] = smallFrames;
  if (first === undefined) return;
  into.push(smallFrames.length === 1 ? first : Buffer.concat(smallFrames));
}
