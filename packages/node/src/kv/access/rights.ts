import type { BuiltInRole, KeyPermission } from "@quorate/wire";
import { ALL_KEYS, RangeSet } from "./range-set.ts";

/**
 * Identifies who opened a session or granted a lease: nobody, a user, or the admin (whoever holds
 * the cluster key). A user's id is never reused, so a later user of the same name inherits no
 * sessions or leases.
 */
export type OwnerId = number;
export const NO_OWNER: OwnerId = 0;
export const ADMIN_OWNER_ID: OwnerId = 1;

/**
 * The key ranges that a list of roles may read and write. Users with the same roles share one
 * instance.
 */
export interface KeyRights {
  readonly readable: RangeSet;
  readonly writable: RangeSet;
}

export function keyRightsOf(
  roles: readonly string[],
  permissions: readonly KeyPermission[],
): KeyRights {
  const isRoot = roles.includes("root");
  const readsAll = isRoot || roles.includes("backup");
  const permissionsExcept = (type: KeyPermission["type"]): KeyPermission[] =>
    permissions.filter((permission) => permission.type !== type);
  return {
    readable: new RangeSet(readsAll ? [ALL_KEYS] : permissionsExcept("write")),
    writable: new RangeSet(isRoot ? [ALL_KEYS] : permissionsExcept("read")),
  };
}

/**
 * What one user, or the admin, may do. An instance does not reflect later changes to users and
 * roles.
 */
export class Rights {
  readonly owner: OwnerId;
  /** The user's name, or null for the admin. */
  readonly name: string | null;
  readonly isRoot: boolean;
  readonly readable: RangeSet;
  readonly writable: RangeSet;
  readonly #roles: readonly string[];

  constructor(owner: OwnerId, name: string | null, roles: readonly string[], keys: KeyRights) {
    this.owner = owner;
    this.name = name;
    this.#roles = roles;
    this.isRoot = roles.includes("root");
    this.readable = keys.readable;
    this.writable = keys.writable;
  }

  /** `root` includes every role. No other role includes another. */
  hasRole(role: BuiltInRole): boolean {
    return this.isRoot || this.#roles.includes(role);
  }
}

export const ADMIN_RIGHTS: Rights = new Rights(
  ADMIN_OWNER_ID,
  null,
  ["root"],
  keyRightsOf(["root"], []),
);
