import { byteViewOf, checkByteSource, KEY_MAX_BYTES, VALUE_MAX_BYTES } from "@quorate/wire";
import { invalidArgument } from "./invalid-argument.ts";
import { RequestError } from "../runtime/request-error.ts";

/**
 * A string, which is sent as UTF-8, or bytes: a view (a Buffer, any typed array, a DataView) or a
 * whole buffer. The client copies the bytes during the call, so the caller may modify them
 * afterwards.
 */
export type ByteSource = string | ArrayBufferView | ArrayBuffer | SharedArrayBuffer;

/** The bytes of a key. @throws RequestError `invalid`, or `tooLarge`. */
export function keyArgument(key: unknown): Uint8Array {
  const bytesOrSize = copyOrMeasureBytes("key", key, KEY_MAX_BYTES);
  if (typeof bytesOrSize !== "number" && bytesOrSize.byteLength > 0) return bytesOrSize;
  const size = typeof bytesOrSize === "number" ? bytesOrSize : 0;
  const message = `a key has 1 to ${KEY_MAX_BYTES} bytes, this one has ${size}`;
  throw new RequestError(size === 0 ? "invalid" : "tooLarge", "notApplied", { message });
}

/** The bytes of a key prefix, which may be empty. @throws RequestError `invalid`, or `tooLarge`. */
export function prefixArgument(name: string, prefix: unknown): Uint8Array {
  const bytesOrSize = copyOrMeasureBytes(name, prefix, KEY_MAX_BYTES);
  if (typeof bytesOrSize !== "number") return bytesOrSize;
  const message = `a key has at most ${KEY_MAX_BYTES} bytes, ${name} has ${bytesOrSize}`;
  throw new RequestError("tooLarge", "notApplied", { message });
}

/**
 * The bytes of the start or end of a key range. They may be empty, or exceed the size limit for
 * keys.
 * @throws RequestError `invalid`.
 */
export function boundArgument(name: string, bound: unknown): Uint8Array {
  return typeof bound === "string"
    ? (encodeOrMeasureUtf8(name, bound, Infinity) as Uint8Array)
    : Buffer.from(toByteView(name, bound));
}

/**
 * The bytes of a value or a command, which may be empty. @throws RequestError `invalid`, or
 * `tooLarge`.
 */
export function valueArgument(
  value: unknown,
  name: "value" | "command" | "query" = "value",
): Uint8Array {
  const bytesOrSize = copyOrMeasureBytes(name, value, VALUE_MAX_BYTES);
  if (typeof bytesOrSize !== "number") return bytesOrSize;
  const message = `a ${name} has at most ${VALUE_MAX_BYTES} bytes, this one has ${bytesOrSize}`;
  throw new RequestError("tooLarge", "notApplied", { message });
}

/**
 * Returns a copy of the bytes. If there are more than `maxBytes`, it copies nothing and returns
 * their count instead.
 */
function copyOrMeasureBytes(name: string, source: unknown, maxBytes: number): Uint8Array | number {
  if (typeof source === "string") return encodeOrMeasureUtf8(name, source, maxBytes);
  const view = toByteView(name, source);
  return view.byteLength > maxBytes ? view.byteLength : Buffer.from(view);
}

function encodeOrMeasureUtf8(name: string, text: string, maxBytes: number): Uint8Array | number {
  // A UTF-16 code unit encodes to at most three bytes, so a short string need not be measured.
  if (3 * text.length > maxBytes) {
    const sizeBytes = Buffer.byteLength(text, "utf8");
    if (sizeBytes > maxBytes) return sizeBytes;
  }
  checkSource(name, text);
  return Buffer.from(text, "utf8");
}

function toByteView(name: string, source: unknown): Uint8Array {
  checkSource(name, source);
  return byteViewOf(source as Exclude<ByteSource, string>);
}

function checkSource(name: string, source: unknown): void {
  const expected = checkByteSource(source);
  if (expected !== null) throw invalidArgument(name, source, expected);
}
