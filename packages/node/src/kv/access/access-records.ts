import type { KeyPermission, UserCertificate } from "@quorate/wire";
import type { OwnerId } from "./rights.ts";

export interface StoredPassword {
  /** Opaque to the store. */
  readonly hash: string;
  /** The value of `AccessRecords.revision` when the password was set. */
  readonly version: number;
}

export interface UserRecord {
  readonly id: OwnerId;
  /** Sorted. */
  readonly roles: readonly string[];
  readonly password: StoredPassword | null;
  readonly certificates: readonly UserCertificate[];
}

/** The replicated users, roles and settings. It holds password hashes, so it stays inside the store. */
export interface AccessRecords {
  readonly revision: number;
  readonly isTlsRequired: boolean;
  readonly isAuthEnabled: boolean;
  readonly users: ReadonlyMap<string, UserRecord>;
  /** Each role's permissions, sorted by range. The built-in roles are not listed. */
  readonly roles: ReadonlyMap<string, readonly KeyPermission[]>;
  /**
   * The serials of revoked certificates from the operator's own CA, by user name. They are kept
   * after the user is deleted, because adding that name again would otherwise make those
   * certificates valid.
   */
  readonly revokedSerialsByUser: ReadonlyMap<string, readonly string[]>;
}

export const NO_RECORDS: AccessRecords = {
  revision: 0,
  isTlsRequired: false,
  isAuthEnabled: false,
  users: new Map(),
  roles: new Map(),
  revokedSerialsByUser: new Map(),
};
