import { crc32 } from "node:zlib";

/** Converts bytes to text, and long ones to a checksum, so that a difference is readable. */
export function comparable(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (value instanceof Uint8Array) {
    if (value.length > 64) return `${value.length} bytes with checksum ${crc32(value)}`;
    return String.fromCodePoint(...value);
  }
  if (Array.isArray(value)) return value.map(comparable);
  if (value instanceof Map) return [...value].map(comparable);
  const fields: Record<string, unknown> = {};
  for (const [name, field] of Object.entries(value)) fields[name] = comparable(field);
  return fields;
}
