import { endOfRecord, RECORD_HEADER_BYTES } from "../../kv/encoding/records.ts";
import { latin1 } from "../../kv/machine/byte-strings.ts";

/** Reads the joined records of one trip in turn, as byte strings. */
export class RecordTexts {
  readonly #bytes: Uint8Array;
  /** All of them, because a conversion costs more than a short value. */
  readonly #text: string;
  #start = 0;
  #end = 0;

  constructor(joined: Uint8Array) {
    this.#bytes = joined;
    this.#text = latin1(joined);
  }

  /** It keeps the whole trip in memory, but a handler only gets what is decoded from it. */
  nextValue(): string {
    this.#advance();
    return this.#text.slice(this.#start, this.#end);
  }

  /** A copy, because a handler gets this very string, and may keep it as a timer's id. */
  nextKey(): string {
    this.#advance();
    return Buffer.prototype.toString.call(this.#bytes, "latin1", this.#start, this.#end);
  }

  #advance(): void {
    this.#start = this.#end + RECORD_HEADER_BYTES;
    this.#end = endOfRecord(this.#bytes, this.#end);
  }
}
