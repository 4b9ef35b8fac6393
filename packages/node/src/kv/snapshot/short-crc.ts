import { crc32 } from "node:zlib";

/** From here on the call of zlib costs less than it saves. */
const SHORT_MAX_BYTES = 128;
/** Eight tables of 256 numbers: eight bytes are looked up at once. */
const TABLES: Int32Array = makeTables();

/** CRC-32 (IEEE 802.3, as zlib's) of the bytes from `start` to before `end`. */
export function crcOf(bytes: Uint8Array, start: number, end: number): number {
  if (end - start <= SHORT_MAX_BYTES) return shortCrcOf(bytes, start, end);
  return crc32(end - start === bytes.length ? bytes : bytes.subarray(start, end));
}

function shortCrcOf(bytes: Uint8Array, start: number, end: number): number {
  const tables = TABLES;
  let crc = -1;
  let at = start;
  for (; at + 8 <= end; at += 8) {
    // Each step waits for the one before: what does not need it is done beside that.
    const high = (byteAt(bytes, at + 2) << 16) | (byteAt(bytes, at + 3) << 24);
    crc ^= high | (byteAt(bytes, at + 1) << 8) | byteAt(bytes, at);
    crc =
      (tables[7 * 256 + (crc & 0xff)] ?? 0) ^
      (tables[6 * 256 + ((crc >>> 8) & 0xff)] ?? 0) ^
      (tables[5 * 256 + ((crc >>> 16) & 0xff)] ?? 0) ^
      (tables[4 * 256 + (crc >>> 24)] ?? 0) ^
      (tables[3 * 256 + byteAt(bytes, at + 4)] ?? 0) ^
      (tables[2 * 256 + byteAt(bytes, at + 5)] ?? 0) ^
      (tables[256 + byteAt(bytes, at + 6)] ?? 0) ^
      (tables[byteAt(bytes, at + 7)] ?? 0);
  }
  for (; at < end; at++) {
    crc = (tables[(crc ^ byteAt(bytes, at)) & 0xff] ?? 0) ^ (crc >>> 8);
  }
  return ~crc >>> 0;
}

function byteAt(bytes: Uint8Array, at: number): number {
  return bytes[at] ?? 0;
}

function makeTables(): Int32Array {
  const tables = new Int32Array(8 * 256);
  for (let byte = 0; byte < 256; byte++) {
    let crc = byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc & 1) === 0 ? crc >>> 1 : (crc >>> 1) ^ 0xedb88320;
    tables[byte] = crc;
  }
  for (let at = 256; at < tables.length; at++) {
    const before = tables[at - 256] ?? 0;
    tables[at] = (tables[before & 0xff] ?? 0) ^ (before >>> 8);
  }
  return tables;
}
