import type {
  BuiltInRole,
  KeyPermission,
  KeyRange,
  PermissionType,
  IssuePeriod,
  UserCertificate,
  UserInfo,
} from "@quorate/wire";
import { periodOfRecord, UNRECORDED_SERIAL } from "@quorate/wire";

import { describeKey } from "../keys/key-argument.ts";
import { jsonBytes, type JsonValue } from "../output/json.ts";

export const BUILT_IN_ROLE_TEXTS: Readonly<Record<BuiltInRole, string>> = {
  root: "everything, including users and roles",
  monitor: "read the nodes' status and events",
  backup: "save backups, read every key, and the nodes' status",
  operator: "monitor, change members, move the leader and compact",
  faults: "monitor, and inject faults",
  application: "send commands and queries to an application",
};

const PERMISSION_VERBS: Readonly<Record<PermissionType, string>> = {
  read: "read",
  write: "write",
  readwrite: "read and write",
};

/** Describes a permission, for example `read and write keys that begin with "shop/"`. */
export function permissionText(permission: KeyPermission): string {
  return `${PERMISSION_VERBS[permission.type]} ${rangeText(permission)}`;
}

function rangeText({ key, rangeEnd }: KeyRange): string {
  if (rangeEnd.length === 0) return `the key ${describeKey(key)}`;
  if (isSingleZeroByte(rangeEnd)) {
    return isSingleZeroByte(key) ? "every key" : `keys from ${describeKey(key)} on`;
  }
  const prefixEnd = Uint8Array.from(key, (byte, at) => (at === key.length - 1 ? byte + 1 : byte));
  if (Buffer.compare(prefixEnd, rangeEnd) === 0) return `keys that begin with ${describeKey(key)}`;
  return `keys from ${describeKey(key)} up to ${describeKey(rangeEnd)}`;
}

function isSingleZeroByte(bytes: Uint8Array): boolean {
  return bytes.length === 1 && bytes[0] === 0;
}

/** Formats the date in UTC, for example `2031-12-27`. */
export function dayText(timeMs: number): string {
  return isoTime(timeMs).slice(0, 10);
}

/**
 * Formats a time as ISO 8601. It is clamped, because a certificate record may hold a time beyond
 * the range of a Date.
 */
export function isoTime(timeMs: number): string {
  return new Date(Math.min(timeMs, Date.UTC(9999, 11, 31))).toISOString();
}

export function permissionJson({ type, key, rangeEnd }: KeyPermission): JsonValue {
  return { type, key: jsonBytes(key), rangeEnd: jsonBytes(rangeEnd) };
}

export function userJson(user: UserInfo): Record<string, JsonValue> {
  const { name, roles, hasPassword, revokedSerials } = user;
  const unrecorded = unrecordedPeriods(user).map(({ fromMs, untilMs }) => ({
    issuedFrom: isoTime(fromMs),
    issuedUntil: isoTime(untilMs),
  }));
  const certificates = recordedCertificates(user).map(({ serial, issuer, expiresAtMs }) => ({
    serial,
    issuer,
    expiresAt: isoTime(expiresAtMs),
  }));
  return {
    name,
    roles,
    hasPassword,
    certificates,
    revokedSerials,
    ...(unrecorded.length === 0 ? {} : { unrecorded }),
  };
}

/**
 * The records of the user's individual certificates. Leaves out the placeholders that a restore
 * adds, each of which stands for all certificates issued in some period (see `unrecordedPeriods`).
 */
export function recordedCertificates({ certificates }: UserInfo): UserCertificate[] {
  return certificates.filter((record) => periodOfRecord(record) === null);
}

/**
 * The periods for which the user's certificate records were lost. A restore loses the records of
 * all certificates issued since the backup was taken. The cluster still accepts a certificate
 * issued in such a period.
 */
export function unrecordedPeriods({ certificates }: UserInfo): IssuePeriod[] {
  return certificates.flatMap((record) => periodOfRecord(record) ?? []);
}

export function unrecordedPeriodText({ name }: UserInfo, { fromMs, untilMs }: IssuePeriod): string {
  const revoke = `quorate user revoke-certificate ${name} ${UNRECORDED_SERIAL}`;
  return `Since a restore, also valid: certificates issued from ${isoTime(fromMs)} to ${isoTime(untilMs)}. To refuse them: ${revoke}`;
}
