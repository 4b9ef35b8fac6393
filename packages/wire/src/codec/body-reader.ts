import { DecodeError } from "../errors.ts";
import { BODY_VALUES_MAX, NESTING_MAX_DEPTH } from "../limits.ts";
import type { Fields } from "./codec.ts";

/** Below this, text is put together from its characters: a call of the system's decoder costs more. */
const SHORT_TEXT_BYTES = 24;

/**
 * Decodes one body: one MessagePack array that ends where the body ends, within the limits of depth and
 * number of values, with text as map keys, and without extension types. Bytes in it are views of `body`.
 * An announced length allocates nothing: what it announces has to be there.
 *
 * @throws DecodeError saying what is wrong.
 */
export function unpackFields(body: Uint8Array): Fields {
  const reader = new BodyReader(body);
  const fields = reader.read(0);
  reader.checkEnd();
  if (!Array.isArray(fields)) throw new DecodeError("badFormat", "the body is not an array");
  return fields;
}

/** The first two fields of a body that {@link unpackFields} may refuse; none where they are unreadable. */
export function unpackHead(body: Uint8Array): Fields {
  try {
    return new BodyReader(body).readHead();
  } catch (error) {
    if (error instanceof DecodeError) return [];
    throw error;
  }
}

class BodyReader {
  readonly #body: Uint8Array;
  #at = 0;
  #valuesLeft: number = BODY_VALUES_MAX;

  constructor(body: Uint8Array) {
    this.#body = body;
  }

  checkEnd(): void {
    const left = this.#body.length - this.#at;
    if (left > 0) throw new DecodeError("trailingBytes", `${left} bytes follow the value`);
  }

  readHead(): Fields {
    const format = this.#byte();
    if (format === 0xdc) this.#skip(2);
    else if (format === 0xdd) this.#skip(4);
    else if (format < 0x92 || format > 0x9f) return [];
    return [this.read(1), this.read(1)];
  }

  /** The next value, which lies inside `depth` arrays and maps. */
  read(depth: number): unknown {
    this.#valuesLeft -= 1;
    if (this.#valuesLeft < 0) {
      throw new DecodeError("tooManyValues", `more than ${BODY_VALUES_MAX} values`);
    }
    const format = this.#byte();
    if (format < 0x80) return format;
    if (format >= 0xe0) return format - 0x100;
    if (format < 0x90) return this.#map(format & 0x0f, depth);
    if (format < 0xa0) return this.#array(format & 0x0f, depth);
    if (format < 0xc0) return this.#text(format & 0x1f);
    return this.#readLong(format, depth);
  }

  #readLong(format: number, depth: number): unknown {
    switch (format) {
      case 0xc0:
        return null;
      case 0xc2:
        return false;
      case 0xc3:
        return true;
      case 0xca: // float 32
        return this.#view(4).getFloat32(0);
      case 0xcb: // float 64
        return this.#view(8).getFloat64(0);
      case 0xcc: // uint 8
        return this.#byte();
      case 0xcd: // uint 16
        return this.#uint16();
      case 0xce: // uint 32
        return this.#uint32();
      case 0xcf: // uint 64: no safe integer where it is larger than one
        return this.#uint32() * 2 ** 32 + this.#uint32();
      case 0xd0: // int 8
        return (this.#byte() << 24) >> 24;
      case 0xd1: // int 16
        return (this.#uint16() << 16) >> 16;
      case 0xd2: // int 32
        return this.#uint32() | 0;
      case 0xd3: // int 64
        return (this.#uint32() | 0) * 2 ** 32 + this.#uint32();
      case 0xc4: // bin 8
        return this.#bytes(this.#byte());
      case 0xc5: // bin 16
        return this.#bytes(this.#uint16());
      case 0xc6: // bin 32
        return this.#bytes(this.#uint32());
      case 0xd9: // str 8
        return this.#text(this.#byte());
      case 0xda: // str 16
        return this.#text(this.#uint16());
      case 0xdb: // str 32
        return this.#text(this.#uint32());
      case 0xdc: // array 16
        return this.#array(this.#uint16(), depth);
      case 0xdd: // array 32
        return this.#array(this.#uint32(), depth);
      case 0xde: // map 16
        return this.#map(this.#uint16(), depth);
      case 0xdf: // map 32
        return this.#map(this.#uint32(), depth);
      case 0xc1:
        throw new DecodeError("badFormat", "0xc1 is no MessagePack format");
      default:
        throw new DecodeError("extension", "the protocol has no extension types");
    }
  }

  #array(length: number, depth: number): unknown[] {
    checkDepth(depth);
    const elements: unknown[] = [];
    for (let left = length; left > 0; left -= 1) elements.push(this.read(depth + 1));
    return elements;
  }

  #map(length: number, depth: number): Readonly<Record<string, unknown>> {
    checkDepth(depth);
    const map: Record<string, unknown> = {};
    for (let left = length; left > 0; left -= 1) {
      this.#checkKey();
      const name = String(this.read(depth + 1));
      const value = this.read(depth + 1);
      // As a plain assignment this one would change the object's prototype.
      if (name === "__proto__") Object.defineProperty(map, name, { value, enumerable: true });
      else map[name] = value;
    }
    return map;
  }

  #checkKey(): void {
    const format = this.#body[this.#at];
    if (format === undefined) throw truncated();
    const isText = (format >= 0xa0 && format < 0xc0) || (format >= 0xd9 && format <= 0xdb);
    if (!isText) throw new DecodeError("badFormat", "a map key is not text");
  }

  #text(length: number): string {
    const from = this.#skip(length);
    const body = this.#body;
    if (length < SHORT_TEXT_BYTES) {
      let text = "";
      let at = from;
      for (; at < this.#at; at += 1) {
        const byte = body[at] ?? 0;
        if (byte >= 0x80) break;
        text += String.fromCharCode(byte);
      }
      if (at === this.#at) return text;
    }
    return Buffer.from(body.buffer, body.byteOffset + from, length).toString();
  }

  #bytes(length: number): Uint8Array {
    const from = this.#skip(length);
    return new Uint8Array(this.#body.buffer, this.#body.byteOffset + from, length);
  }

  #view(length: number): DataView {
    const from = this.#skip(length);
    return new DataView(this.#body.buffer, this.#body.byteOffset + from, length);
  }

  /** Returns where the skipped bytes begin. */
  #skip(length: number): number {
    const from = this.#at;
    if (from + length > this.#body.length) throw truncated();
    this.#at = from + length;
    return from;
  }

  #uint32(): number {
    return this.#uint16() * 2 ** 16 + this.#uint16();
  }

  #uint16(): number {
    return this.#byte() * 2 ** 8 + this.#byte();
  }

  #byte(): number {
    const byte = this.#body[this.#at];
    if (byte === undefined) throw truncated();
    this.#at += 1;
    return byte;
  }
}

function checkDepth(depth: number): void {
  if (depth >= NESTING_MAX_DEPTH) {
    throw new DecodeError("tooDeep", `nested deeper than ${NESTING_MAX_DEPTH}`);
  }
}

function truncated(): DecodeError {
  return new DecodeError("truncated", "the bytes end inside a value");
}
