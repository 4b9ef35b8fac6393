import { gunzipSync, gzipSync } from "node:zlib";

const PREFIX = "gzip:";
const PLAIN_MAX_BYTES = 1024;

/** Hexadecimal. A large input is compressed, so that it fits on a command line. */
export function formatInput(input: Uint8Array): string {
  if (input.length <= PLAIN_MAX_BYTES) return Buffer.from(input).toString("hex");
  return PREFIX + gzipSync(input).toString("hex");
}

/** Null unless {@link formatInput} could have written `text`. */
export function parseInput(text: string): Uint8Array | null {
  const hex = text.startsWith(PREFIX) ? text.slice(PREFIX.length) : text;
  const bytes = Buffer.from(hex, "hex");
  if (2 * bytes.length !== hex.length) return null;
  try {
    return new Uint8Array(hex === text ? bytes : gunzipSync(bytes));
  } catch {
    return null;
  }
}
