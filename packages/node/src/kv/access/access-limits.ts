import { LIMITS } from "@quorate/wire";
import type { StoreRefusal } from "../commands/kv-result.ts";
import type { AccessRecords } from "./access-records.ts";

/** Maximum length of a password's hash. */
export const PASSWORD_HASH_MAX_BYTES = 256;

/**
 * The limits on users, roles and certificates. Even if every limit is reached, all these records
 * together fit into one reply, and into one snapshot record.
 */
export const ACCESS_LIMITS: Readonly<Record<Limit, number>> = {
  users: LIMITS.users.value,
  roles: LIMITS.roles.value,
  grants: LIMITS.grants.value,
  permissions: LIMITS.permissions.value,
  permissionBytes: LIMITS.permissionBytes.value,
  certificates: LIMITS.certificates.value,
  revoked: LIMITS.revokedCertificates.value,
};

type Limit =
  | "users"
  | "roles"
  | "grants"
  | "permissions"
  | "permissionBytes"
  | "certificates"
  | "revoked";

const LIMIT_MESSAGES: Readonly<Record<Limit, string>> = {
  users: "users: delete some",
  roles: "roles: delete some",
  grants: "grants of roles to users: revoke some",
  permissions: "permissions: grant prefixes instead of single keys",
  permissionBytes: "bytes of keys in permissions: grant shorter prefixes",
  certificates: "certificates: revoke those that are no longer used",
  revoked: "revoked certificates of your own CA: list further ones in the tls-crl file",
};

export function checkAccessLimits({
  users,
  roles,
  revokedSerialsByUser,
}: AccessRecords): StoreRefusal | null {
  const permissions = [...roles.values()].flat();
  const sizes: Record<Limit, number> = {
    users: users.size,
    roles: roles.size,
    grants: sum(users.values(), (user) => user.roles.length),
    permissions: permissions.length,
    permissionBytes: sum(permissions, ({ key, rangeEnd }) => key.length + rangeEnd.length),
    certificates: sum(users.values(), (user) => user.certificates.length),
    revoked: sum(revokedSerialsByUser.values(), (serials) => serials.length),
  };
  const limit = (Object.keys(sizes) as Limit[]).find((one) => sizes[one] > ACCESS_LIMITS[one]);
  if (limit === undefined) return null;
  const message = `a cluster can have at most ${ACCESS_LIMITS[limit]} ${LIMIT_MESSAGES[limit]}`;
  return { code: "tooLarge", message };
}

function sum<Item>(items: Iterable<Item>, sizeOf: (item: Item) => number): number {
  let total = 0;
  for (const item of items) total += sizeOf(item);
  return total;
}
