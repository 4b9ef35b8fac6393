import { isUtf8 } from "node:buffer";

/* Strings as Go writes them in a source: what etcdctl takes within a transaction, and gives to commands. */

const ESCAPES: Readonly<Record<string, number>> = {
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
const NAMES: ReadonlyMap<number, string> = new Map(
  Object.entries(ESCAPES)
    .filter(([name]) => name !== "'")
    .map(([name, code]) => [code, name]),
);

const PART =
  /\\(?:(?<name>[abfnrtv\\'"])|x(?<hex>[\dA-Fa-f]{2})|(?<octal>[0-3][0-7]{2})|(?:u(?<short>[\dA-Fa-f]{4})|U(?<long>[\dA-Fa-f]{8})))|(?<plain>[^\\]+)/uy;
const PRINTABLE = /^[\p{L}\p{M}\p{N}\p{P}\p{S} ]$/u;

/** The bytes that stand between the quotes of `"t\xfcr"`. Null: that is no such string. */
export function bytesOfGoString(inner: string): Uint8Array | null {
  const parts: Uint8Array[] = [];
  PART.lastIndex = 0;
  for (let end = 0; end < inner.length; end = PART.lastIndex) {
    const part = bytesOfPart(PART.exec(inner)?.groups ?? {});
    if (part === null) return null;
    parts.push(part);
  }
  return Buffer.concat(parts);
}

function bytesOfPart(part: Readonly<Record<string, string | undefined>>): Uint8Array | null {
  const { name, hex, octal, short, long, plain } = part;
  if (plain !== undefined) return Buffer.from(plain);
  if (name !== undefined) return Buffer.of(ESCAPES[name] ?? 0);
  if (hex !== undefined) return Buffer.of(Number.parseInt(hex, 16));
  if (octal !== undefined) return Buffer.of(Number.parseInt(octal, 8));
  const code = Number.parseInt(short ?? long ?? "", 16);
  const isCharacter = code <= 0x10_ff_ff && (code < 0xd8_00 || code > 0xdf_ff);
  return isCharacter ? Buffer.from(String.fromCodePoint(code)) : null;
}

/** Bytes in such quotes, as Go's `%q` writes them. */
export function goString(bytes: Uint8Array): string {
  let quoted = "";
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  for (let at = 0; at < buffer.length;) {
    const sign = signAt(buffer, at);
    quoted += sign === null ? `\\x${hexOf(buffer[at] ?? 0, 2)}` : quotedSign(sign);
    at += sign === null ? 1 : Buffer.byteLength(sign);
  }
  return `"${quoted}"`;
}

/** The character that begins there; null: none does. */
function signAt(buffer: Buffer, at: number): string | null {
  for (let length = 1; length <= 4 && at + length <= buffer.length; length += 1) {
    const bytes = buffer.subarray(at, at + length);
    if (isUtf8(bytes)) return bytes.toString("utf8");
  }
  return null;
}

function quotedSign(sign: string): string {
  const code = sign.codePointAt(0) ?? 0;
  const name = NAMES.get(code);
  if (name !== undefined) return `\\${name}`;
  if (PRINTABLE.test(sign)) return sign;
  if (code < 0x80) return `\\x${hexOf(code, 2)}`;
  return code <= 0xff_ff ? `\\u${hexOf(code, 4)}` : `\\U${hexOf(code, 8)}`;
}

function hexOf(code: number, digits: number): string {
  return code.toString(16).padStart(digits, "0");
}
