import { Packr, RESERVE_START_SPACE, REUSE_BUFFER_MODE } from "msgpackr/index-no-eval";

import { unclearedBytes } from "../bytes.ts";
import { EncodeError } from "../errors.ts";
import { BODY_VALUES_MAX, FRAME_PREFIX_BYTES } from "../limits.ts";
import { valuesMaxOf } from "./body-values.ts";
import { ByteParts } from "./byte-parts.ts";
import { PackedField } from "./packed-field.ts";

/**
 * A binary field of at least this size is passed to the connection by reference. A smaller field is
 * copied into the frame, which is cheaper at that size.
 */
const ZERO_COPY_MIN_BYTES: number = 64 * 1024;
const ARENA_BYTES: number = 64 * 1024;
const ALIGNMENT_BYTES = 8;
const MSGPACK_BIN_16 = 0xc5;
const MSGPACK_BIN_32 = 0xc6;

/**
 * msgpackr's output buffer. msgpackr only appends to it and never overwrites it, so a packed frame
 * need not be copied out.
 */
interface Arena extends Buffer {
  /** Bounds of the value that was packed last. */
  start: number;
  readonly end: number;
}

const packr = new Packr({
  useRecords: false,
  variableMapSize: true,
  encodeUndefinedAsNil: true,
  useToJSON: false,
});
renewArena();

/**
 * Receives one part of a frame: the range [`start`, `end`) of `bytes`, which must not be modified.
 * Offsets are passed because creating a subarray would cost as much as encoding the message.
 */
export type PartSink = (bytes: Uint8Array, start: number, end: number) => void;

/**
 * Encodes `fields` as a frame: a length prefix, followed by a MessagePack array (the body). The
 * caller may keep the returned bytes.
 *
 * @throws EncodeError if the body would exceed `bodyMaxBytes`, or hold too many MessagePack values.
 */
export function packFrame(fields: readonly unknown[], bodyMaxBytes: number): Uint8Array {
  const parts: Uint8Array[] = [];
  const frameBytes = packFrameParts(fields, bodyMaxBytes, (bytes, start, end) => {
    parts.push(new Uint8Array(bytes.buffer, bytes.byteOffset + start, end - start));
  });
  const [firstPart] = parts;
  if (firstPart?.length === frameBytes) return firstPart;
  const frame = unclearedBytes(frameBytes);
  let offset = 0;
  for (const part of parts) {
    frame.set(part, offset);
    offset += part.length;
  }
  return frame;
}

/**
 * Passes the bytes of {@link packFrame} to `emitPart` in order, and returns their total size. The
 * last large binary field is not copied, so it must not be modified afterwards.
 *
 * @throws EncodeError like {@link packFrame}, before any part is passed.
 */
export function packFrameParts(
  fields: readonly unknown[],
  bodyMaxBytes: number,
  emitPart: PartSink,
): number {
  const fieldIndex = fields.findLastIndex(
    (field) => isSentWithoutCopy(field) || field instanceof PackedField,
  );
  const zeroCopyField = fieldIndex === -1 ? null : fields[fieldIndex];
  if (zeroCopyField instanceof PackedField) {
    return packWithPreEncodedField(fields, fieldIndex, zeroCopyField, { bodyMaxBytes, emitPart });
  }
  if (isSentWithoutCopy(zeroCopyField)) {
    return packWithZeroCopyField(fields, fieldIndex, zeroCopyField, {
      bodyMaxBytes,
      emitPart,
    });
  }
  const arena = pack(fields);
  const { start, end } = arena;
  arena.writeUInt32BE(checkedBodyBytes(fields, end - start, bodyMaxBytes), start);
  emitPart(arena, start, end);
  return end - start;
}

/**
 * Packs `value` without a length prefix, and copies the result out of the arena. A long-lived
 * result, such as a log entry, would otherwise keep the whole arena from being garbage collected.
 */
export function packValue(value: unknown): Uint8Array {
  return new Uint8Array(packView(value));
}

/**
 * Like {@link packValue}, but returns a view into the arena instead of a copy. The caller should
 * copy the bytes and drop the view, so that the arena can be garbage collected.
 */
export function packView(value: unknown): Uint8Array {
  const arena = pack(value);
  const start = arena.start + FRAME_PREFIX_BYTES;
  return new Uint8Array(arena.buffer, arena.byteOffset + start, arena.end - start);
}

/**
 * Packs a frame without copying its large binary field, `zeroCopyField`. The field's length is
 * packed in its place, as an integer. Changing that integer's first byte turns it into a
 * MessagePack bin header. The field's own bytes are passed to `emitPart` right after that header.
 */
function packWithZeroCopyField(
  fields: readonly unknown[],
  fieldIndex: number,
  zeroCopyField: Uint8Array | ByteParts,
  { bodyMaxBytes, emitPart }: { readonly bodyMaxBytes: number; readonly emitPart: PartSink },
): number {
  const { byteLength } = zeroCopyField;
  const fieldsWithPlaceholder = fields.with(fieldIndex, byteLength);
  // Find where the packed length ends, by measuring the fields up to and including it. Measuring
  // back from the frame's end could be slow, because the later fields may hold thousands of values.
  const headBytes =
    fieldIndex === fields.length - 1 ? null : measureHead(fieldsWithPlaceholder, fieldIndex + 1);
  const arena = pack(fieldsWithPlaceholder);
  const { start, end } = arena;
  const frameBytes = end - start + byteLength;
  arena.writeUInt32BE(checkedBodyBytes(fields, frameBytes, bodyMaxBytes), start);
  const insertOffset = headBytes === null ? end : start + headBytes;
  if (byteLength > 0xffff) arena[insertOffset - 5] = MSGPACK_BIN_32;
  else arena[insertOffset - 3] = MSGPACK_BIN_16;
  emitPart(arena, start, insertOffset);
  for (const part of zeroCopyField instanceof ByteParts ? zeroCopyField.parts : [zeroCopyField]) {
    emitPart(part, 0, part.length);
  }
  if (insertOffset < end) emitPart(arena, insertOffset, end);
  return frameBytes;
}

