import type { VersionTable } from "./version-table.ts";

/** Sessions and leases have other numbers. */
const RECORD_MEMBER = 0;

/** What the hash of the state has of the newest version of a key: one array serves for all of them. */
export class VersionMember {
  readonly #withLease = new Float64Array(9);
  readonly #withoutLease: Float64Array = this.#withLease.subarray(0, 7);

  /** It holds until the next is asked for. */
  of(versions: VersionTable, version: number, keyBytes: number): Float64Array {
    const member = this.#withLease;
    versions.describe(version, member);
    member[0] = RECORD_MEMBER;
    member[2] = keyBytes;
    // The first release has no leases, and the same hash as long as there are none.
    return member[7] === 0 && member[8] === 0 ? this.#withoutLease : member;
  }
}
