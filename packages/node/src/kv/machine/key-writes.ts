import { LIMITS, TTL_MAX_MS } from "@quorate/wire";
import { byteStringOf, checkKey } from "./byte-strings.ts";
import { endOfRecord, RECORD_HEADER_BYTES } from "../encoding/records.ts";

/** A null value deletes the key. */
export type KeyWrite = readonly [key: Uint8Array, value: Uint8Array | null, ttlMs: number | null];

/** The kinds of an encoded write. */
const DELETE = 0;
const PUT = 1;
const PUT_WITH_TTL = 2;
const TTL_BYTES = 6;

/**
 * The keys that one command writes. Every limit is checked here, because applying them must not
 * fail. A revision changes a key only once, so its last write counts.
 */
export class KeyWrites {
  /** Byte strings. Null deletes the key. */
  readonly values: Map<string, string | null> = new Map();
  readonly #prefixes: readonly string[];
  #ttls: Map<string, number> | undefined;
  #sizeBytes = 0;

  constructor(prefixes: readonly string[]) {
    this.#prefixes = prefixes;
  }

  put(key: unknown, value: unknown, ttlMs: number | null): void {
    const added = this.#add(key, byteStringOf(value, "value"));
    if (ttlMs === null) return;
    this.#ttls ??= new Map();
    this.#ttls.set(added, ttlMs);
  }

  delete(key: unknown): void {
    this.#add(key, null);
  }

  /** By how much the writes grow the store, where a key counts at least `keyMinBytes`. */
  addedBytes(keyMinBytes: number, valueBefore: (key: string) => string | null): number {
    const cost = (key: string, value: string | null): number =>
      value === null ? 0 : Math.max(keyMinBytes, sizeOf(key, value));
    let sizeBytes = 0;
    for (const [key, value] of this.values) {
      sizeBytes += cost(key, value) - cost(key, valueBefore(key));
    }
    return sizeBytes;
  }

  /** Two records for each write: `u8 kind | u48 TTL, if the kind has one | key`, and the value. Logs contain them. */
  encode(): Uint8Array | null {
    const { size } = this.values;
    if (size === 0) return null;
    const overheadBytes =
      size * (2 * RECORD_HEADER_BYTES + 1) + TTL_BYTES * (this.#ttls?.size ?? 0);
    const bytes = Buffer.allocUnsafe(overheadBytes + this.#sizeBytes);
    let at = 0;
    this.values.forEach((value, key) => {
      const ttlMs = this.#ttls?.get(key);
      at = bytes.writeUInt32BE(1 + (ttlMs === undefined ? 0 : TTL_BYTES) + key.length, at);
      if (ttlMs === undefined) {
        at = bytes.writeUInt8(value === null ? DELETE : PUT, at);
      } else {
        at = bytes.writeUInt8(PUT_WITH_TTL, at);
        at = bytes.writeUIntBE(ttlMs, at, TTL_BYTES);
      }
      at += bytes.write(key, at, "latin1");
      at = bytes.writeUInt32BE(value?.length ?? 0, at);
      at += bytes.write(value ?? "", at, "latin1");
    });
    return bytes;
  }

  #add(given: unknown, value: string | null): string {
    const key = checkKey(byteStringOf(given), this.#prefixes);
    const replaced = this.values.get(key);
    const count = this.values.size + (replaced === undefined ? 1 : 0);
    const sizeBytes =
      this.#sizeBytes + sizeOf(key, value) - (replaced === undefined ? 0 : sizeOf(key, replaced));
    const { commandKeys, commandKeyBytes } = LIMITS;
    if (count > commandKeys.value || sizeBytes > commandKeyBytes.value) {
      throw new RangeError(
        `it writes ${count} keys of ${sizeBytes} bytes, and the limits are ${commandKeys.value} keys and ${commandKeyBytes.value} bytes: split the work into several commands`,
      );
    }
    this.values.set(key, value);
    this.#ttls?.delete(key);
    this.#sizeBytes = sizeBytes;
    return key;
  }
}

/** The TTL in the options of a put, or null. */
export function checkTtl(options: unknown): number | null {
  if (options === undefined) return null;
  const { ttlMs = null, ...others } = Object(options) as { ttlMs?: unknown };
  if (typeof options !== "object" || Object.keys(others).length > 0) {
    throw new TypeError("the only option of put is { ttlMs }");
  }
  if (ttlMs === null) return null;
  const minMs = LIMITS.leaseTtlMinMs.value;
  if (typeof ttlMs === "number" && ttlMs >= minMs && ttlMs <= TTL_MAX_MS) return Math.ceil(ttlMs);
  throw new RangeError(
    `ttlMs must be a number of milliseconds from ${minMs}, the shortest lease, to 8e12`,
  );
}

function sizeOf(key: string, value: string | null): number {
  return key.length + (value?.length ?? 0);
}

export function decodeKeyWrites(encoded: Uint8Array): KeyWrite[] {
  const writes: KeyWrite[] = [];
  for (let at = 0; at < encoded.length;) {
    const kindAt = at + RECORD_HEADER_BYTES;
    const keyEnd = endOfRecord(encoded, at);
    const kind = encoded[kindAt];
    const keyAt = kindAt + 1 + (kind === PUT_WITH_TTL ? TTL_BYTES : 0);
    at = endOfRecord(encoded, keyEnd);
    writes.push([
      encoded.subarray(keyAt, keyEnd),
      kind === DELETE ? null : encoded.subarray(keyEnd + RECORD_HEADER_BYTES, at),
      kind === PUT_WITH_TTL
        ? Buffer.from(encoded.subarray(kindAt + 1, keyAt)).readUIntBE(0, TTL_BYTES)
        : null,
    ]);
  }
  return writes;
}
