import { unclearedBytes } from "../bytes.ts";
import { EncodeError } from "../errors.ts";
import { BODY_VALUES_MAX, FRAME_PREFIX_BYTES } from "../limits.ts";
import { ByteParts } from "./byte-parts.ts";

/*
 * Fields as MessagePack: numbers, text, bytes, true, false, null, arrays and plain objects, each in its
 * shortest form. A small frame is written straight into a block that it shares with others. A large one
 * is measured first, and written once into memory of its own size.
 */

/** From this size on, a frame in parts has bytes as they are: below it, a copy costs less. */
const SHARED_BYTES_MIN: number = 64 * 1024;

/**
 * The frame of `fields`, length prefix included. The caller owns it: nothing else refers to its
 * bytes.
 *
 * @throws EncodeError where the body would have more than `bodyMaxBytes`, or too many values.
 */
export function packFrame(fields: readonly unknown[], bodyMaxBytes: number): Uint8Array {
  const writer = blockWithRoom();
  const { end: start } = writer;
  if (!writer.tryFrame(fields, bodyMaxBytes)) return packMeasured(fields, bodyMaxBytes);
  return writer.bytes.subarray(start, writer.end);
}

function blockWithRoom(): BodyWriter {
  if (block === null || block.leftBytes < FRAME_PREFIX_BYTES + SMALL_BYTES) {
    block = new BodyWriter(BLOCK_BYTES, true);
  }
  return block;
}

function packMeasured(fields: readonly unknown[], bodyMaxBytes: number): Uint8Array {
  const bodyBytes = checkedSizeOf(fields, bodyMaxBytes);
  const writer = new BodyWriter(FRAME_PREFIX_BYTES + bodyBytes);
  writer.writePrefix(bodyBytes);
  writer.write(fields);
  return writer.bytes;
}

/** Takes the bytes from `start` to before `end`, which never change. A view would cost as much as to write them. */
export type TakePart = (bytes: Uint8Array, start: number, end: number) => void;

/**
 * Gives the bytes of {@link packFrame} to `take` in parts, in their order, and returns how many they are.
 * The last large bytes among `fields` are a part of their own, without a copy: nobody may change them any more.
 *
 * @throws EncodeError as {@link packFrame}, before any part is given.
 */
export function packFrameParts(
  fields: readonly unknown[],
  bodyMaxBytes: number,
  take: TakePart,
): number {
  const writer = blockWithRoom();
  const { end: start } = writer;
  if (writer.tryFrame(fields, bodyMaxBytes)) {
    const { bytes, end } = writer;
    take(bytes, start, end);
    return end - start;
  }
  let frameBytes = 0;
  for (const part of largeParts(fields, bodyMaxBytes)) {
    frameBytes += part.length;
    take(part, 0, part.length);
  }
  return frameBytes;
}

function largeParts(fields: readonly unknown[], bodyMaxBytes: number): Uint8Array[] {
  const at = fields.findLastIndex(isShared);
  const shared = fields[at];
  if (!isShared(shared)) return [packMeasured(fields, bodyMaxBytes)];
  const bodyBytes = checkedSizeOf(fields, bodyMaxBytes);
  const behind = fields.slice(at + 1);
  let tailBytes = 0;
  for (const field of behind) tailBytes += sizeOf(field);
  const head = new BodyWriter(FRAME_PREFIX_BYTES + bodyBytes - shared.byteLength - tailBytes);
  head.writePrefix(bodyBytes);
  head.writeArrayHeader(fields.length);
  for (const field of fields.slice(0, at)) head.write(field);
  head.writeBytesHeader(shared.byteLength);
  const parts = shared instanceof ByteParts ? shared.parts : [shared];
  if (tailBytes === 0) return [head.bytes, ...parts];
  const tail = new BodyWriter(tailBytes);
  for (const field of behind) tail.write(field);
  return [head.bytes, ...parts, tail.bytes];
}

/** MessagePack of `value` alone, owned by the caller. */
export function packValue(value: unknown): Uint8Array {
  const writer = new BodyWriter(sizeOf(value));
  writer.write(value);
  return writer.bytes;
}

function checkedSizeOf(fields: readonly unknown[], bodyMaxBytes: number): number {
  const bodyBytes = sizeOf(fields);
  if (bodyBytes > bodyMaxBytes) {
    throw new EncodeError("tooLarge", `a body of ${bodyBytes} bytes, at most ${bodyMaxBytes}`);
  }
  // The receiver would close the connection. Each value takes a byte, so small bodies need no count.
  const values = bodyBytes > BODY_VALUES_MAX ? countValues(fields) : 0;
  if (values <= BODY_VALUES_MAX) return bodyBytes;
  throw new EncodeError("tooLarge", `a body of ${values} values, at most ${BODY_VALUES_MAX}`);
}

