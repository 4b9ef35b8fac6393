/* Users, roles and permissions, with etcd's model (docs/guides/users.md). */
import { unpackFields } from "./codec/body-reader.ts";
import { packValue } from "./codec/body-writer.ts";
import { asArray, asUncheckedArray, asInteger, asEnum } from "./codec/checks.ts";
import { KEY_RANGE_FIELDS, KEY_RANGE } from "./codec/records.ts";
import * as t from "./codec/schema.ts";
import { nameCharacters, passwordBytes } from "./limit-table.ts";
import type { KeyRange } from "./store.ts";

/**
 * Roles that always exist and cannot be changed. `root` has every permission. `faults` may monitor
 * the cluster, and inject faults into nodes that run with `--allow-faults`. `application` may send
 * commands to the custom state machine of nodes that are embedded in a user's program.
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

/**
 * Whether `name` is valid for a user or a role: 1 to 64 of A-Z a-z 0-9 . _ - @, starting with a
 * letter or digit.
 */
export function isAccessName(name: string): boolean {
  return name.length <= nameCharacters.value && /^[A-Za-z\d][\w.@-]*$/u.test(name);
}

/**
 * The author name recorded for changes made with the admin's certificate. No user can have this
 * name.
 */
export const ADMIN_AUTHOR_NAME = "(admin)";
/** Likewise for the commands of a state machine's timers. It is numbered like a user's name. */
export const TIMER_AUTHOR_NAME = "(timer)";

export type PermissionType = "read" | "write" | "readwrite";

/** A role's permission on a range of keys. `write` does not include `read`. */
export interface KeyPermission extends t.Of<typeof PERMISSION> {}
const PERMISSION = t.tuple("permission", {
  type: t.stringEnum<PermissionType>(["read", "write", "readwrite"]),
  ...KEY_RANGE_FIELDS,
});

/**
 * How a user was authenticated. The credential is validated again for every request, so that a
 * revocation also affects open connections.
 */
export type Credential =
  /**
   * A certificate signed by the cluster's built-in CA. The certificate is valid only while its
   * serial number is listed in the user's record.
   */
  | { readonly kind: "certificate"; readonly serial: string }
  /**
   * A certificate of which the store has no record. Either an external CA issued it, or it was
   * issued after the backup from which the cluster was restored. The certificate is valid unless
   * its serial number was revoked for the user.
   */
  | { readonly kind: "externalCertificate"; readonly serial: string }
  /**
   * `version` identifies which password the user logged in with. It is the value of
   * `accessRevision` (see {@link AccessInfo}) at the time when that password was set.
   */
  | { readonly kind: "password"; readonly version: number };

/** The authenticated sender of a request. */
export type Principal =
  | { readonly kind: "admin" }
  | { readonly kind: "user"; readonly name: string; readonly credential: Credential };

const PRINCIPAL_KINDS = ["admin", "certificate", "externalCertificate", "password"] as const;

export const PRINCIPAL = t.custom("principal", asPrincipal, principalFields);

/**
 * Encodes a principal as an array: `["admin"]` for the admin, `[kind, name, serial]` for a user
 * with a certificate, or `["password", name, version]` for a user with a password.
 */
function principalFields(principal: Principal): unknown[] {
  if (principal.kind === "admin") return ["admin"];
  const { name, credential } = principal;
  const serialOrVersion = credential.kind === "password" ? credential.version : credential.serial;
  return [credential.kind, name, serialOrVersion];
}

function asPrincipal(value: unknown, field: string): Principal {
  const fields = asUncheckedArray(value, field);
  const kind = asEnum(fields[0], `${field}.kind`, PRINCIPAL_KINDS);
  if (kind === "admin") return { kind };
  const credential: Credential =
    kind === "password"
      ? { kind, version: asInteger(fields[2], `${field}.version`) }
      : { kind, serial: t.text.decode(fields[2], `${field}.serial`) };
  return { kind: "user", name: t.text.decode(fields[1], `${field}.name`), credential };
}

/**
 * The record of a certificate that was issued to a user. A backup lacks the certificates issued
 * after it was taken, so a restore adds one placeholder record for them all. The placeholder has
 * the serial `ffffffff`, and its `issuer` holds the period that it covers:
 * `restore:FROM_MS-UNTIL_MS`.
 */
export interface UserCertificate extends t.Of<typeof CERTIFICATE> {}
const CERTIFICATE = t.tuple("certificate", {
  serial: t.text,
  /** In ms since 1970. */
  expiresAtMs: t.integer,
  /** The id of the cluster's CA that signed this certificate. */
  issuer: t.text,
});

