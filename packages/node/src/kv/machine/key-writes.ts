import { EXPIRY_MAX_MS, type KeyTotals, LIMITS, TTL_MAX_MS } from "@quorate/wire";
import { byteStringOf, checkKey, quoteKey } from "./byte-strings.ts";
import { endOfRecord, RECORD_HEADER_BYTES } from "../encoding/records.ts";

/**
 * When a key that a command puts will end. `keep` leaves it its expiry time or lease. Only data
 * format 15 has a TTL here.
 */
export type Lifetime = { readonly expiresAtMs: number } | "keep" | { readonly ttlMs: number };

/** What a handler has asked for: a TTL in ms, or to keep the key's. */
export type TtlOption = number | "keep";

/** A null value deletes the key. */
export type KeyWrite = readonly [key: Uint8Array, value: Uint8Array | null, Lifetime | null];

/** The kinds of an encoded write. */
const DELETE = 0;
const PUT = 1;
const PUT_WITH_TTL = 2;
const PUT_WITH_EXPIRY = 3;
const PUT_KEEPING_TTL = 4;
const TIME_BYTES = 6;

/**
 * The keys that one command writes. Every limit is checked here, because applying them must not
 * fail. A revision changes a key only once, so its last write counts.
 */
export class KeyWrites {
  /** Byte strings. Null deletes the key. */
  readonly values: Map<string, string | null> = new Map();
  readonly #prefixes: readonly string[];
  #lifetimes: Map<string, Lifetime> | undefined;
  #sizeBytes = 0;

  constructor(prefixes: readonly string[]) {
    this.#prefixes = prefixes;
  }

  put(key: unknown, value: unknown, lifetime: Lifetime | null): void {
    const own = lifetime === "keep" ? this.lifetimeOf(byteStringOf(key)) : undefined;
    const added = this.#add(key, byteStringOf(value, "value"));
    const kept = own === undefined ? lifetime : own;
    if (kept === null) return;
    this.#lifetimes ??= new Map();
    this.#lifetimes.set(added, kept);
  }