/**
 * Packs a frame in which one field is already encoded. A one-byte MessagePack nil is packed as a
 * placeholder for that field. The field's bytes are then emitted instead of the placeholder.
 */
function packWithPreEncodedField(
  fields: readonly unknown[],
  fieldIndex: number,
  { bytes }: PackedField,
  { bodyMaxBytes, emitPart }: { readonly bodyMaxBytes: number; readonly emitPart: PartSink },
): number {
  const tailBytes = measureFields(fields.slice(fieldIndex + 1));
  const arena = pack(fields.with(fieldIndex, null));
  const { start, end } = arena;
  const frameBytes = end - start - 1 + bytes.length;
  arena.writeUInt32BE(checkedBodyBytes(fields, frameBytes, bodyMaxBytes), start);
  emitPart(arena, start, end - tailBytes - 1);
  emitPart(bytes, 0, bytes.length);
  if (tailBytes > 0) emitPart(arena, end - tailBytes, end);
  return frameBytes;
}

/**
 * The size in bytes of the frame's head: its length prefix, its array header and the first `count`
 * fields.
 */
function measureHead(fields: readonly unknown[], count: number): number {
  const { start, end } = pack(fields.map((field, index) => (index < count ? field : null)));
  // Each nil takes one byte.
  return end - start - (fields.length - count);
}

function measureFields(fields: readonly unknown[]): number {
  let bytes = 0;
  for (const field of fields) {
    const { start, end } = pack(field);
    bytes += end - start - FRAME_PREFIX_BYTES;
  }
  return bytes;
}

/**
 * Packs `value` into the arena, after space for a length prefix. Read the result's `start` and
 * `end` at once, because the next call overwrites them.
 */
function pack(value: unknown): Arena {
  try {
    // msgpackr grows an arena to four times what it needs, whereas the memory budget charges an unsent
    // frame by its length. So a large value gets an arena that fits.
    const expectedBytes = estimateBytes(value);
    if (expectedBytes > ARENA_BYTES) renewArena(expectedBytes + ARENA_BYTES);
    // msgpackr starts each value at a multiple of 8 bytes, which would leave gaps between frames. So
    // move its position back to the previous multiple. The bytes there are the tail of the previous
    // frame, so tell msgpackr to skip them. Frames then stay adjacent, and a connection can write
    // many as one buffer.
    const previousFrameTailBytes = packr.position % ALIGNMENT_BYTES;
    packr.position -= previousFrameTailBytes;
    const options =
      REUSE_BUFFER_MODE | RESERVE_START_SPACE | (previousFrameTailBytes + FRAME_PREFIX_BYTES);
    const arena = packr.pack(value, options) as Arena;
    arena.start += previousFrameTailBytes;
    // Discard a grown arena: msgpackr would allocate later ones at the same size, so every small
    // message would pin megabytes.
    if (arena.length > 2 * ARENA_BYTES) renewArena();
    return arena;
  } catch (error) {
    renewArena();
    throw new TypeError(`a field cannot be encoded as MessagePack: ${String(error)}`, {
      cause: error,
    });
  }
}

function renewArena(bytes = ARENA_BYTES): void {
  packr.useBuffer(Buffer.allocUnsafeSlow(bytes));
}

/** A close upper bound on the packed size, apart from the content of strings and maps. */
function estimateBytes(value: unknown): number {
  if (typeof value === "number") return numberBytes(value);
  if (value instanceof Uint8Array) return 1 + numberBytes(value.length) + value.length;
  if (!Array.isArray(value)) return 1;
  let bytes = 2 + numberBytes(value.length);
  for (const child of value) bytes += estimateBytes(child);
  return bytes;
}

function numberBytes(value: number): number {
  if (value >>> 0 !== value) return 9;
  return value < 0x80 ? 1 : value <= 0xffff ? 3 : 5;
}

function isSentWithoutCopy(field: unknown): field is Uint8Array | ByteParts {
  if (typeof field !== "object") return false;
  if (field instanceof ByteParts) return true;
  return field instanceof Uint8Array && field.byteLength >= ZERO_COPY_MIN_BYTES;
}

function checkedBodyBytes(
  fields: readonly unknown[],
  frameBytes: number,
  bodyMaxBytes: number,
): number {
  const bodyBytes = frameBytes - FRAME_PREFIX_BYTES;
  if (bodyBytes > bodyMaxBytes) {
    throw new EncodeError("tooLarge", `a body of ${bodyBytes} bytes, at most ${bodyMaxBytes}`);
  }
  // The receiver closes the connection if a body has too many MessagePack values. Each value takes
  // at least one byte, so a small body cannot exceed the limit and is not counted.
  const valueCount = bodyBytes > BODY_VALUES_MAX ? countValues(fields) : 0;
  const valuesMax = valuesMaxOf(fields[0]);
  if (valueCount <= valuesMax) return bodyBytes;
  throw new EncodeError("tooLarge", `a body of ${valueCount} values, at most ${valuesMax}`);
}

/** Counts as the decoder does: every array, map, key and element. */
function countValues(value: unknown): number {
  if (typeof value !== "object" || value === null) return 1;
  if (value instanceof Uint8Array || value instanceof ByteParts) return 1;
  if (value instanceof PackedField) return countValues(value.value);
  const children: readonly unknown[] = Array.isArray(value) ? value : Object.entries(value).flat();
  let count = 1;
  for (const child of children) count += countValues(child);
  return count;
}
