import { KEY_MAX_BYTES, type KeyRange, type KeyRecord, withLegalBounds } from "@quorate/wire";
import { prefixArgument } from "../arguments/byte-argument.ts";
import { invalidArgument } from "../arguments/invalid-argument.ts";
import { RequestError } from "../runtime/request-error.ts";
import { isUnbounded, parseKeysArgument } from "../values/keys.ts";

/** As the end of a range, a single zero byte means "no upper bound". */
const UNBOUNDED: Uint8Array = new Uint8Array([0]);

/**
 * Adds a namespace's prefix to keys, and removes it. A stored key that equals the prefix is not
 * part of the namespace: without the prefix it would be empty, which no key may be.
 */
export class KeyPrefix {
  readonly bytes: Uint8Array;
  /** The end of the range of all keys with the prefix. Unbounded if the prefix is all 0xff. */
  readonly #end: Uint8Array;

  /** @throws RequestError `invalid` or `tooLarge`. */
  constructor(prefix: unknown) {
    this.bytes = prefixArgument("prefix", prefix);
    // An empty prefix is more likely an unset variable than a request for the whole store.
    if (this.bytes.byteLength === 0) throw invalidArgument("prefix", prefix, "at least one byte");
    this.#end = parseKeysArgument({ prefix: this.bytes }).rangeEnd;
  }

  /** @throws RequestError `tooLarge`. */
  add(key: Uint8Array): Uint8Array {
    const sizeBytes = this.bytes.byteLength + key.byteLength;
    if (sizeBytes <= KEY_MAX_BYTES) return Buffer.concat([this.bytes, key]);
    const message = `a key has at most ${KEY_MAX_BYTES} bytes, this one has ${sizeBytes} with the prefix of its namespace`;
    throw new RequestError("tooLarge", "notApplied", { message });
  }

  /** @throws RequestError `tooLarge`. */
  addToRange({ key, rangeEnd }: KeyRange): KeyRange {
    if (rangeEnd.byteLength === 0) return { key: this.add(key), rangeEnd };
    const end = isUnbounded(rangeEnd) ? this.#end : Buffer.concat([this.bytes, rangeEnd]);
    return withLegalBounds({ key: Buffer.concat([this.bytes, key]), rangeEnd: end });
  }

  has(key: Uint8Array): boolean {
    const { bytes } = this;
    return key.byteLength > bytes.byteLength && bytes.every((byte, at) => key[at] === byte);
  }

  remove(key: Uint8Array): Uint8Array {
    return key.subarray(this.bytes.byteLength);
  }

  /** Removes the prefix from a range, which must lie within one that {@link addToRange} returned. */
  removeFromRange({ key, rangeEnd }: KeyRange): KeyRange {
    return {
      key: this.remove(key),
      rangeEnd: this.has(rangeEnd) ? this.remove(rangeEnd) : UNBOUNDED,
    };
  }

  removeFromRecord(record: KeyRecord): KeyRecord {
    const { key, value, createRevision, modRevision, version, lease } = record;
    return { key: this.remove(key), value, createRevision, modRevision, version, lease };
  }
}
