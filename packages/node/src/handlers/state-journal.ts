import { type EncodedState, NO_EFFECTS } from "./effects.ts";
import { RECORD_HEADER_BYTES, writeRecord } from "./records.ts";

/**
 * A state machine's committed state, as Raft's thread holds it: an image, and the effects since.
 * Neither is decoded here, so applying a command and beginning a snapshot cost the same for any size
 * of state. Bytes that were handed out never change.
 */
export class StateJournal {
  #image: Uint8Array;
  #buffer: Buffer;
  /** The positions at which the buffer's effects start and end, among all that were appended. */
  #start = 0;
  #end: number;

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
    return this.#end - this.#start;
  }

  get state(): EncodedState {
    return { image: this.#image, effects: this.#buffer.subarray(0, this.effectsBytes) };
  }

  /** The effects after an earlier {@link end}. Null if the image already includes some of them. */
  effectsSince(position: number): Uint8Array | null {
    if (position < this.#start) return null;
    return this.#buffer.subarray(position - this.#start, this.effectsBytes);
  }

  append(effects: Uint8Array): void {
    const neededBytes = this.effectsBytes + RECORD_HEADER_BYTES + effects.length;
    if (neededBytes > this.#buffer.length) {
      this.#buffer = Buffer.concat([this.state.effects], Math.ceil(1.5 * neededBytes));
    }
    this.#end = this.#start + writeRecord(this.#buffer, this.effectsBytes, effects);
  }

  /** `image` includes the effects up to `position`. */
  replaceImage(image: Uint8Array, position: number): void {
    const later = this.effectsSince(position);
    if (later === null) return;
    this.#image = image;
    this.#buffer = Buffer.from(later);
    this.#start = position;
  }
}
