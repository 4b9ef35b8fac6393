import { isUtf8 } from "node:buffer";

/** A string or a number. The closing quote is optional, so that malformed text takes linear time. */
const TOKEN = /"[^"\\]*(?:\\[^][^"\\]*)*"?|-?\d[\d.eE+-]*/gu;
/** An integer that may be unsafe. A number with an exponent or a fraction is a float. */
const LONG_INTEGER = /^(-?\d{16,})(?:\.0+)?$/u;

/**
 * Says what `JSON.parse` would silently change in these bytes, or returns null.
 *
 * @param use `rewrite` accepts an unsafe integer that prints as the same digits again, as any does
 * that JavaScript wrote. `compute` also needs its value to be exact.
 */
export function describeJsonLoss(bytes: Uint8Array, use: "rewrite" | "compute"): string | null {
  if (!isUtf8(bytes)) return "it is not UTF-8";
  const text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString();
  if (!/\d{16}/u.test(text)) return null;
  for (const [token] of text.matchAll(TOKEN)) {
    const digits = LONG_INTEGER.exec(token)?.[1];
    if (digits === undefined) continue;
    const parsed = Number(digits);
    if (String(parsed) !== digits || (use === "compute" && BigInt(parsed) !== BigInt(digits))) {
      const shown = digits.length > 40 ? `${digits.slice(0, 40)}…` : digits;
      return `JavaScript would round the integer ${shown}`;
    }
  }
  return null;
}
