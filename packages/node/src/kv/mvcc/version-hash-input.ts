import { getInteger } from "../encoding/integers.ts";
import { STAMP_AT, STAMPED_ROW_BYTES } from "../encoding/snapshot-format.ts";
import type { Rows, VersionFields, VersionTable } from "./version-table.ts";

/** Above the length of any key. */
const KEY_BYTES_SPAN = 2 ** 16;

/**
 * Builds the state hash member for a key's newest version, reusing one array for all keys. Each
 * result is valid until the next call.
 *
 * The stamp shares two numbers, with the type tag (0; sessions and leases have others) and the key's
 * length. So it costs a put nothing, and a version without one keeps the hash of earlier releases.
 */
export class VersionHashInput {
  readonly #withLease = new Float64Array(9);
  readonly #withoutLease: Float64Array = this.#withLease.subarray(0, 7);

  of(versions: VersionTable, version: number, keyBytes: number): Float64Array {
    versions.describe(version, this.#withLease);
    return this.#complete(keyBytes);
  }

  /** For a snapshot's row at offset `at`. */
  ofRow({ view, rowBytes }: Rows, at: number, keyBytes: number): Float64Array {
    const member = this.#withLease;
    const isStamped = rowBytes === STAMPED_ROW_BYTES;
    member[0] = isStamped ? view.getUint32(at + STAMP_AT) : 0;
    member[2] = isStamped ? view.getUint32(at + STAMP_AT + 4) : 0;
    member[1] = view.getUint32(at + 28);
    member[3] = view.getUint32(at + 24);
    member[4] = getInteger(view, at);
    member[5] = getInteger(view, at + 8);
    member[6] = getInteger(view, at + 16);
    member[7] = view.getUint32(at + 32);
    member[8] = view.getUint32(at + 36);
    return this.#complete(keyBytes);
  }

  ofFields(fields: Omit<VersionFields, "keySlot">, keyBytes: number): Float64Array {
    const member = this.#withLease;
    member[0] = fields.stampHigh;
    member[2] = fields.stampLow;
    member[1] = fields.keyDigest;
    member[3] = fields.valueCrc;
    member[4] = fields.createRevision;
    member[5] = fields.modRevision;
    member[6] = fields.version;
    member[7] = fields.leaseHigh;
    member[8] = fields.leaseLow;
    return this.#complete(keyBytes);
  }

  #complete(keyBytes: number): Float64Array {
    const member = this.#withLease;
    member[2] = (member[2] ?? 0) * KEY_BYTES_SPAN + keyBytes;
    // Without a lease, the hash must equal that of 0.1, which has no leases.
    return member[7] === 0 && member[8] === 0 ? this.#withoutLease : member;
  }
}
