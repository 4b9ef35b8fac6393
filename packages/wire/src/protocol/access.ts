/* Users, roles and permissions, with etcd's model (docs/guides/users.md). */
import { nameCharacters, passwordBytes } from "./limit-table.ts";
import type { KeyRange } from "./store.ts";

/** Capability of a node that supports store level 5: users, roles, and commands that name their user. */
export const ACCESS_CAPABILITY = "access";

/**
 * Roles that always exist and cannot be changed. `root` has every permission. `application` may send
 * commands to the custom state machine of embedded nodes.
 */
export const BUILT_IN_ROLES = [
  "root",
  "monitor",
  "backup",
  "operator",
  "faults",
  "application",
] as const;
export type BuiltInRole = (typeof BUILT_IN_ROLES)[number];

/** Whether `name` is valid for a user or a role: 1 to 64 of A-Z a-z 0-9 . _ - @, starting with a letter or digit. */
export function isAccessName(name: string): boolean {
  return name.length <= nameCharacters.value && /^[A-Za-z\d][\w.@-]*$/u.test(name);
}

/** Stands for the admin's certificate where a change names its user. No user can have this name. */
export const ADMIN_AUTHOR_NAME = "(admin)";

export type PermissionType = "read" | "write" | "readwrite";

/** A role's permission on a range of keys. `write` does not include `read`. */
export interface KeyPermission extends KeyRange {
  readonly type: PermissionType;
}

/** How a user was authenticated. It is validated again for every request, so that revoking it takes effect. */
export type Credential =
  /** Issued with the cluster key: valid only while its serial is recorded for the user. */
  | { readonly kind: "certificate"; readonly serial: string }
  /**
   * Issued by the operator's own CA, or between a backup and its restore: valid unless its serial was
   * revoked for the user.
   */
  | { readonly kind: "externalCertificate"; readonly serial: string }
  /** `version` is the access revision at which the password was set. */
  | { readonly kind: "password"; readonly version: number };

/** The authenticated sender of a request. */
export type Principal =
  | { readonly kind: "admin" }
  | { readonly kind: "user"; readonly name: string; readonly credential: Credential };

/**
 * The record of a certificate that was issued to a user. One with the serial `ffffffff` stands for all
 * that were issued between a backup and its restore, and has the issuer `restore:FROM_MS-UNTIL_MS`.
 */
export interface UserCertificate {
  readonly serial: string;
  /** In ms since 1970. */
  readonly expiresAtMs: number;
  /** The id of the CA in the cluster key that signed it. */
  readonly issuer: string;
}

/**
 * One change of users, roles or security settings. `Secret` is the password's text in a request, and
 * its hash in the log.
 */
export type AccessChange<Secret = string> =
  | { readonly kind: "addUser"; readonly user: string; readonly password: Secret | null }
  | { readonly kind: "deleteUser"; readonly user: string }
  | { readonly kind: "setPassword"; readonly user: string; readonly password: Secret | null }
  | { readonly kind: "grantRole" | "revokeRole"; readonly user: string; readonly role: string }
  | { readonly kind: "addRole" | "deleteRole"; readonly role: string }
  | { readonly kind: "grantPermission"; readonly role: string; readonly permission: KeyPermission }
  | { readonly kind: "revokePermission"; readonly role: string; readonly range: KeyRange }
  | {
      readonly kind: "addCertificate";
      readonly user: string;
      readonly certificate: UserCertificate;
    }
  | { readonly kind: "revokeCertificate"; readonly user: string; readonly serial: string }
  /** `requireTls` cannot be undone, and must precede `enableAuth`. */
  | { readonly kind: "requireTls" | "enableAuth" | "disableAuth" };

export interface UserInfo {
  readonly name: string;
  /** Sorted. */
  readonly roles: readonly string[];
  readonly hasPassword: boolean;
  readonly certificates: readonly UserCertificate[];
  /** Serials of revoked certificates from the operator's own CA. */
  readonly revokedSerials: readonly string[];
}

export interface RoleInfo {
  readonly name: string;
  /** Sorted by key. */
  readonly permissions: readonly KeyPermission[];
}

/** The security settings, and the users and roles that the caller may see. It holds no secrets. */
export interface AccessInfo {
  /** Counts changes of users, roles and settings, separately from the store's revision. */
  readonly accessRevision: number;
  readonly isTlsRequired: boolean;
  readonly isAuthEnabled: boolean;
  /** Sorted by name. */
  readonly users: readonly UserInfo[];
  /** Sorted by name, without the built-in roles. */
  readonly roles: readonly RoleInfo[];
}

/** The longest password, in bytes of UTF-8. */
// Released with a literal type.
export const PASSWORD_MAX_BYTES = passwordBytes.value as 1024;

/**
 * A backup has no record of the certificates that were issued after it. So a restore gives each user
 * a record with this serial, which stands for all of that period. Revoking it refuses them all.
 */
export const UNRECORDED_SERIAL = "ffffffff";

/** In ms since 1970. It includes its start, but not its end. */
export interface IssuePeriod {
  readonly fromMs: number;
  readonly untilMs: number;
}

export function recordOfPeriod({ fromMs, untilMs }: IssuePeriod): UserCertificate {
  const issuer = `restore:${fromMs}-${untilMs}`;
  return { serial: UNRECORDED_SERIAL, expiresAtMs: Number.MAX_SAFE_INTEGER, issuer };
}

/** Null for the record of a single certificate. */
export function periodOfRecord({ serial, issuer }: UserCertificate): IssuePeriod | null {
  const match = serial === UNRECORDED_SERIAL ? /^restore:(\d+)-(\d+)$/u.exec(issuer) : null;
  return match === null ? null : { fromMs: Number(match[1]), untilMs: Number(match[2]) };
}
