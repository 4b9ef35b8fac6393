/* User management rules shared by the CLI, the client library and the etcd API. */
import { type AccessInfo, periodOfRecord, type UserInfo } from "./access.ts";
import { plainSerial } from "./identity.ts";

/** The number of digits in the serial number of a certificate issued by the cluster's built-in CA. */
const BUILT_IN_CA_SERIAL_DIGITS = 32;

/** The name of a user's personal role, which holds the permissions passed to `quorate user add`. */
export function ownRoleOf(user: string): string {
  return `user@${user}`;
}

/**
 * The changes that delete a user. They also delete its personal role, which would otherwise prevent
 * adding a user of that name again.
 */
export function userDeletion(
  { users }: Pick<AccessInfo, "users">,
  user: string,
): [{ kind: "deleteUser"; user: string }, ...{ kind: "deleteRole"; role: string }[]] {
  const role = ownRoleOf(user);
  const holders = users.filter(({ roles }) => roles.includes(role));
  const isOnlyHolder = holders.length === 1 && holders[0]?.name === user;
  const deletion = { kind: "deleteUser", user } as const;
  return isOnlyHolder ? [deletion, { kind: "deleteRole", role }] : [deletion];
}

/**
 * Whether the built-in CA has issued the certificate with this `serial` to this user.
 * - `recorded`: yes, the store has a record of the certificate.
 * - `possible`: there is no record, but a restore from an older backup may have lost the record.
 * - `unknown`: no. If this serial is revoked, it is assumed to come from an external CA.
 */
export function certificateStanding(
  { certificates }: UserInfo,
  serial: string,
): "recorded" | "possible" | "unknown" {
  const normalizedSerial = plainSerial(serial) ?? serial;
  if (certificates.some((one) => one.serial === normalizedSerial)) return "recorded";
  /** A restore leaves a placeholder record for the period whose certificate records may be lost. */
  const isRestored = certificates.some((one) => periodOfRecord(one) !== null);
  return isRestored && normalizedSerial.length === BUILT_IN_CA_SERIAL_DIGITS
    ? "possible"
    : "unknown";
}
