import { isUtf8 } from "node:buffer";

/** Version of every JSON document that the command prints: a change of meaning makes a new one. */
const API_VERSION = "quorate/v1";

export type JsonValue =
  | string
  | number
  | boolean
  | null
  | readonly JsonValue[]
  | { readonly [name: string]: JsonValue };

/** Bytes in JSON: text where they are UTF-8, otherwise `{"base64": …}`. */
export function jsonBytes(bytes: Uint8Array): JsonValue {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  return isUtf8(buffer) ? buffer.toString("utf8") : { base64: buffer.toString("base64") };
}

/** Terms, indexes and revisions: strings, because they outgrow what JSON readers keep exact. */
export function jsonCount(count: number | null): string | null {
  return count === null ? null : String(count);
}

/** Signs that JSON allows as they are, and that act on the terminal where the document is read. */
const ACTIVE = /[\u007f-\u009f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]/gu;

/** One document with its version and kind in front. */
export function jsonDocument(kind: string, fields: Readonly<Record<string, JsonValue>>): string {
  return `${inertJson({ apiVersion: API_VERSION, kind, ...fields }, 2)}\n`;
}

/** The same on a line of its own, as one of many (NDJSON). */
export function jsonLine(kind: string, fields: Readonly<Record<string, JsonValue>>): string {
  return `${inertJson({ apiVersion: API_VERSION, kind, ...fields })}\n`;
}

/** A field of a document that may be too long for memory. */
interface LongList<Item> {
  readonly name: string;
  readonly items: AsyncIterable<Item> | Iterable<Item>;
  readonly toJson: (item: Item) => JsonValue;
}

const PIECE_LENGTH: number = 64 * 1024;

/** The text of {@link jsonDocument}, piece by piece. `fields` has `[]` in the place of the list. */
export async function* jsonDocumentInPieces<Item>(
  kind: string,
  fields: Readonly<Record<string, JsonValue>>,
  { name, items, toJson }: LongList<Item>,
): AsyncGenerator<string> {
  const opening = `\n  "${name}": [`;
  const [head = "", tail = ""] = jsonDocument(kind, fields).split(opening);
  let piece = head + opening;
  let isEmpty = true;
  for await (const item of items) {
    piece += `${isEmpty ? "" : ","}\n${inertJson(toJson(item), 2)}`.replaceAll("\n", "\n    ");
    isEmpty = false;
    if (piece.length < PIECE_LENGTH) continue;
    yield piece;
    piece = "";
  }
  yield `${piece}${isEmpty ? "" : "\n  "}${tail}`;
}

/** One of many lines that say together, elsewhere, what they are. */
export function plainJsonLine(fields: Readonly<Record<string, JsonValue>>): string {
  return `${inertJson(fields)}\n`;
}

/** The text of a value, with nothing in it that acts on a terminal. */
function inertJson(value: JsonValue, indent = 0): string {
  return JSON.stringify(value, null, indent).replace(
    ACTIVE,
    (sign) => `\\u${sign.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}
