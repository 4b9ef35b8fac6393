import { isUtf8 } from "node:buffer";

/**
 * Version of every JSON document that the command prints. It changes if a field changes meaning.
 */
const API_VERSION = "quorate/v1";

export type JsonValue =
  | string
  | number
  | boolean
  | null
  | readonly JsonValue[]
  | { readonly [name: string]: JsonValue };

/** Converts bytes to JSON: a string if the bytes are valid UTF-8, otherwise `{"base64": …}`. */
export function jsonBytes(bytes: Uint8Array): JsonValue {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  return isUtf8(buffer) ? buffer.toString("utf8") : { base64: buffer.toString("base64") };
}

/**
 * Converts an integer such as a term, index or revision to a string, because JSON parsers round
 * large numbers.
 */
export function jsonCount(count: number | null): string | null {
  return count === null ? null : String(count);
}

/** Control characters that JSON leaves unescaped, but that a terminal would interpret. */
const TERMINAL_CONTROLS = /[\u007f-\u009f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]/gu;

/** Formats a document, with its version and kind first. */
export function jsonDocument(kind: string, fields: Readonly<Record<string, JsonValue>>): string {
  return `${terminalSafeJson({ apiVersion: API_VERSION, kind, ...fields }, 2)}\n`;
}

/** Formats a document on a single line (NDJSON). */
export function jsonLine(kind: string, fields: Readonly<Record<string, JsonValue>>): string {
  return `${terminalSafeJson({ apiVersion: API_VERSION, kind, ...fields })}\n`;
}

/** A list field that may be too large for memory. */
interface LongList<Item> {
  readonly name: string;
  readonly items: AsyncIterable<Item> | Iterable<Item>;
  readonly toJson: (item: Item) => JsonValue;
}

const CHUNK_LENGTH: number = 64 * 1024;

/**
 * Streams the text of {@link jsonDocument} in chunks, for a document with one very long list. The
 * caller sets `fields[name]` to `[]`, and the list's items are written between those brackets.
 */
export async function* jsonDocumentChunks<Item>(
  kind: string,
  fields: Readonly<Record<string, JsonValue>>,
  { name, items, toJson }: LongList<Item>,
): AsyncGenerator<string> {
  const listOpening = `\n  "${name}": [`;
  const [head = "", tail = ""] = jsonDocument(kind, fields).split(listOpening);
  let chunk = head + listOpening;
  let isEmpty = true;
  for await (const item of items) {
    chunk += `${isEmpty ? "" : ","}\n${terminalSafeJson(toJson(item), 2)}`.replaceAll(
      "\n",
      "\n    ",
    );
    isEmpty = false;
    if (chunk.length < CHUNK_LENGTH) continue;
    yield chunk;
    chunk = "";
  }
  yield `${chunk}${isEmpty ? "" : "\n  "}${tail}`;
}

/**
 * Formats an NDJSON line without `apiVersion` and `kind`. Used when the stream's first line already
 * has those fields.
 */
export function plainJsonLine(fields: Readonly<Record<string, JsonValue>>): string {
  return `${terminalSafeJson(fields)}\n`;
}

/** Serializes a value, escaping everything that a terminal would interpret. */
function terminalSafeJson(value: JsonValue, indent = 0): string {
  return escapeTerminalControls(JSON.stringify(value, null, indent));
}

/** `json` may be any part of a document. */
export function escapeTerminalControls(json: string): string {
  return json.replace(
    TERMINAL_CONTROLS,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}
