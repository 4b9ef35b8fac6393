import type { AccessChange, KeyRange, PermissionType, Principal } from "@quorate/wire";

/** The keys that programs use. They are also the only bounds of ranges. */
export const KEYS: readonly string[] = ["a", "b", "c", "d", "e"];
/** The keys, and one in each gap after them: a range is covered if those in it are. */
const PROBES = KEYS.flatMap((key) => [key, `${key}~`]);

/** One key (`to` is empty), a range, or all keys from `from` on (`to` is a zero byte). */
export interface Span {
  readonly from: string;
  readonly to: string;
}

/** What a request reads and writes. */
export interface Demand {
  readonly reads: readonly Span[];
  readonly writes: readonly Span[];
  readonly role?: string;
}

export function spanOf({ key, rangeEnd }: Partial<KeyRange> & Pick<KeyRange, "key">): Span {
  return { from: Buffer.from(key).toString(), to: Buffer.from(rangeEnd ?? []).toString() };
}

function contains({ from, to }: Span, key: string): boolean {
  return to === "" ? key === from : key >= from && (to === "\0" || key < to);
}

interface Facts {
  isEnabled: boolean;
  /** The number of users that have ever had each name. */
  lives: Record<string, number>;
  users: string[];
  grants: { user: string; role: string }[];
  permissions: (Span & { role: string; type: PermissionType })[];
  certificates: { user: string; serial: string }[];
  revoked: { user: string; serial: string }[];
}

/** Users and roles as flat lists, searched in full. It shares no code with the store. */
export class AccessModel {
  readonly #facts: Facts;

  constructor(
    facts: Facts = {
      isEnabled: false,
      lives: {},
      users: [],
      grants: [],
      permissions: [],
      certificates: [],
      revoked: [],
    },
  ) {
    this.#facts = facts;
  }

  get isEnabled(): boolean {
    return this.#facts.isEnabled;
  }

  /** The model after a list of changes that the store has accepted. */
  after(changes: readonly AccessChange[]): AccessModel {
    const facts = structuredClone(this.#facts);
    for (const one of changes) change(facts, one);
    return new AccessModel(facts);
  }

  /** Differs between two users of the same name. Null if the principal is not valid. */
  whoIs(principal: Principal | null): string | null {
    if (principal?.kind !== "user") return principal?.kind ?? null;
    const { users, lives, certificates, revoked } = this.#facts;
    const { name, credential } = principal;
    if (!users.includes(name) || credential.kind === "password") return null;
    const isOwn = (one: Facts["revoked"][number]): boolean =>
      one.user === name && one.serial === credential.serial;
    const isValid =
      credential.kind === "certificate" ? certificates.some(isOwn) : !revoked.some(isOwn);
    return isValid ? `${name} ${lives[name]}` : null;
  }

  allows(principal: Principal | null, { reads, writes, role }: Demand): boolean {
    if (!this.isEnabled) return true;
    if (this.whoIs(principal) === null) return false;
    if (principal?.kind !== "user") return true;
    const { grants, permissions } = this.#facts;
    const roles = grants.filter(({ user }) => user === principal.name).map((one) => one.role);
    if (roles.includes("root")) return true;
    const may = (type: PermissionType, wanted: Span): boolean =>
      PROBES.filter((key) => contains(wanted, key)).every((key) =>
        permissions.some(
          (one) => roles.includes(one.role) && one.type.includes(type) && contains(one, key),
        ),
      );
    return (
      (role === undefined || roles.includes(role)) &&
      (roles.includes("backup") || reads.every((span) => may("read", span))) &&
      writes.every((span) => may("write", span))
    );
  }
}

function without<Row extends object>(rows: readonly Row[], like: Partial<Row>): Row[] {
  const fields = Object.entries(like) as [keyof Row, unknown][];
  return rows.filter((row) => fields.some(([name, value]) => row[name] !== value));
}

function change(facts: Facts, one: AccessChange): void {
  switch (one.kind) {
    case "addUser":
      facts.users.push(one.user);
      facts.lives[one.user] = (facts.lives[one.user] ?? 0) + 1;
      break;
    case "deleteUser":
      facts.users = facts.users.filter((name) => name !== one.user);
      facts.grants = without(facts.grants, { user: one.user });
      facts.certificates = without(facts.certificates, { user: one.user });
      break;
    case "grantRole":
      facts.grants.push({ user: one.user, role: one.role });
      break;
    case "revokeRole":
      facts.grants = without(facts.grants, { user: one.user, role: one.role });
      break;
    case "deleteRole":
      facts.grants = without(facts.grants, { role: one.role });
      facts.permissions = without(facts.permissions, { role: one.role });
      break;
    case "grantPermission": {
      const place = { role: one.role, ...spanOf(one.permission) };
      facts.permissions = without(facts.permissions, place);
      facts.permissions.push({ ...place, type: one.permission.type });
      break;
    }
    case "revokePermission":
      facts.permissions = without(facts.permissions, { role: one.role, ...spanOf(one.range) });
      break;
    case "addCertificate":
      facts.certificates.push({ user: one.user, serial: one.certificate.serial });
      break;
    case "revokeCertificate": {
      const certificate = { user: one.user, serial: one.serial };
      facts.certificates = without(facts.certificates, certificate);
      facts.revoked.push(certificate);
      break;
    }
    case "enableAuth":
    case "disableAuth":
      facts.isEnabled = one.kind === "enableAuth";
      break;
    case "addRole":
    case "setPassword":
    case "requireTls":
      break;
  }
}