/**
 * One change of users, roles or security settings. `Secret` is the type of a password: plain text
 * in a request, and a hash in the log.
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

/**
 * Decoding is lenient, and the node validates names and passwords afterwards, so that a typo gets
 * an error reply instead of closing the connection.
 */
export const ACCESS_CHANGE: t.Field<AccessChange> = t.variants(
  "access change",
  "array",
  {
    addUser: { user: t.text, password: t.nullable(t.string) },
    deleteUser: { user: t.text },
    setPassword: { user: t.text, password: t.nullable(t.string) },
    grantRole: { user: t.text, role: t.text },
    revokeRole: { user: t.text, role: t.text },
    addRole: { role: t.text },
    deleteRole: { role: t.text },
    grantPermission: { role: t.text, permission: PERMISSION },
    revokePermission: { role: t.text, range: KEY_RANGE },
    addCertificate: { user: t.text, certificate: CERTIFICATE },
    revokeCertificate: { user: t.text, serial: t.text },
    requireTls: {},
    enableAuth: {},
    disableAuth: {},
  } satisfies Record<AccessChange["kind"], t.Schema>,
  (parentName, key, at) => `${parentName}.${at === 1 ? "name" : key}`,
);

export interface UserInfo extends t.Of<typeof USER> {}
const USER = t.tuple("user", {
  name: t.text,
  /** Sorted. */
  roles: t.list(t.text),
  hasPassword: t.boolean,
  certificates: t.list<UserCertificate>(CERTIFICATE),
  /** Serial numbers of revoked certificates from an external CA. */
  revokedSerials: t.list(t.text),
});

export interface RoleInfo extends t.Of<typeof ROLE> {}
const ROLE = t.tuple("role", {
  name: t.text,
  /** Sorted by key. */
  permissions: t.list<KeyPermission>(PERMISSION),
});

/** The security settings, and the users and roles that the caller may see. It holds no secrets. */
export interface AccessInfo extends t.ObjectOf<typeof ACCESS_INFO> {}
export const ACCESS_INFO = {
  /** Counts changes of users, roles and settings, separately from the store's revision. */
  accessRevision: t.integer,
  isTlsRequired: t.boolean,
  isAuthEnabled: t.boolean,
  /** Sorted by name. */
  users: t.list<UserInfo>(USER),
  /** Sorted by name, without the built-in roles. */
  roles: t.list<RoleInfo>(ROLE),
};

/** Encodes principals for a log entry, in the same layout as in requests. */
export function encodePrincipals(principals: readonly Principal[]): Uint8Array {
  return packValue(principals.map(principalFields));
}

/** @throws DecodeError if `data` is not an encoded list of principals. */
export function decodePrincipals(data: Uint8Array): Principal[] {
  return asArray(unpackFields(data), "principals", asPrincipal);
}

export function encodeAccessChanges(changes: readonly AccessChange[]): Uint8Array {
  return packValue([changes.map(ACCESS_CHANGE.encode)]);
}

/** @throws DecodeError if `data` is not an encoded list of changes. */
export function decodeAccessChanges(data: Uint8Array): AccessChange[] {
  return asArray(unpackFields(data)[0], "changes", ACCESS_CHANGE.decode);
}

/** The longest password, in bytes of UTF-8. */
// The cast keeps this constant's type in the public API as the literal `1024`, rather than
// `number`.
export const PASSWORD_MAX_BYTES = passwordBytes.value as 1024;

/**
 * A backup has no record of certificates issued after it was taken. So a restore gives each user a
 * placeholder record with this serial, which covers all certificates issued between the backup and
 * the restore. Revoking it rejects them all.
 */
export const UNRECORDED_SERIAL = "ffffffff";

/** A period in which certificates were issued: [`fromMs`, `untilMs`), in ms since 1970. */
export interface IssuePeriod {
  readonly fromMs: number;
  readonly untilMs: number;
}

/** Creates the placeholder record for all certificates issued in this period. */
export function recordOfPeriod({ fromMs, untilMs }: IssuePeriod): UserCertificate {
  const issuer = `restore:${fromMs}-${untilMs}`;
  return { serial: UNRECORDED_SERIAL, expiresAtMs: Number.MAX_SAFE_INTEGER, issuer };
}

/** The period that a placeholder record covers. Null for the record of a single certificate. */
export function periodOfRecord({ serial, issuer }: UserCertificate): IssuePeriod | null {
  const match = serial === UNRECORDED_SERIAL ? /^restore:(\d+)-(\d+)$/u.exec(issuer) : null;
  return match === null ? null : { fromMs: Number(match[1]), untilMs: Number(match[2]) };
}