/** Counts as the decoder does: every array, map, key and element. */
function countValues(value: unknown): number {
  if (typeof value !== "object" || value === null) return 1;
  if (value instanceof Uint8Array || value instanceof ByteParts) return 1;
  const children: readonly unknown[] = Array.isArray(value) ? value : Object.entries(value).flat();
  let count = 1;
  for (const child of children) count += countValues(child);
  return count;
}

function isShared(field: unknown): field is Uint8Array | ByteParts {
  if (field instanceof ByteParts) return true;
  return field instanceof Uint8Array && field.byteLength >= SHARED_BYTES_MIN;
}

/** Bytes of a value, which {@link BodyWriter} writes exactly so. */
function sizeOf(value: unknown): number {
  switch (typeof value) {
    case "number":
      return sizeOfNumber(value);
    case "string":
      return sizeWithHeader(Buffer.byteLength(value), 32);
    case "object":
      return value === null ? 1 : sizeOfObject(value);
    case "boolean":
    case "undefined":
      return 1;
    default:
      throw new TypeError(`a message has no ${typeof value}`);
  }
}

function sizeOfNumber(value: number): number {
  if (!Number.isInteger(value) || Object.is(value, -0)) return 9;
  if (value >= 0) {
    if (value < 0x80) return 1;
    if (value <= 0xff) return 2;
    if (value <= 0xffff) return 3;
    return value <= 0xffff_ffff ? 5 : 9;
  }
  if (value >= -0x20) return 1;
  if (value >= -0x80) return 2;
  if (value >= -0x8000) return 3;
  return value >= -0x8000_0000 ? 5 : 9;
}

/** `shortLength`: below it, the length stands in the first byte. */
function sizeWithHeader(length: number, shortLength: number): number {
  if (length < shortLength) return 1 + length;
  if (length <= 0xff) return 2 + length;
  return (length <= 0xffff ? 3 : 5) + length;
}

function sizeOfObject(value: object): number {
  if (value instanceof Uint8Array || value instanceof ByteParts) {
    return sizeWithHeader(value.byteLength, 0);
  }
  if (Array.isArray(value)) {
    let sizeBytes = listHeaderBytes(value.length);
    for (const element of value) sizeBytes += sizeOf(element);
    return sizeBytes;
  }
  const names = Object.keys(value);
  let sizeBytes = listHeaderBytes(names.length);
  for (const name of names) {
    sizeBytes += sizeOf(name) + sizeOf((value as Readonly<Record<string, unknown>>)[name]);
  }
  return sizeBytes;
}

function listHeaderBytes(length: number): number {
  if (length < 16) return 1;
  return length <= 0xffff ? 3 : 5;
}

/** Small frames are cut from blocks of this size: memory of its own would cost each more than its bytes. */
const BLOCK_BYTES: number = 64 * 1024;
const SMALL_BYTES: number = BLOCK_BYTES / 8;
let block: BodyWriter | null = null;

const UTF_8 = new TextEncoder();
const DOUBLE = new DataView(new ArrayBuffer(8));

class BodyWriter {
  readonly bytes: Uint8Array<ArrayBuffer>;
  #at = 0;

  /** Nothing that would end behind this is copied: the frame is given up. */
  #limit: number;

  /** `isBlock`: not all of it will be written, so it is cleared. */
  constructor(sizeBytes: number, isBlock = false) {
    this.#limit = sizeBytes;
    this.bytes = isBlock ? new Uint8Array(sizeBytes) : unclearedBytes(sizeBytes);
  }

  /** Of what was written. */
  get end(): number {
    return this.#at;
  }

  get leftBytes(): number {
    return this.bytes.length - this.#at;
  }

