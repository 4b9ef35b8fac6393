import { isUtf8 } from "node:buffer";

/** A string or a number. The closing quote is optional, so that malformed text takes linear time. */
const TOKEN = /"[^"\\]*(?:\\[^][^"\\]*)*"?|-?\d[\d.eE+-]*/gu;
/** An integer that may be unsafe. A number with an exponent or a fraction is a float. */
const LONG_INTEGER = /^(-?\d{16,})(?:\.0+)?$/u;
/** No shorter number, and none with a shorter exponent, can change. */
const SUSPECT_NUMBER = /[\d.]{16}|\d[eE][+-]?\d{3}/u;
/** So many digits identify any double, so a number with more was not written from one. */
const DOUBLE_DIGITS = 17;

/**
 * Says what `JSON.parse` would silently change in these bytes, or returns null.
 *
 * @param use `rewrite` accepts an unsafe integer that prints as the same digits again, as any does
 * that JavaScript wrote. `compute` also needs its value to be exact, but accepts any float:
 * it decides what a replica applies, and so must be the same in every release.
 */
export function describeJsonLoss(bytes: Uint8Array, use: "rewrite" | "compute"): string | null {
  if (!isUtf8(bytes)) return "it is not UTF-8";
  const text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString();
  if (!SUSPECT_NUMBER.test(text)) return null;
  for (const [token] of text.matchAll(TOKEN)) {
    const digits = LONG_INTEGER.exec(token)?.[1];
    if (digits !== undefined) {
      const parsed = Number(digits);
      if (String(parsed) !== digits || (use === "compute" && BigInt(parsed) !== BigInt(digits))) {
        return `JavaScript would round the integer ${shortened(digits)}`;
      }
    } else if (use === "rewrite" && !token.startsWith('"') && exceedsDouble(token)) {
      return `JavaScript would round the number ${shortened(token)}`;
    }
  }
  return null;
}

function exceedsDouble(number: string): boolean {
  const [mantissa = ""] = number.replace(".", "").split(/e/iu);
  const significant = /[1-9](?:\d*[1-9])?/u.exec(mantissa)?.[0].length ?? 0;
  const size = Math.abs(Number(number));
  return significant > DOUBLE_DIGITS || (significant > 0 && (size === 0 || size === Infinity));
}

function shortened(number: string): string {
  return number.length > 40 ? `${number.slice(0, 40)}…` : number;
}
