import {
  type AccessChange,
  isAccessName,
  type KeyPermission,
  type KeyRange,
  plainSerial,
  type UserCertificate,
} from "@quorate/wire";
import { invalidArgument } from "../arguments/invalid-argument.ts";
import type { Fields } from "../arguments/misreadings.ts";
import { wholeNumber } from "../arguments/options-argument.ts";
import { RequestError } from "../runtime/request-error.ts";
import { isUnbounded, keysArgument } from "../values/keys.ts";

/** Validates a list of `AuthChange`s, and converts it for the protocol. @throws RequestError `invalid`. */
export function accessChangesArgument(changes: unknown): AccessChange[] {
  if (!Array.isArray(changes) || changes.length === 0) {
    throw invalidArgument("changes", changes, "an array of at least one change");
  }
  return changes.map((change: unknown) => changeOf(fieldsOf("change", change)));
}

function changeOf(fields: Fields): AccessChange {
  const { kind } = fields;
  const user = (): string => nameOf("user", fields["user"]);
  const role = (): string => nameOf("role", fields["role"]);
  switch (kind) {
    case "addUser":
      return { kind, user: user(), password: passwordOf(fields["password"] ?? null) };
    case "setPassword":
      return { kind, user: user(), password: passwordOf(fields["password"]) };
    case "deleteUser":
      return { kind, user: user() };
    case "grantRole":
    case "revokeRole":
      return { kind, user: user(), role: role() };
    case "addRole":
    case "deleteRole":
      return { kind, role: role() };
    case "grantPermission":
      return { kind, role: role(), permission: permissionOf(fields) };
    case "revokePermission":
      return { kind, role: role(), range: rangeOf(fields["keys"]) };
    case "addCertificate":
      return { kind, user: user(), certificate: certificateOf(fields["certificate"]) };
    case "revokeCertificate":
      return { kind, user: user(), serial: serialOf(fields["serial"]) };
    case "requireTls":
    case "enableAuth":
    case "disableAuth":
      return { kind };
    default:
      throw invalidArgument("change.kind", kind, 'a kind of AuthChange, such as "addUser"');
  }
}

function nameOf(field: string, name: unknown): string {
  if (typeof name === "string" && isAccessName(name)) return name;
  const expected = "1 to 64 characters (A-Z a-z 0-9 . _ - @), starting with a letter or digit";
  // As in etcdctl, a password may follow a colon.
  throw invalidArgument(
    field,
    typeof name === "string" ? name.replace(/:.*/su, ":…") : name,
    expected,
  );
}

function passwordOf(password: unknown): string | null {
  if (password === null) return null;
  if (typeof password === "string" && password !== "" && password.isWellFormed()) return password;
  // Unlike other arguments, the value must not appear in the message.
  const message = "password: expected text that is not empty, or null for no password";
  throw new RequestError("invalid", "notApplied", { message });
}

function permissionOf({ type, keys }: Fields): KeyPermission {
  if (type === "read" || type === "write" || type === "readwrite") {
    return { type, ...rangeOf(keys) };
  }
  throw invalidArgument("type", type, '"read", "write" or "readwrite"');
}

function rangeOf(keys: unknown): KeyRange {
  const range = keysArgument(keys);
  const { key, rangeEnd } = range;
  if (rangeEnd.length === 0 || isUnbounded(rangeEnd) || Buffer.compare(key, rangeEnd) < 0) {
    return range;
  }
  throw invalidArgument("keys", keys, "a range whose end comes after its start");
}

function certificateOf(certificate: unknown): UserCertificate {
  const { serial, expiresAtMs, issuer } = fieldsOf("certificate", certificate);
  if (typeof issuer !== "string") throw invalidArgument("certificate.issuer", issuer, "a CA's id");
  return {
    serial: serialOf(serial),
    expiresAtMs: wholeNumber("certificate.expiresAtMs", expiresAtMs, 0, Number.MAX_SAFE_INTEGER),
    issuer,
  };
}

/** Also accepts the forms that OpenSSL prints. Another spelling must not leave a certificate valid. */
function serialOf(serial: unknown): string {
  const plain = typeof serial === "string" ? plainSerial(serial) : null;
  if (plain !== null && plain.length <= 64) return plain;
  throw invalidArgument("serial", serial, "a certificate's serial number in hexadecimal");
}

function fieldsOf(name: string, value: unknown): Fields {
  if (typeof value === "object" && value !== null && !Array.isArray(value)) return value as Fields;
  throw invalidArgument(name, typeof value === "string" ? "…" : value, "an object");
}
