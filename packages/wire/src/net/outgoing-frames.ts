/** Frames below this are copied together: one small copy costs less than one more iovec. */
const COPY_BELOW_BYTES = 1024;

/** So many places that were emptied stay at the front of the list before it is cut. */
const EMPTIED_MAX = 1024;

const NOTHING: Uint8Array = new Uint8Array(0);

/** What waits to be written, in order: frames, or the parts of one after the other. */
export class OutgoingFrames {
  #frames: Uint8Array[] = [];
  /** Those before it were taken, and are nothing now. */
  #first = 0;
  #sizeBytes = 0;
  /** Behind the others: what was added last. Frames that were written one behind the other are one run. */
  #run: Uint8Array = NOTHING;
  #runStart = 0;
  #runEnd = 0;

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** Adds the bytes from `start` to before `end`. */
  add(bytes: Uint8Array, start = 0, end: number = bytes.length): void {
    if (bytes !== this.#run || start !== this.#runEnd) {
      this.#endRun();
      this.#run = bytes;
      this.#runStart = start;
    }
    this.#runEnd = end;
    this.#sizeBytes += end - start;
  }

  /**
   * Takes `maxBytes` from the front, or all there is: large frames as they are, neighbouring small
   * ones as one buffer. One that is larger than what is left is cut, without a copy.
   */
  take(maxBytes: number = Infinity): Uint8Array[] {
    this.#endRun();
    const frames = this.#sizeBytes <= maxBytes ? this.#takeAll() : this.#takeSome(maxBytes);
    return frames.length <= 1 ? frames : join(frames);
  }

  clear(): void {
    this.#endRun();
    this.#frames = [];
    this.#first = 0;
    this.#sizeBytes = 0;
  }

  #endRun(): void {
    const run = this.#run;
    const runBytes = this.#runEnd - this.#runStart;
    if (runBytes > 0) {
      this.#frames.push(runBytes === run.length ? run : run.subarray(this.#runStart, this.#runEnd));
    }
    this.#run = NOTHING;
    this.#runStart = 0;
    this.#runEnd = 0;
  }

  #takeAll(): Uint8Array[] {
    const frames = this.#first === 0 ? this.#frames : this.#frames.slice(this.#first);
    this.clear();
    return frames;
  }

  #takeSome(maxBytes: number): Uint8Array[] {
    const taken: Uint8Array[] = [];
    let leftBytes = maxBytes;
    for (let frame = this.#frames[this.#first]; frame !== undefined && leftBytes > 0;) {
      if (frame.byteLength > leftBytes) {
        taken.push(frame.subarray(0, leftBytes));
        this.#frames[this.#first] = frame.subarray(leftBytes);
        leftBytes = 0;
      } else {
        taken.push(frame);
        leftBytes -= frame.byteLength;
        this.#frames[this.#first] = NOTHING;
        this.#first += 1;
        frame = this.#frames[this.#first];
      }
    }
    this.#sizeBytes -= maxBytes - leftBytes;
    if (this.#first >= EMPTIED_MAX) {
      this.#frames.splice(0, this.#first);
      this.#first = 0;
    }
    return taken;
  }
}

function join(frames: readonly Uint8Array[]): Uint8Array[] {
  const joined: Uint8Array[] = [];
  let run: Uint8Array[] = [];
  for (const frame of frames) {
    if (frame.byteLength < COPY_BELOW_BYTES) {
      run.push(frame);
    } else {
      joinRun(run, joined);
      run = [];
      joined.push(frame);
    }
  }
  joinRun(run, joined);
  return joined;
}

function joinRun(run: readonly Uint8Array[], into: Uint8Array[]): void {
  const [first] = run;
  if (first === undefined) return;
  into.push(run.length === 1 ? first : Buffer.concat(run));
}
