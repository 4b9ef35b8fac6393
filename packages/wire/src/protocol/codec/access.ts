/* Principals, changes, users and roles are arrays (docs/reference/protocol.md, "Users and roles"). */
import type {
  AccessChange,
  Credential,
  KeyPermission,
  PermissionType,
  Principal,
  RoleInfo,
  UserCertificate,
  UserInfo,
} from "../access.ts";
import {
  asArray,
  asBoolean,
  asInteger,
  asText,
  asWord,
  badField,
  TEXT_MAX_UNITS,
} from "./checks.ts";
import { asFields, asKeyRange } from "./records.ts";

const PERMISSION_TYPES: readonly PermissionType[] = ["read", "write", "readwrite"];
const PRINCIPAL_KINDS = ["admin", "certificate", "externalCertificate", "password"] as const;
const CHANGE_KINDS: readonly AccessChange["kind"][] = [
  "addUser",
  "deleteUser",
  "setPassword",
  "grantRole",
  "revokeRole",
  "addRole",
  "deleteRole",
  "grantPermission",
  "revokePermission",
  "addCertificate",
  "revokeCertificate",
  "requireTls",
  "enableAuth",
  "disableAuth",
];

/** A name or a serial. The node checks the rest, so that a typing error does not close the connection. */
export function asShortText(value: unknown, field: string): string {
  return asText(value, field, TEXT_MAX_UNITS);
}

/** The node checks its length, for the same reason. */
export function asPassword(value: unknown, field: string): string {
  if (typeof value !== "string") throw badField(field, "text");
  return value;
}

/** `["admin"]`, or the kind of credential, the user's name, and the serial or the password's version. */
export function principalFields(principal: Principal): unknown[] {
  if (principal.kind === "admin") return ["admin"];
  const { name, credential } = principal;
  const proof = credential.kind === "password" ? credential.version : credential.serial;
  return [credential.kind, name, proof];
}

export function asPrincipal(value: unknown, field: string): Principal {
  const fields = asFields(value, field);
  const kind = asWord(fields[0], `${field}.kind`, PRINCIPAL_KINDS);
  if (kind === "admin") return { kind };
  const credential: Credential =
    kind === "password"
      ? { kind, version: asInteger(fields[2], `${field}.version`) }
      : { kind, serial: asShortText(fields[2], `${field}.serial`) };
  return { kind: "user", name: asShortText(fields[1], `${field}.name`), credential };
}

/** The kind, the user or role that it changes, and its argument. */
export function changeFields(change: AccessChange): unknown[] {
  const { kind } = change;
  switch (kind) {
    case "addUser":
    case "setPassword":
      return [kind, change.user, change.password];
    case "deleteUser":
      return [kind, change.user];
    case "grantRole":
    case "revokeRole":
      return [kind, change.user, change.role];
    case "addRole":
    case "deleteRole":
      return [kind, change.role];
    case "grantPermission":
      return [kind, change.role, permissionFields(change.permission)];
    case "revokePermission":
      return [kind, change.role, [change.range.key, change.range.rangeEnd]];
    case "addCertificate":
      return [kind, change.user, certificateFields(change.certificate)];
    case "revokeCertificate":
      return [kind, change.user, change.serial];
    case "requireTls":
    case "enableAuth":
    case "disableAuth":
      return [kind];
  }
}

export function asChange(value: unknown, field: string): AccessChange {
  const [word, subject, argument] = asFields(value, field);
  const kind = asWord(word, `${field}.kind`, CHANGE_KINDS);
  if (kind === "requireTls" || kind === "enableAuth" || kind === "disableAuth") return { kind };
  const name = asShortText(subject, `${field}.name`);
  switch (kind) {
    case "addUser":
    case "setPassword": {
      const password = argument === null ? null : asPassword(argument, `${field}.password`);
      return { kind, user: name, password };
    }
    case "deleteUser":
      return { kind, user: name };
    case "grantRole":
    case "revokeRole":
      return { kind, user: name, role: asShortText(argument, `${field}.role`) };
    case "addRole":
    case "deleteRole":
      return { kind, role: name };
    case "grantPermission":
      return { kind, role: name, permission: asPermission(argument, `${field}.permission`) };
    case "revokePermission": {
      const [key, rangeEnd] = asFields(argument, `${field}.range`);
      return { kind, role: name, range: asKeyRange(key, rangeEnd, `${field}.range`) };
    }
    case "addCertificate":
      return { kind, user: name, certificate: asCertificate(argument, `${field}.certificate`) };
    case "revokeCertificate":
      return { kind, user: name, serial: asShortText(argument, `${field}.serial`) };
  }
}

export function userFields(user: UserInfo): unknown[] {
  const { name, roles, hasPassword, certificates, revokedSerials } = user;
  return [name, roles, hasPassword, certificates.map(certificateFields), revokedSerials];
}

export function asUser(value: unknown, field: string): UserInfo {
  const fields = asFields(value, field);
  return {
    name: asShortText(fields[0], `${field}.name`),
    roles: asArray(fields[1], `${field}.roles`, asShortText),
    hasPassword: asBoolean(fields[2], `${field}.hasPassword`),
    certificates: asArray(fields[3], `${field}.certificates`, asCertificate),
    revokedSerials: asArray(fields[4], `${field}.revokedSerials`, asShortText),
  };
}

export function roleFields({ name, permissions }: RoleInfo): unknown[] {
  return [name, permissions.map(permissionFields)];
}

export function asRole(value: unknown, field: string): RoleInfo {
  const fields = asFields(value, field);
  return {
    name: asShortText(fields[0], `${field}.name`),
    permissions: asArray(fields[1], `${field}.permissions`, asPermission),
  };
}

function permissionFields({ type, key, rangeEnd }: KeyPermission): unknown[] {
  return [type, key, rangeEnd];
}

function asPermission(value: unknown, field: string): KeyPermission {
  const [type, key, rangeEnd] = asFields(value, field);
  return {
    type: asWord(type, `${field}.type`, PERMISSION_TYPES),
    ...asKeyRange(key, rangeEnd, field),
  };
}

function certificateFields({ serial, expiresAtMs, issuer }: UserCertificate): unknown[] {
  return [serial, expiresAtMs, issuer];
}

function asCertificate(value: unknown, field: string): UserCertificate {
  const fields = asFields(value, field);
  return {
    serial: asShortText(fields[0], `${field}.serial`),
    expiresAtMs: asInteger(fields[1], `${field}.expiresAtMs`),
    issuer: asShortText(fields[2], `${field}.issuer`),
  };
}