  /** Appends a small frame, for which there is room; false: it is larger, and nothing was appended. */
  tryFrame(fields: readonly unknown[], bodyMaxBytes: number): boolean {
    const start = this.#at;
    this.#at += FRAME_PREFIX_BYTES;
    this.#limit = this.#at + Math.min(bodyMaxBytes, SMALL_BYTES);
    let end: number;
    try {
      this.#writeArray(fields);
      end = this.#at;
    } finally {
      this.#at = start;
    }
    if (end > this.#limit) return false;
    this.writePrefix(end - start - FRAME_PREFIX_BYTES);
    this.#at = end;
    return true;
  }

  writePrefix(bodyBytes: number): void {
    this.#writeUint32(bodyBytes);
  }

  write(value: unknown): void {
    if (typeof value === "number") this.#writeNumber(value);
    else if (value === null || value === undefined) this.#writeByte(0xc0);
    else if (typeof value === "object") this.#writeObject(value);
    else if (typeof value === "boolean") this.#writeByte(value ? 0xc3 : 0xc2);
    else if (typeof value === "string") this.#writeText(value);
    else throw new TypeError(`a message has no ${typeof value}`);
  }

  writeArrayHeader(length: number): void {
    if (length < 16) this.#writeByte(0x90 | length);
    else this.#writeLength(length, 0xdc);
  }

  writeBytesHeader(length: number): void {
    if (length > 0xff) this.#writeLength(length, 0xc5);
    else this.#writeTwo(0xc4, length);
  }

  #writeObject(value: object): void {
    if (Array.isArray(value)) this.#writeArray(value);
    else if (value instanceof Uint8Array) this.#writeBytes(value);
    else if (value instanceof ByteParts) this.#writeParts(value);
    else this.#writeMap(value as Readonly<Record<string, unknown>>);
  }

  #writeArray(elements: readonly unknown[]): void {
    this.writeArrayHeader(elements.length);
    for (let at = 0; at < elements.length && this.#at <= this.#limit; at += 1) {
      this.write(elements[at]);
    }
  }

  #writeBytes(bytes: Uint8Array): void {
    this.writeBytesHeader(bytes.length);
    this.#copy(bytes);
  }

  #writeParts({ parts, byteLength }: ByteParts): void {
    this.writeBytesHeader(byteLength);
    for (const part of parts) this.#copy(part);
  }

  #copy(bytes: Uint8Array): void {
    const { length } = bytes;
    if (this.#at + length <= this.#limit) this.bytes.set(bytes, this.#at);
    this.#at += length;
  }

  #writeMap(map: Readonly<Record<string, unknown>>): void {
    const names = Object.keys(map);
    if (names.length < 16) this.#writeByte(0x80 | names.length);
    else this.#writeLength(names.length, 0xde);
    for (const name of names) {
      this.#writeText(name);
      this.write(map[name]);
    }
  }

  #writeText(text: string): void {
    const length = Buffer.byteLength(text);
    if (length < 32) this.#writeByte(0xa0 | length);
    else if (length <= 0xff) this.#writeTwo(0xd9, length);
    else this.#writeLength(length, 0xda);
    if (this.#at + length > this.#limit) this.#at += length;
    else if (length === text.length) this.#writeAscii(text);
    else this.#at += UTF_8.encodeInto(text, this.bytes.subarray(this.#at)).written;
  }

  #writeAscii(text: string): void {
    for (let at = 0; at < text.length; at += 1) this.bytes[this.#at + at] = text.charCodeAt(at);
    this.#at += text.length;
  }

  #writeNumber(value: number): void {
    const sizeBytes = sizeOfNumber(value);
    const isNegative = value < 0;
    switch (sizeBytes) {
      case 1:
        this.#writeByte(value & 0xff);
        break;
      case 2:
        this.#writeTwo(isNegative ? 0xd0 : 0xcc, value & 0xff);
        break;
      case 3:
        this.#writeByte(isNegative ? 0xd1 : 0xcd);
        this.#writeUint16(value & 0xffff);
        break;
      case 5:
        this.#writeByte(isNegative ? 0xd2 : 0xce);
        this.#writeUint32(value >>> 0);
        break;
      default:
        this.#writeByte(0xcb);
        DOUBLE.setFloat64(0, value);
        this.#writeUint32(DOUBLE.getUint32(0));
        this.#writeUint32(DOUBLE.getUint32(4));
    }
  }

  /** `format` has a length of 16 bits, and the one after it one of 32. */
  #writeLength(length: number, format: number): void {
    if (length <= 0xffff) {
      this.#writeByte(format);
      this.#writeUint16(length);
    } else {
      this.#writeByte(format + 1);
      this.#writeUint32(length);
    }
  }

  #writeByte(byte: number): void {
    this.bytes[this.#at] = byte;
    this.#at += 1;
  }

  #writeTwo(first: number, second: number): void {
    this.bytes[this.#at] = first;
    this.bytes[this.#at + 1] = second;
    this.#at += 2;
  }

  #writeUint16(value: number): void {
    this.#writeTwo(value >>> 8, value & 0xff);
  }

  #writeUint32(value: number): void {
    this.#writeUint16(value >>> 16);
    this.#writeUint16(value & 0xffff);
  }
}
