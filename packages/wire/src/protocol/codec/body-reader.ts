import { Unpackr } from "msgpackr/index-no-eval";

import { DecodeError } from "../errors.ts";
import { checkBodyFormat, findFirstTwoElements } from "./body-format.ts";
import type { Fields } from "./schema.ts";

/**
 * The MessagePack decoder, which returns 64-bit integers as numbers. An integer above 2^53 loses
 * precision, but field validation rejects such integers later.
 */
const unpackr = new Unpackr({ useRecords: false, int64AsType: "number" });

/**
 * The size of the largest buffer that {@link lastView} may cache, and so keep from being garbage
 * collected.
 */
const CACHED_VIEW_MAX_BYTES: number = 256 * 1024;
let lastView: Uint8Array = new Uint8Array(0);

/**
 * Decodes a message body, which must be a MessagePack array that passes {@link checkBodyFormat}.
 * Binary fields share their memory with `body`.
 * @throws DecodeError saying what is wrong.
 */
export function unpackFields(body: Uint8Array, valuesMax?: number): Fields {
  checkBodyFormat(body, valuesMax);
  const fields = unpack(body, 0, body.length);
  if (!Array.isArray(fields)) throw new DecodeError("badFormat", "the body is not an array");
  return fields;
}

/**
 * Decodes only the first two fields, even if the rest of the body is invalid. Returns an empty
 * array if they are unreadable.
 */
export function unpackHead(body: Uint8Array): Fields {
  const head = findFirstTwoElements(body);
  if (head === null) return [];
  const [first, second, end] = head;
  return [unpack(body, first, second), unpack(body, second, end)];
}

/**
 * Decodes a part of `body`. msgpackr is given a separate, plain Uint8Array over the same buffer,
 * for two reasons:
 * - msgpackr modifies its input, by adding a DataView property.
 * - If the input were a Buffer, the decoded binary fields would be Buffers too.
 * That Uint8Array is cached for the next body in the same buffer.
 */
function unpack(body: Uint8Array, start: number, end: number): unknown {
  const { buffer, byteOffset } = body;
  const view = buffer === lastView.buffer ? lastView : new Uint8Array(buffer);
  if (view.length <= CACHED_VIEW_MAX_BYTES) lastView = view;
  return unpackr.unpack(view, { start: byteOffset + start, end: byteOffset + end });
}
