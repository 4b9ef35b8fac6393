import { isUtf8 } from "node:buffer";

/**
 * A placeholder for invalid bytes whose values are lost, because they were turned into the Unicode
 * replacement character before this program received the text.
 */
export const LOST_CHARACTER = "\udc00";

/**
 * An invalid byte is represented by the UTF-16 code unit `ESCAPED_BYTE_BASE + byte`, as in Python's
 * PEP 383. For example, 0xff becomes U+DCFF. Invalid bytes are always 0x80 or above. The result is
 * a lone surrogate, which decoding valid UTF-8 never produces.
 */
const ESCAPED_BYTE_BASE = 0xdc00;

const LONE_SURROGATE = /\p{Surrogate}/u;

/**
 * Converts any bytes to text without loss: valid UTF-8 is decoded, and every other byte becomes a
 * lone surrogate. {@link bytesOfText} is the inverse.
 */
export function textOfBytes(bytes: Uint8Array): string {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  if (isUtf8(buffer)) return buffer.toString("utf8");
  let text = "";
  for (let at = 0; at < buffer.length;) {
    const first = buffer[at] ?? 0;
    const character = buffer.subarray(at, at + sequenceLength(first));
    const isText = isUtf8(character);
    text += isText ? character.toString("utf8") : String.fromCharCode(ESCAPED_BYTE_BASE + first);
    at += isText ? character.length : 1;
  }
  return text;
}

/** Length of the UTF-8 sequence that starts with `first`. */
function sequenceLength(first: number): number {
  if (first < 0xc0) return 1;
  if (first < 0xe0) return 2;
  return first < 0xf0 ? 3 : 4;
}

/**
 * The inverse of {@link textOfBytes}. Returns null if `text` has a lone surrogate that represents
 * no byte.
 */
export function bytesOfText(text: string): Uint8Array | null {
  if (text.isWellFormed()) return Buffer.from(text, "utf8");
  const parts: Buffer[] = [];
  for (const character of text) {
    if (!LONE_SURROGATE.test(character)) {
      parts.push(Buffer.from(character, "utf8"));
      continue;
    }
    const byte = character.charCodeAt(0) - ESCAPED_BYTE_BASE;
    if (byte < 0x80 || byte > 0xff) return null;
    parts.push(Buffer.of(byte));
  }
  return Buffer.concat(parts);
}
