import { getInteger } from "../commands/integers.ts";
import type { VersionFields, VersionTable } from "./version-table.ts";

/** Type tag in the state hash. Sessions and leases have other tags. */
const RECORD_MEMBER = 0;

/**
 * Builds the state hash member for a key's newest version, reusing one array for all keys. Each
 * result is valid until the next call.
 */
export class VersionMember {
  readonly #withLease = new Float64Array(9);
  readonly #withoutLease: Float64Array = this.#withLease.subarray(0, 7);

  of(versions: VersionTable, version: number, keyBytes: number): Float64Array {
    versions.describe(version, this.#withLease);
    return this.#complete(keyBytes);
  }

  /** For a snapshot's row at offset `at`. */
  ofRow(view: DataView, at: number, keyBytes: number): Float64Array {
    const member = this.#withLease;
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
    member[0] = RECORD_MEMBER;
    member[2] = keyBytes;
    // Without a lease, the hash must equal that of 0.1, which has no leases.
    return member[7] === 0 && member[8] === 0 ? this.#withoutLease : member;
  }
}
