import { isUtf8 } from "node:buffer";
import { inspect, type InspectOptions } from "node:util";

import { visibleText } from "@quorate/wire/text";

/** How many bytes of a binary value are printed: as many as Node prints of a Buffer. */
const SHOWN_BYTES = 50;
/**
 * How many levels of nesting `console.log` shows. Results of nested transactions can be deeper than
 * this, but are not cut off: each nested result has its own formatter, which counts the depth from
 * zero again.
 */
const SHOWN_DEPTH = 4;

/**
 * Control characters that `JSON.stringify` does not escape. Bytes that contain them are treated as
 * binary.
 */
const UNESCAPED_CONTROL = /[\u007f-\u009f]/u;

const TO_JSON_DESCRIPTOR: PropertyDescriptor = {
  value: toJSON,
  writable: true,
  configurable: true,
};
const INSPECT_DESCRIPTOR: PropertyDescriptor = {
  value: formatForConsole,
  writable: true,
  configurable: true,
};

/**
 * Makes `console.log` and `JSON.stringify` show the byte fields of `target` as text if they are
 * valid UTF-8. JSON uses base64 for other bytes, and for text that matches `UNESCAPED_CONTROL`.
 * `target` is an object that the client returns to the application, or the prototype of such
 * objects. The fields themselves are not changed.
 */
export function makePrintable<Target extends object>(target: Target): Target {
  Object.defineProperty(target, "toJSON", TO_JSON_DESCRIPTOR);
  return Object.defineProperty(target, inspect.custom, INSPECT_DESCRIPTOR);
}

/** Makes `console.log` show `view()` for an object whose state is private or behind getters. */
export function setInspectView<Target extends object>(target: Target, view: () => object): Target {
  return Object.defineProperty(target, inspect.custom, { value: view });
}

function toJSON(this: object): object {
  return convertByteFields(this, (bytes) => {
    const text = isUtf8(bytes) ? bytes.toString("utf8") : null;
    return text === null || UNESCAPED_CONTROL.test(text)
      ? { base64: bytes.toString("base64") }
      : text;
  });
}

/**
 * Formats the object for `console.log`. It returns a finished string. If it returned an object,
 * Node would apply its own depth limit, and print nested objects as `[Object]`.
 */
function formatForConsole(this: object, _depth: number, options: InspectOptions): string {
  const shown = convertByteFields(this, (bytes) => ({
    [inspect.custom]: () => showBytes(bytes, options),
  }));
  return inspect(shown, { ...options, depth: SHOWN_DEPTH });
}

/** Formats bytes as `<Bytes …>`, so that the reader does not mistake the field for a string. */
function showBytes(bytes: Buffer, { maxStringLength }: InspectOptions): string {
  if (isUtf8(bytes)) {
    const quoted = inspect(bytes.toString("utf8"), { maxStringLength, breakLength: Infinity });
    return `<Bytes ${visibleText(quoted)}>`;
  }
  const digits = bytes.toString("hex", 0, SHOWN_BYTES).replaceAll(/..(?!$)/gu, "$& ");
  const omittedBytes = bytes.length - SHOWN_BYTES;
  return `<Bytes ${digits}${omittedBytes > 0 ? ` ... ${omittedBytes} more bytes` : ""}>`;
}

/**
 * Copies the fields of `source`, and applies `convert` to every byte array, including those inside
 * lists.
 */
function convertByteFields(source: object, convert: (bytes: Buffer) => unknown): object {
  const convertField = (field: unknown): unknown => {
    if (Array.isArray(field)) return field.map(convertField);
    if (!ArrayBuffer.isView(field)) return field;
    return convert(Buffer.from(field.buffer, field.byteOffset, field.byteLength));
  };
  return Object.fromEntries(
    Object.entries(source).map(([name, value]) => [name, convertField(value)]),
  );
}
