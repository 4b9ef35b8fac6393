import { unclearedBytes } from "../../protocol/bytes.ts";

/**
 * A frame below this size may be a view into the encoder's shared output buffer. Keeping such a
 * frame keeps that whole buffer from being garbage collected.
 */
const UNSHARED_FRAME_MIN_BYTES: number = 32 * 1024;

/** The size of the blocks into which `addLongLived` copies small frames. */
const COPY_BLOCK_BYTES: number = 8 * 1024;

/**
 * Frames below this size are concatenated: one small copy costs less than one more buffer in a
 * `writev` call.
 */
const SMALL_FRAME_LIMIT_BYTES = 1024;

/**
 * `take` leaves an empty slot at the front of `#frames` for each frame that it dequeues. Once this
 * many slots are empty, they are removed.
 */
const CONSUMED_SLOTS_MAX = 1024;

const NO_BYTES: Uint8Array = new Uint8Array(0);

/** The send queue: frames, or their parts, in order. */
export class OutgoingFrames {
  #frames: Uint8Array[] = [];
  /** Index of the first frame that has not been taken. */
  #headIndex = 0;
  #sizeBytes = 0;
  /**
   * The most recently added bytes are not in `#frames` yet. They are bytes [#tailStart, #tailEnd)
   * of this buffer. If the next frame starts at `#tailEnd` in the same buffer, `add` just extends
   * the range, which saves creating a view per frame. For why this optimization is kept, see
   * docs/internals/decisions/0020-an-optimization-must-gain-5-percent.md.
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
      this.#moveTailToFrames();
      this.#tailBuffer = bytes;
      this.#tailStart = start;
    }
    this.#tailEnd = end;
    this.#sizeBytes += end - start;
  }

  /**
   * Like {@link add}, for bytes that may stay queued for a long time. Small frames are copied, so
   * that they do not keep the encoder's much larger buffer alive.
   */
  addLongLived(bytes: Uint8Array, start = 0, end: number = bytes.length): void {
    if (end - start >= UNSHARED_FRAME_MIN_BYTES) return this.add(bytes, start, end);
    for (let sourceOffset = start; sourceOffset < end;) {
      if (this.#blockUsedBytes === this.#copyBlock.length) {
        this.#copyBlock = unclearedBytes(COPY_BLOCK_BYTES);
        this.#blockUsedBytes = 0;
      }
      const blockOffset = this.#blockUsedBytes;
      const copiedBytes = (Buffer.prototype as Buffer).copy.call(
        bytes,
        this.#copyBlock,
        blockOffset,
        sourceOffset,
        end,
      );
      this.#blockUsedBytes += copiedBytes;
      this.add(this.#copyBlock, blockOffset, this.#blockUsedBytes);
      sourceOffset += copiedBytes;
    }
  }

  /**
   * Removes up to `maxBytes` from the front. Large frames are returned as they are, and consecutive
   * small ones as one buffer. A frame that crosses the limit is split without a copy.
   */
  take(maxBytes: number = Infinity): Uint8Array[] {
    this.#moveTailToFrames();
    const frames = this.#sizeBytes <= maxBytes ? this.#takeAll() : this.#takeSome(maxBytes);
    return frames.length <= 1 ? frames : concatSmallFrames(frames);
  }

  clear(): void {
    this.#moveTailToFrames();
    this.#frames = [];
    this.#headIndex = 0;
    this.#sizeBytes = 0;
    this.#copyBlock = NO_BYTES;
    this.#blockUsedBytes = 0;
  }

  #moveTailToFrames(): void {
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
    const frames = this.#headIndex === 0 ? this.#frames : this.#frames.slice(this.#headIndex);
    this.clear();
    return frames;
  }

  #takeSome(maxBytes: number): Uint8Array[] {
    const taken: Uint8Array[] = [];
    let remainingBytes = maxBytes;
    for (let frame = this.#frames[this.#headIndex]; frame !== undefined && remainingBytes > 0;) {
      if (frame.byteLength > remainingBytes) {
        taken.push(frame.subarray(0, remainingBytes));
        this.#frames[this.#headIndex] = frame.subarray(remainingBytes);
        remainingBytes = 0;
      } else {
        taken.push(frame);
        remainingBytes -= frame.byteLength;
        this.#frames[this.#headIndex] = NO_BYTES;
        this.#headIndex += 1;
        frame = this.#frames[this.#headIndex];
      }
    }
    this.#sizeBytes -= maxBytes - remainingBytes;
    if (this.#headIndex >= CONSUMED_SLOTS_MAX) {
      this.#frames.splice(0, this.#headIndex);
      this.#headIndex = 0;
    }
    return taken;
  }
}

/** Returns `frame`, or a copy if it may be a view that retains a much larger buffer. */
export function copyIfView(frame: Uint8Array): Uint8Array {
  if (frame.length >= UNSHARED_FRAME_MIN_BYTES) return frame;
  const copy = unclearedBytes(frame.length);
  copy.set(frame);
  return copy;
}

function concatSmallFrames(frames: readonly Uint8Array[]): Uint8Array[] {
  const joined: Uint8Array[] = [];
  let smallFrames: Uint8Array[] = [];
  for (const frame of frames) {
    if (frame.byteLength < SMALL_FRAME_LIMIT_BYTES) {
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
