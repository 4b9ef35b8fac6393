import type { BuiltInRole, KeyPermission } from "@quorate/wire";
import { ALL_KEYS, RangeSet } from "./range-set.ts";

/**
 * Who opened a session or granted a lease: nobody, the admin, or a user. A user's number is never
 * used again, so a later user of the same name inherits nothing.
 */
export type OwnerId = number;
export const NO_OWNER: OwnerId = 0;
export const ADMIN_OWNER: OwnerId = 1;

/** What one user, or the admin, may do in one access state. */
export class Rights {
  readonly owner: OwnerId;
  /** The user's name, or null for the admin. */
  readonly name: string | null;
  readonly isRoot: boolean;
  readonly readable: RangeSet;
  readonly writable: RangeSet;
  readonly #roles: readonly string[];

  constructor(
    owner: OwnerId,
    name: string | null,
    roles: readonly string[],
    permissions: readonly KeyPermission[],
  ) {
    this.owner = owner;
    this.name = name;
    this.#roles = roles;
    this.isRoot = roles.includes("root");
    this.readable = new RangeSet(
      this.hasRole("backup") ? [ALL_KEYS] : permissions.filter(({ type }) => type !== "write"),
    );
    this.writable = new RangeSet(
      this.isRoot ? [ALL_KEYS] : permissions.filter(({ type }) => type !== "read"),
    );
  }

  /** `root` includes every role. No other role includes another. */
  hasRole(role: BuiltInRole): boolean {
    return this.isRoot || this.#roles.includes(role);
  }
}

export const ADMIN_RIGHTS: Rights = new Rights(ADMIN_OWNER, null, ["root"], []);
