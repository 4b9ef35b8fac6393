import { getUint64 } from "../encoding/integers.ts";
import { STAMP_OFFSET, STAMPED_ROW_BYTES } from "../encoding/snapshot-format.ts";
import type { SnapshotRows, VersionFields, VersionTable } from "./version-table.ts";

/**
 * Packs two values into element 2 of the {@link VersionHashInput} array, as `stampLow *
 * STAMP_LOW_MULTIPLIER + keyLength`. It is greater than any key's length.
 */
const STAMP_LOW_MULTIPLIER = 2 ** 16;

/**
 * Builds the array of numbers that represents a key's newest version in the state hash. The array
 * is reused, so each result is valid only until the next call.
 * A version may have a stamp: its write time and author, packed into two 32-bit words. The elements
 * are:
 * - 0: the stamp's high word (when the state hash covers something other than a key, this position
 * holds a type tag)
 * - 1: the key's digest
 * - 2: the stamp's low word, packed with the key's length
 * - 3: the value's CRC
 * - 4 to 6: the create revision, mod revision and version
 * - 7 and 8: the lease id, if any
 * The array has the same length with or without a stamp, so stamps add no hashing cost to a put.
 * Without a stamp both words are 0, which gives the same hash as in earlier releases.
 */
export class VersionHashInput {
  readonly #inputWithLease = new Float64Array(9);
  readonly #inputWithoutLease: Float64Array = this.#inputWithLease.subarray(0, 7);

  fromTable(versions: VersionTable, versionId: number, keyLength: number): Float64Array {
    versions.writeHashInput(versionId, this.#inputWithLease);
    return this.#packKeyLengthAndTrim(keyLength);
  }

  /** Builds the array for a version that is stored in a snapshot, in the row at byte offset `at`. */
  fromSnapshotRow({ view, rowBytes }: SnapshotRows, at: number, keyLength: number): Float64Array {
    const input = this.#inputWithLease;
    const isStamped = rowBytes === STAMPED_ROW_BYTES;
    input[0] = isStamped ? view.getUint32(at + STAMP_OFFSET) : 0;
    input[2] = isStamped ? view.getUint32(at + STAMP_OFFSET + 4) : 0;
    input[1] = view.getUint32(at + 28);
    input[3] = view.getUint32(at + 24);
    input[4] = getUint64(view, at);
    input[5] = getUint64(view, at + 8);
    input[6] = getUint64(view, at + 16);
    input[7] = view.getUint32(at + 32);
    input[8] = view.getUint32(at + 36);
    return this.#packKeyLengthAndTrim(keyLength);
  }

  fromFields(fields: Omit<VersionFields, "keySlot">, keyLength: number): Float64Array {
    const input = this.#inputWithLease;
    input[0] = fields.stampHigh;
    input[2] = fields.stampLow;
    input[1] = fields.keyDigest;
    input[3] = fields.valueCrc;
    input[4] = fields.createRevision;
    input[5] = fields.modRevision;
    input[6] = fields.version;
    input[7] = fields.leaseHigh;
    input[8] = fields.leaseLow;
    return this.#packKeyLengthAndTrim(keyLength);
  }

  #packKeyLengthAndTrim(keyLength: number): Float64Array {
    const input = this.#inputWithLease;
    input[2] = (input[2] ?? 0) * STAMP_LOW_MULTIPLIER + keyLength;
    // Omit the lease elements if there is no lease, so that the hash equals that of release 0.1,
    // which had no leases.
    return input[7] === 0 && input[8] === 0 ? this.#inputWithoutLease : input;
  }
}
