import type { Message } from "@quorate/wire/etcd";
import { Code, EtcdError, GRPC_PREFIX_BYTES } from "@quorate/wire/etcd";
import { fromJson } from "./json-codec.ts";
import { JSON_MAX_BYTES, MESSAGE_MAX_BYTES, SMALL_REQUEST_BYTES } from "./limits.ts";
import type { Framing } from "./request-reader.ts";

const EMPTY: Buffer = Buffer.alloc(0);
const [QUOTE, BACKSLASH, SPACE, OPEN, CLOSE, OPEN_LIST, CLOSE_LIST] = Buffer.from('"\\ {}[]');

/** Enough for the deepest transaction, and far from the end of the stack. */
const DEPTH_MAX = 512;

/** The body of a gateway call: JSON objects, one after another, with or without whitespace. */
export class JsonFraming implements Framing {
  readonly #type: Message<unknown>;
  readonly #declaredBytes: number;
  /** An empty body is an empty request, but only if the method takes exactly one. */
  #isMissing: boolean;
  #buffer = EMPTY;
  /** The unread bytes are from `#start` to `#end`, and were scanned up to `#at`. */
  #start = 0;
  #at = 0;
  #end = 0;
  #depth = 0;
  #isInString = false;

  /** `declaredBytes`: the `Content-Length`, or NaN. */
  constructor(type: Message<unknown>, takesOne: boolean, declaredBytes: number) {
    this.#type = type;
    this.#isMissing = takesOne;
    this.#declaredBytes = declaredBytes < JSON_MAX_BYTES ? declaredBytes : JSON_MAX_BYTES;
  }

  get bufferedBytes(): number {
    return this.#end - this.#start;
  }

  push(chunk: Buffer): void {
    if (this.#end + chunk.length > this.#buffer.length) {
      const kept = this.bufferedBytes;
      const grown = Buffer.allocUnsafe(2 * kept + chunk.length);
      this.#buffer.copy(grown, 0, this.#start, this.#end);
      [this.#buffer, this.#at, this.#start, this.#end] = [grown, this.#at - this.#start, 0, kept];
    }
    this.#end += chunk.copy(this.#buffer, this.#end);
  }

  expectedBytes(): number {
    return this.bufferedBytes > SMALL_REQUEST_BYTES ? this.#declaredBytes : 0;
  }

  next(): Buffer | null {
    const isComplete = this.#scan();
    if (this.#at - this.#start > JSON_MAX_BYTES) throw tooLarge(`over ${JSON_MAX_BYTES} of JSON`);
    const text = isComplete ? this.#buffer.toString("utf8", this.#start, this.#at) : null;
    if (isComplete) this.#start = this.#at;
    if (this.#start === this.#end && this.#depth === 0) {
      [this.#buffer, this.#start, this.#at, this.#end] = [EMPTY, 0, 0, 0];
    }
    if (text === null) return null;
    this.#isMissing = false;
    const frame = this.#type.frame(fromJson(this.#type, text) as never);
    const message = frame.subarray(GRPC_PREFIX_BYTES);
    if (message.length > MESSAGE_MAX_BYTES) throw tooLarge(String(message.length));
    return message;
  }

  finish(): Buffer | null {
    if (this.#depth > 0) throw new EtcdError(Code.invalidArgument, "unexpected EOF");
    const message = this.#isMissing ? EMPTY : null;
    this.#isMissing = false;
    return message;
  }

  /** Moves to the end of the next object, if that has arrived. `JSON.parse` checks the rest. */
  #scan(): boolean {
    while (this.#at < this.#end) {
      const byte = this.#buffer[this.#at] ?? 0;
      this.#at += 1;
      if (this.#isInString) {
        // The escaped character may not have arrived yet, so this can pass the end.
        if (byte === BACKSLASH) this.#at += 1;
        else this.#isInString = byte !== QUOTE;
      } else if (this.#depth === 0 && byte !== OPEN) {
        if (byte > (SPACE ?? 0)) throw invalid("the body must be a JSON object");
        this.#start = this.#at;
      } else if (byte === OPEN || byte === OPEN_LIST) {
        this.#depth += 1;
        if (this.#depth > DEPTH_MAX) throw invalid("the body is nested too deeply");
      } else if (byte === CLOSE || byte === CLOSE_LIST) {
        this.#depth -= 1;
        if (this.#depth === 0) return true;
      } else {
        this.#isInString = byte === QUOTE;
      }
    }
    return false;
  }
}

function invalid(text: string): EtcdError {
  return new EtcdError(Code.invalidArgument, text);
}

function tooLarge(size: string): EtcdError {
  const text = `grpc: received message larger than max (${size} vs. ${MESSAGE_MAX_BYTES})`;
  return new EtcdError(Code.resourceExhausted, text);
}