  /** Null for a permanent or deleted key, and undefined for one that the command has not written. */
  lifetimeOf(key: string): Lifetime | null | undefined {
    return this.values.has(key) ? (this.#lifetimes?.get(key) ?? null) : undefined;
  }

  delete(key: unknown): void {
    this.#add(key, null);
  }

  /** What the writes add to the store. Either total may be negative. */
  changeOfTotals(valueBefore: (key: string) => string | null): KeyTotals {
    const change = { payloadBytes: 0, keyCount: 0 };
    const count = (sign: number, key: string, value: string | null): void => {
      if (value === null) return;
      change.payloadBytes += sign * sizeOf(key, value);
      change.keyCount += sign;
    };
    for (const [key, value] of this.values) {
      count(1, key, value);
      count(-1, key, valueBefore(key));
    }
    return change;
  }

  /** Two records for each write: `u8 kind | u48 time, if the kind has one | key`, and the value. Logs contain them. */
  encode(): Uint8Array | null {
    const { size } = this.values;
    if (size === 0) return null;
    const overheadBytes =
      size * (2 * RECORD_HEADER_BYTES + 1) + TIME_BYTES * (this.#lifetimes?.size ?? 0);
    const bytes = Buffer.allocUnsafe(overheadBytes + this.#sizeBytes);
    let at = 0;
    this.values.forEach((value, key) => {
      const lifetime = this.#lifetimes?.get(key);
      if (typeof lifetime === "object") {
        const isTtl = "ttlMs" in lifetime;
        at = bytes.writeUInt32BE(1 + TIME_BYTES + key.length, at);
        at = bytes.writeUInt8(isTtl ? PUT_WITH_TTL : PUT_WITH_EXPIRY, at);
        at = bytes.writeUIntBE(isTtl ? lifetime.ttlMs : lifetime.expiresAtMs, at, TIME_BYTES);
      } else {
        const putKind = lifetime === "keep" ? PUT_KEEPING_TTL : PUT;
        at = bytes.writeUInt32BE(1 + key.length, at);
        at = bytes.writeUInt8(value === null ? DELETE : putKind, at);
      }
      at += bytes.write(key, at, "latin1");
      at = bytes.writeUInt32BE(value?.length ?? 0, at);
      at += bytes.write(value ?? "", at, "latin1");
    });
    // A kept TTL has no time.
    return at < bytes.length ? bytes.subarray(0, at) : bytes;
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
    this.#lifetimes?.delete(key);
    this.#sizeBytes = sizeBytes;
    return key;
  }
}

/** What the options of a put ask for, or null. */
export function checkTtl(options: unknown): TtlOption | null {
  if (options === undefined) return null;
  const { ttlMs = null, keepTtl = false, ...others } = Object(options) as Record<string, unknown>;
  if (typeof options !== "object" || Object.keys(others).length > 0) {
    throw new TypeError("the only options of put are { ttlMs } and { keepTtl }");
  }
  if (typeof keepTtl !== "boolean") throw new TypeError("keepTtl must be true or false");
  if (keepTtl && ttlMs !== null) throw new TypeError("pass either ttlMs or keepTtl");
  if (ttlMs === null) return keepTtl ? "keep" : null;
  const minMs = LIMITS.leaseTtlMinMs.value;
  if (typeof ttlMs === "number" && ttlMs >= minMs && ttlMs <= TTL_MAX_MS) return Math.ceil(ttlMs);
  throw new RangeError(`ttlMs must be a number of milliseconds from ${minMs} to 8e12`);
}

/** @param startMs The time from which a TTL counts. */
export function lifetimeFrom(startMs: number, option: TtlOption): Lifetime {
  if (option === "keep") return option;
  return { expiresAtMs: Math.min(Math.ceil(startMs) + option, EXPIRY_MAX_MS) };
}

/** Keeping the TTL of a key that has just expired would make it permanent. */
export function nothingToKeepError(key: unknown): RangeError {
  const shownKey = quoteKey(byteStringOf(key));
  return new RangeError(`keepTtl needs a key that exists, and ${shownKey} does not: pass ttlMs`);
}

function sizeOf(key: string, value: string | null): number {
  return key.length + (value?.length ?? 0);
}

/** Adds `delayMs` to the expiry times of encoded writes, in place. */
export function shiftExpiryTimes(encoded: Uint8Array, delayMs: number): void {
  const bytes = Buffer.from(encoded.buffer, encoded.byteOffset, encoded.length);
  for (let at = 0; at < bytes.length; at = endOfRecord(bytes, endOfRecord(bytes, at))) {
    const kindAt = at + RECORD_HEADER_BYTES;
    if (bytes[kindAt] !== PUT_WITH_EXPIRY) continue;
    const timeMs = bytes.readUIntBE(kindAt + 1, TIME_BYTES) + delayMs;
    bytes.writeUIntBE(Math.min(timeMs, EXPIRY_MAX_MS), kindAt + 1, TIME_BYTES);
  }
}

export function decodeKeyWrites(encoded: Uint8Array): KeyWrite[] {
  const writes: KeyWrite[] = [];
  for (let at = 0; at < encoded.length;) {
    const kindAt = at + RECORD_HEADER_BYTES;
    const keyEnd = endOfRecord(encoded, at);
    const kind = encoded[kindAt];
    const hasTime = kind === PUT_WITH_TTL || kind === PUT_WITH_EXPIRY;
    const keyAt = kindAt + 1 + (hasTime ? TIME_BYTES : 0);
    at = endOfRecord(encoded, keyEnd);
    writes.push([
      encoded.subarray(keyAt, keyEnd),
      kind === DELETE ? null : encoded.subarray(keyEnd + RECORD_HEADER_BYTES, at),
      decodeLifetime(encoded, kindAt),
    ]);
  }
  return writes;
}

function decodeLifetime(encoded: Uint8Array, kindAt: number): Lifetime | null {
  const kind = encoded[kindAt];
  if (kind === PUT_KEEPING_TTL) return "keep";
  if (kind !== PUT_WITH_TTL && kind !== PUT_WITH_EXPIRY) return null;
  const timeBytes = encoded.subarray(kindAt + 1, kindAt + 1 + TIME_BYTES);
  const timeMs = timeBytes.reduce((sum, byte) => sum * 256 + byte, 0);
  return kind === PUT_WITH_TTL ? { ttlMs: timeMs } : { expiresAtMs: timeMs };
}
