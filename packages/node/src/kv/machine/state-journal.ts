import { type CallKind, type EncodedState, NO_EFFECTS } from "./encoded-state.ts";
import { RECORD_HEADER_BYTES, writeRecord } from "../encoding/records.ts";

/** A copy that lacks more merged effects than this, and than the image's size, is loaded anew. */
const LAG_MAX_BYTES = 4 * 1024 * 1024;

export interface StateUpdate {
  /** Replaces the copy. Null keeps the one that the previous batch of this kind left. */
  readonly image: Uint8Array | null;
  /** Records of effects to apply to the copy first. */
  readonly effects: Uint8Array;
}

/**
 * A state machine's committed state, as Raft's thread holds it: an image, and the effects since.
 * Neither is decoded here, so applying a command and beginning a snapshot cost the same for any size
 * of state. Bytes that were handed out never change.
 */
export class StateJournal {
  /** False until the effects that were loaded or replayed are known not to hide a full state. */
  isMeasured = false;
  #image: Uint8Array;
  #buffer: Buffer;
  /** The positions at which the buffer's effects start and end, among all that were appended. */
  #start = 0;
  #end: number;
  /** The image includes the effects before this position. Those are kept only for a copy that lags. */
  #imageEnd = 0;
  /** How far each decoded copy has got. A draft is beyond the end. */
  readonly #positions = new Map<CallKind, number>();

  constructor(image: Uint8Array, effects: Uint8Array = NO_EFFECTS) {
    this.#image = image;
    this.#buffer = Buffer.from(effects);
    this.#end = effects.length;
  }

  get end(): number {
    return this.#end;
  }

  get imageBytes(): number {
    return this.#image.length;
  }

  get effectsBytes(): number {
    return this.#end - this.#imageEnd;
  }

  get state(): EncodedState {
    return { image: this.#image, effects: this.#effectsSince(this.#imageEnd) };
  }

  hasUpdate(copy: CallKind): boolean {
    return this.#positions.get(copy) !== this.#end;
  }

  /** Returns what a copy lacks, and from then on counts it as current. */
  takeUpdate(copy: CallKind): StateUpdate {
    const position = this.#positions.get(copy);
    this.#positions.set(copy, this.#end);
    return position === undefined
      ? this.state
      : { image: null, effects: this.#effectsSince(position) };
  }

  /** Notes that a copy already has effects which are yet to be appended. */
  skip(copy: CallKind, effects: Uint8Array): void {
    const position = this.#positions.get(copy);
    if (position === undefined || effects.length === 0) return;
    this.#positions.set(copy, position + RECORD_HEADER_BYTES + effects.length);
  }

  /** Makes the copy's next update the whole state. */
  forget(copy: CallKind): void {
    this.#positions.delete(copy);
  }

  append(effects: Uint8Array): void {
    const usedBytes = this.#end - this.#start;
    const neededBytes = usedBytes + RECORD_HEADER_BYTES + effects.length;
    if (neededBytes > this.#buffer.length) {
      this.#buffer = Buffer.concat([this.#effectsSince(this.#start)], Math.ceil(1.5 * neededBytes));
    }
    this.#end = this.#start + writeRecord(this.#buffer, usedBytes, effects);
  }

  /** `image` includes the effects up to `position`. */
  replaceImage(image: Uint8Array, position: number): void {
    for (const [copy, reached] of this.#positions) {
      if (position - reached > Math.max(LAG_MAX_BYTES, image.length)) this.forget(copy);
    }
    const start = Math.min(position, ...this.#positions.values());
    this.#buffer = Buffer.from(this.#effectsSince(start));
    this.#start = start;
    this.#image = image;
    this.#imageEnd = position;
  }

  #effectsSince(position: number): Uint8Array {
    return this.#buffer.subarray(position - this.#start, this.#end - this.#start);
  }
}
