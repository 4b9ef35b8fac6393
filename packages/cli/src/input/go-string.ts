import { isUtf8 } from "node:buffer";

/*
 * Parses and formats Go string literals, for compatibility with etcdctl. etcdctl uses such literals
 * in the input of `txn`, and in the keys and values that `watch` passes to a command.
 */

const BYTE_BY_ESCAPE_LETTER: Readonly<Record<string, number>> = {
  a: 7,
  b: 8,
  f: 12,
  n: 10,
  r: 13,
  t: 9,
  v: 11,
  "\\": 92,
  "'": 39,
  '"': 34,
};
const ESCAPE_LETTER_BY_BYTE: ReadonlyMap<number, string> = new Map(
  Object.entries(BYTE_BY_ESCAPE_LETTER)
    .filter(([name]) => name !== "'")
    .map(([name, code]) => [code, name]),
);

const ESCAPE_OR_PLAIN_TEXT =
  /\\(?:(?<name>[abfnrtv\\'"])|x(?<hex>[\dA-Fa-f]{2})|(?<octal>[0-3][0-7]{2})|(?:u(?<short>[\dA-Fa-f]{4})|U(?<long>[\dA-Fa-f]{8})))|(?<plain>[^\\]+)/uy;
const PRINTABLE = /^[\p{L}\p{M}\p{N}\p{P}\p{S} ]$/u;

/**
 * Decodes the contents of a Go string literal, given without its quotes. Returns null if an escape
 * is invalid.
 */
export function decodeGoString(literalBody: string): Uint8Array | null {
  const parts: Uint8Array[] = [];
  ESCAPE_OR_PLAIN_TEXT.lastIndex = 0;
  for (let end = 0; end < literalBody.length; end = ESCAPE_OR_PLAIN_TEXT.lastIndex) {
    const part = decodePart(ESCAPE_OR_PLAIN_TEXT.exec(literalBody)?.groups ?? {});
    if (part === null) return null;
    parts.push(part);
  }
  return Buffer.concat(parts);
}

function decodePart(matchGroups: Readonly<Record<string, string | undefined>>): Uint8Array | null {
  const { name, hex, octal, short, long, plain } = matchGroups;
  if (plain !== undefined) return Buffer.from(plain);
  if (name !== undefined) return Buffer.of(BYTE_BY_ESCAPE_LETTER[name] ?? 0);
  if (hex !== undefined) return Buffer.of(Number.parseInt(hex, 16));
  if (octal !== undefined) return Buffer.of(Number.parseInt(octal, 8));
  const code = Number.parseInt(short ?? long ?? "", 16);
  const isUnicodeScalar = code <= 0x10_ff_ff && (code < 0xd8_00 || code > 0xdf_ff);
  return isUnicodeScalar ? Buffer.from(String.fromCodePoint(code)) : null;
}

/** Quotes bytes as Go's `%q` does. */
export function quoteGoString(bytes: Uint8Array): string {
  let quoted = "";
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  for (let at = 0; at < buffer.length;) {
    const character = characterAt(buffer, at);
    quoted += character === null ? `\\x${toHex(buffer[at] ?? 0, 2)}` : quotedCharacter(character);
    at += character === null ? 1 : Buffer.byteLength(character);
  }
  return `"${quoted}"`;
}

/** The character that starts at `at`, or null if the bytes there are not valid UTF-8. */
function characterAt(buffer: Buffer, at: number): string | null {
  for (let length = 1; length <= 4 && at + length <= buffer.length; length += 1) {
    const bytes = buffer.subarray(at, at + length);
    if (isUtf8(bytes)) return bytes.toString("utf8");
  }
  return null;
}

function quotedCharacter(character: string): string {
  const code = character.codePointAt(0) ?? 0;
  const escapeLetter = ESCAPE_LETTER_BY_BYTE.get(code);
  if (escapeLetter !== undefined) return `\\${escapeLetter}`;
  if (PRINTABLE.test(character)) return character;
  if (code < 0x80) return `\\x${toHex(code, 2)}`;
  return code <= 0xff_ff ? `\\u${toHex(code, 4)}` : `\\U${toHex(code, 8)}`;
}

function toHex(code: number, digits: number): string {
  return code.toString(16).padStart(digits, "0");
}
