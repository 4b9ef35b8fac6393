/* The rules about users that the command, the client library and etcd's API share. */
import { type AccessInfo, periodOfRecord, type UserInfo } from "./access.ts";
import { plainSerial } from "./identity.ts";

/** The serials of certificates from the cluster key have this many digits. */
const OWN_SERIAL_DIGITS = 32;

/** The role that holds the permissions which were given to `quorate user add`. */
export function ownRoleOf(user: string): string {
  return `user@${user}`;
}

/** The changes that delete a user. Its own role goes with it, or the name could not be used again. */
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
 * Whether the cluster key has issued `serial` to a user. After a restore, a certificate may be valid
 * without a record. The cluster revokes an `unknown` serial as one of an outside CA.
 */
export function certificateStanding(
  { certificates }: UserInfo,
  serial: string,
): "recorded" | "possible" | "unknown" {
  const plain = plainSerial(serial) ?? serial;
  if (certificates.some((one) => one.serial === plain)) return "recorded";
  const isRestored = certificates.some((one) => periodOfRecord(one) !== null);
  return isRestored && plain.length === OWN_SERIAL_DIGITS ? "possible" : "unknown";
}
