/* Formats the text of audit events. It never includes a password, a hash, or a key from the store. */
import type { AccessChange, ChangeMembersRequest, KeyRange, Principal } from "@quorate/wire";
import { visibleText } from "@quorate/wire/text";
import { checkChanges } from "../../kv/access/change-check.ts";
import { quotedKey } from "../../kv/state/authorize.ts";
import { endOf, isOneKey } from "../../kv/mvcc/key-range.ts";

const LISTED_CHANGES_MAX = 4;

export function principalText(principal: Principal | null): string {
  if (principal === null) return "an anonymous client";
  return principal.kind === "admin" ? "the admin" : `user ${visibleText(principal.name)}`;
}

/** `change` must be valid. */
export function accessChangeText(change: AccessChange): string {
  switch (change.kind) {
    case "addUser":
      return `add user ${change.user}${change.password === null ? "" : " with a password"}`;
    case "deleteUser":
      return `delete user ${change.user}`;
    case "setPassword":
      return `${change.password === null ? "remove" : "set"} the password of user ${change.user}`;
    case "grantRole":
      return `grant role ${change.role} to user ${change.user}`;
    case "revokeRole":
      return `revoke role ${change.role} from user ${change.user}`;
    case "addRole":
      return `add role ${change.role}`;
    case "deleteRole":
      return `delete role ${change.role}`;
    case "grantPermission":
      return `grant ${change.permission.type} on ${rangeText(change.permission)} to role ${change.role}`;
    case "revokePermission":
      return `revoke the permission on ${rangeText(change.range)} from role ${change.role}`;
    case "addCertificate":
      return `add certificate ${change.certificate.serial} to user ${change.user}`;
    case "revokeCertificate":
      return `revoke certificate ${change.serial} of user ${change.user}`;
    case "requireTls":
      return "require TLS";
    case "enableAuth":
      return "enable authentication";
    case "disableAuth":
      return "disable authentication";
  }
}

export function membersChangeText({ change, dryRun, force }: ChangeMembersRequest): string {
  const withId = "withId" in change ? ` with ${change.withId}` : "";
  const address = "address" in change ? ` at ${visibleText(change.address)}` : "";
  const flags = `${force ? ", forced" : ""}${dryRun ? ", dry run" : ""}`;
  return `${change.kind} ${change.id}${withId}${address}${flags}`;
}

export function accessChangeListText(changes: readonly AccessChange[]): string {
  // Do not print invalid changes: an invalid name may be a password that was typed in the wrong
  // place.
  if (checkChanges(changes) !== null) return "invalid";
  const listed = changes.slice(0, LISTED_CHANGES_MAX).map(accessChangeText).join(", ");
  return changes.length > LISTED_CHANGES_MAX
    ? `${listed} and ${changes.length - LISTED_CHANGES_MAX} more`
    : listed;
}

function rangeText(range: KeyRange): string {
  if (isOneKey(range)) return quotedKey(range.key);
  const end = endOf(range);
  return `keys from ${quotedKey(range.key)}${end === null ? "" : ` up to ${quotedKey(end)}`}`;
}
