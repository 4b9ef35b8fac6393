import { crc32 } from "node:zlib";

/** CRC-32 of a small row: the JSON array of its columns, in table order. */
export function rowChecksum(...columns: readonly (string | number | null)[]): number {
  return crc32(JSON.stringify(columns));
}
