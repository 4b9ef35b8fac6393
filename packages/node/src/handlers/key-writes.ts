import { types } from "node:util";
import { KEY_MAX_BYTES, LIMITS } from "@quorate/wire";
import { joinRecords, splitRecords } from "./records.ts";

/** A null value deletes the key. */
export type KeyWrite = readonly [key: Uint8Array, value: Uint8Array | null];

const [DELETE, PUT] = [Uint8Array.of(0), Uint8Array.of(1)];
const NO_VALUE = new Uint8Array(0);
const SHOWN_KEY_MAX_BYTES = 100;

/**
 * The keys that one command writes. Every limit is checked here, because applying them must not
 * fail. A revision changes a key only once, so its last write counts.
 */
export class KeyWrites {
  readonly #prefixes: readonly string[];
  /** By the key's bytes, because different strings can have the same UTF-8. */
  readonly #writes = new Map<string, KeyWrite>();
  #sizeBytes = 0;

  constructor(prefixes: readonly string[]) {
    this.#prefixes = prefixes;
  }

  put(key: unknown, value: unknown): void {
    this.#add(toBytes("key", key), toBytes("value", value));
  }

  delete(key: unknown): void {
    this.#add(toBytes("key", key), null);
  }

  /** The writes are blind, so each put counts as a new key, and no delete as a removal. */
  addedBytes(keyMinBytes: number): number {
    let sizeBytes = 0;
    for (const [key, value] of this.#writes.values()) {
      if (value !== null) sizeBytes += Math.max(keyMinBytes, key.length + value.length);
    }
    return sizeBytes;
  }

  /** Two records for each write: `u8 isPut | key`, and the value. Logs contain them. */
  encode(): Uint8Array | null {
    if (this.#writes.size === 0) return null;
    return joinRecords(
      [...this.#writes.values()].flatMap(([key, value]) => [
        Buffer.concat([value === null ? DELETE : PUT, key]),
        value ?? NO_VALUE,
      ]),
    );
  }

  #add(key: Buffer, value: Uint8Array | null): void {
    if (!this.#prefixes.some((prefix) => key.lastIndexOf(prefix, 0) === 0)) {
      const shown = JSON.stringify(key.toString("utf8", 0, SHOWN_KEY_MAX_BYTES));
      throw new RangeError(
        `the key ${shown} begins with none of the keyPrefixes ${JSON.stringify(this.#prefixes)}, an option of defineStateMachine`,
      );
    }
    if (key.length > KEY_MAX_BYTES) {
      throw new RangeError(`a key has at most ${KEY_MAX_BYTES} bytes, not ${key.length}`);
    }
    const [id, write] = [key.toString("latin1"), [key, value] as const];
    const replaced = this.#writes.get(id);
    const count = this.#writes.size + (replaced === undefined ? 1 : 0);
    const sizeBytes =
      this.#sizeBytes + sizeOf(write) - (replaced === undefined ? 0 : sizeOf(replaced));
    const [maxCount, maxBytes] = [LIMITS.commandKeys.value, LIMITS.commandKeyBytes.value];
    if (count > maxCount || sizeBytes > maxBytes) {
      throw new RangeError(
        `it writes ${count} keys of ${sizeBytes} bytes, and the limits are ${maxCount} keys and ${maxBytes} bytes: split the work into several commands`,
      );
    }
    this.#writes.set(id, write);
    this.#sizeBytes = sizeBytes;
  }
}

function sizeOf([key, value]: KeyWrite): number {
  return key.length + (value?.length ?? 0);
}

export function* decodeKeyWrites(encoded: Uint8Array): Generator<KeyWrite, void> {
  const records = [...splitRecords(encoded)];
  for (let at = 0; at < records.length; at += 2) {
    const key = records[at] as Uint8Array;
    yield [key.subarray(1), key[0] === DELETE[0] ? null : (records[at + 1] as Uint8Array)];
  }
}

/** Returns a copy, because the handler may go on changing its bytes. */
function toBytes(what: string, value: unknown): Buffer {
  if (typeof value === "string") return Buffer.from(value);
  if (types.isUint8Array(value)) return Buffer.from(value);
  throw new TypeError(`a ${what} must be a string or bytes: use json() for anything else`);
}
