import { DecodeError } from "../errors.ts";
import { BODY_VALUES_MAX, NESTING_MAX_DEPTH } from "../limits.ts";

/** The header sizes of the MessagePack formats array 16 and array 32, by format byte. */
const LONG_ARRAY_HEADER_BYTES: ReadonlyMap<number, number> = new Map([
  [0xdc, 3],
  [0xdd, 5],
]);

/**
 * Validates a message body before msgpackr decodes it. The body must be exactly one MessagePack
 * value, within the limits on depth and number of values, with text as map keys, and without
 * extension types. Extensions must be rejected here, because msgpackr reads extension 0x72 as a
 * record definition, even with `useRecords: false`.
 * The check reads nothing outside `body`, and allocates no memory for the values.
 * @throws DecodeError saying what is wrong.
 */
export function checkBodyFormat(body: Uint8Array, valuesMax: number = BODY_VALUES_MAX): void {
  const end = new FormatScanner(body, valuesMax).skipValue(0, 0);
  if (end < body.length) {
    throw new DecodeError("trailingBytes", `${body.length - end} bytes follow the value`);
  }
}

/**
 * Locates the first two elements of a MessagePack array. Returns [start of the first, start of the
 * second, end of the second], or null if they are invalid.
 */
export function findFirstTwoElements(body: Uint8Array): readonly [number, number, number] | null {
  const [format = 0] = body;
  const firstOffset = format >= 0x92 && format <= 0x9f ? 1 : LONG_ARRAY_HEADER_BYTES.get(format);
  if (firstOffset === undefined) return null;
  try {
    const scanner = new FormatScanner(body, BODY_VALUES_MAX);
    const secondOffset = scanner.skipValue(firstOffset, 1);
    return [firstOffset, secondOffset, scanner.skipValue(secondOffset, 1)];
  } catch (error) {
    if (error instanceof DecodeError) return null;
    throw error;
  }
}

class FormatScanner {
  readonly #body: Uint8Array;
  readonly #valuesMax: number;
  #valuesLeft: number;

  constructor(body: Uint8Array, valuesMax: number) {
    this.#valuesMax = valuesMax;
    this.#valuesLeft = valuesMax;
    this.#body = body;
  }

  /**
   * Validates the value that starts at offset `at`, and returns the offset after it. `depth` is the
   * number of arrays and maps that enclose the value.
   */
  skipValue(at: number, depth: number): number {
    this.#valuesLeft -= 1;
    if (this.#valuesLeft < 0) {
      throw new DecodeError("tooManyValues", `more than ${this.#valuesMax} values`);
    }
    const format = this.#body[at];
    if (format === undefined) throw truncatedError();
    if (format < 0x80 || format >= 0xe0) return at + 1;
    if (format < 0x90) return this.#skipMap(at + 1, format & 0x0f, depth);
    if (format < 0xa0) return this.#skipArray(at + 1, format & 0x0f, depth);
    if (format < 0xc0) return this.#checkBounds(at + 1 + (format & 0x1f));
    return this.#skipLongFormat(format, at + 1, depth);
  }

  /**
   * Skips a value whose format byte is 0xc0 to 0xdf. Unlike MessagePack's "fix" formats, these do
   * not store a number or a length inside the format byte. `at` is the offset after that byte.
   */
  #skipLongFormat(format: number, at: number, depth: number): number {
    switch (format) {
      case 0xc0: // nil
      case 0xc2: // false
      case 0xc3: // true
        return at;
      case 0xcc: // uint 8
      case 0xd0: // int 8
        return this.#checkBounds(at + 1);
      case 0xcd: // uint 16
      case 0xd1: // int 16
        return this.#checkBounds(at + 2);
      case 0xca: // float 32
      case 0xce: // uint 32
      case 0xd2: // int 32
        return this.#checkBounds(at + 4);
      case 0xcb: // float 64
      case 0xcf: // uint 64
      case 0xd3: // int 64
        return this.#checkBounds(at + 8);
      case 0xc4: // bin 8
      case 0xd9: // str 8
        return this.#checkBounds(at + 1 + this.#readLength(at, 1));
      case 0xc5: // bin 16
      case 0xda: // str 16
        return this.#checkBounds(at + 2 + this.#readLength(at, 2));
      case 0xc6: // bin 32
      case 0xdb: // str 32
        return this.#checkBounds(at + 4 + this.#readLength(at, 4));
      case 0xdc: // array 16
        return this.#skipArray(at + 2, this.#readLength(at, 2), depth);
      case 0xdd: // array 32
        return this.#skipArray(at + 4, this.#readLength(at, 4), depth);
      case 0xde: // map 16
        return this.#skipMap(at + 2, this.#readLength(at, 2), depth);
      case 0xdf: // map 32
        return this.#skipMap(at + 4, this.#readLength(at, 4), depth);
      case 0xc1:
        throw new DecodeError("badFormat", "0xc1 is not a MessagePack format");
      default:
        throw new DecodeError("extension", "the protocol has no extension types");
    }
  }

  #skipArray(at: number, count: number, depth: number): number {
    checkDepth(depth);
    let next = at;
    for (let element = 0; element < count; element += 1) next = this.skipValue(next, depth + 1);
    return next;
  }

  #skipMap(at: number, count: number, depth: number): number {
    checkDepth(depth);
    let next = at;
    for (let pair = 0; pair < count; pair += 1) {
      this.#checkKey(next);
      next = this.skipValue(this.skipValue(next, depth + 1), depth + 1);
    }
    return next;
  }

  #checkKey(at: number): void {
    const format = this.#body[at];
    if (format === undefined) throw truncatedError();
    const isText = (format >= 0xa0 && format < 0xc0) || (format >= 0xd9 && format <= 0xdb);
    if (!isText) throw new DecodeError("badFormat", "a map key is not text");
  }

  #readLength(at: number, width: 1 | 2 | 4): number {
    let length = 0;
    for (let offset = 0; offset < width; offset += 1) {
      const byte = this.#body[at + offset];
      if (byte === undefined) throw truncatedError();
      length = length * 256 + byte;
    }
    return length;
  }

  #checkBounds(end: number): number {
    if (end > this.#body.length) throw truncatedError();
    return end;
  }
}

function checkDepth(depth: number): void {
  if (depth >= NESTING_MAX_DEPTH) {
    throw new DecodeError("tooDeep", `nested deeper than ${NESTING_MAX_DEPTH}`);
  }
}

function truncatedError(): DecodeError {
  return new DecodeError("truncated", "the bytes end inside a value");
}
