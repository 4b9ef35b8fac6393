import type { VersionTable } from "./version-table.ts";

/** Type tag in the state hash. Sessions and leases have other tags. */
const RECORD_MEMBER = 0;

/** Builds the state hash member for a key's newest version, reusing one array for all keys. */
export class VersionMember {
  readonly #withLease = new Float64Array(9);
  readonly #withoutLease: Float64Array = this.#withLease.subarray(0, 7);

  /** The result is valid until the next call. */
  of(versions: VersionTable, version: number, keyBytes: number): Float64Array {
    const member = this.#withLease;
    versions.describe(version, member);
    member[0] = RECORD_MEMBER;
    member[2] = keyBytes;
    // Without a lease, the hash must equal that of 0.1, which has no leases.
    return member[7] === 0 && member[8] === 0 ? this.#withoutLease : member;
  }
}
