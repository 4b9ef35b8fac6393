import type { AccessChange, KeyRange, PermissionType, Principal } from "@quorate/wire";

/** The keys that simulated clients use. Range bounds are also chosen only from these. */
export const KEYS: readonly string[] = ["a", "b", "c", "d", "e"];
/**
 * Sample keys for checking ranges: each of `KEYS`, and a key just after it (`a`, `a~`, `b`, `b~`,
 * …). The model treats a range as permitted if every sample key in the range is permitted.
 */
const SAMPLE_KEYS = KEYS.flatMap((key) => [key, `${key}~`]);

/** A key range. An empty `to` selects the single key `from`. A `to` of "\0" means no upper bound. */
export interface KeySpan {
  readonly from: string;
  readonly to: string;
}

/** What a request reads and writes. */
export interface RequiredAccess {
  readonly reads: readonly KeySpan[];
  readonly writes: readonly KeySpan[];
  readonly role?: string;
}

export function toSpan({ key, rangeEnd }: Partial<KeyRange> & Pick<KeyRange, "key">): KeySpan {
  return { from: Buffer.from(key).toString(), to: Buffer.from(rangeEnd ?? []).toString() };
}

function contains({ from, to }: KeySpan, key: string): boolean {
  return to === "" ? key === from : key >= from && (to === "\0" || key < to);
}

interface AccessState {
  isEnabled: boolean;
  /** How many times a user of each name has been created. */
  userCreationCounts: Record<string, number>;
  users: string[];
  roleGrants: { user: string; role: string }[];
  permissions: (KeySpan & { role: string; type: PermissionType })[];
  certificates: { user: string; serial: string }[];
  revokedCertificates: { user: string; serial: string }[];
}

/**
 * A reference model of access control: users and roles as flat lists, searched linearly. It shares
 * no code with the store.
 */
export class AccessModel {
  readonly #state: AccessState;

  constructor(
    state: AccessState = {
      isEnabled: false,
      userCreationCounts: {},
      users: [],
      roleGrants: [],
      permissions: [],
      certificates: [],
      revokedCertificates: [],
    },
  ) {
    this.#state = state;
  }

  get isEnabled(): boolean {
    return this.#state.isEnabled;
  }

  /** The model after a list of changes that the store has accepted. */
  withChanges(changes: readonly AccessChange[]): AccessModel {
    const state = structuredClone(this.#state);
    for (const change of changes) applyChange(state, change);
    return new AccessModel(state);
  }

  /**
   * A unique id for the principal, or null if the principal is not valid. A user that is deleted
   * and created again under the same name gets a different id.
   */
  identify(principal: Principal | null): string | null {
    if (principal?.kind !== "user") return principal?.kind ?? null;
    const { users, userCreationCounts, certificates, revokedCertificates } = this.#state;
    const { name, credential } = principal;
    if (!users.includes(name) || credential.kind === "password") return null;
    const matchesCredential = (one: AccessState["revokedCertificates"][number]): boolean =>
      one.user === name && one.serial === credential.serial;
    const isValid =
      credential.kind === "certificate"
        ? certificates.some(matchesCredential)
        : !revokedCertificates.some(matchesCredential);
    return isValid ? `${name} ${userCreationCounts[name]}` : null;
  }

  allows(principal: Principal | null, { reads, writes, role }: RequiredAccess): boolean {
    if (!this.isEnabled) return true;
    if (this.identify(principal) === null) return false;
    if (principal?.kind !== "user") return true;
    const { roleGrants, permissions } = this.#state;
    const roles = roleGrants.filter(({ user }) => user === principal.name).map((one) => one.role);
    if (roles.includes("root")) return true;
    const hasPermission = (type: PermissionType, requested: KeySpan): boolean =>
      SAMPLE_KEYS.filter((key) => contains(requested, key)).every((key) =>
        permissions.some(
          (one) => roles.includes(one.role) && one.type.includes(type) && contains(one, key),
        ),
      );
    return (
      (role === undefined || roles.includes(role)) &&
      (roles.includes("backup") || reads.every((span) => hasPermission("read", span))) &&
      writes.every((span) => hasPermission("write", span))
    );
  }
}

function withoutMatching<Row extends object>(rows: readonly Row[], pattern: Partial<Row>): Row[] {
  const fields = Object.entries(pattern) as [keyof Row, unknown][];
  return rows.filter((row) => fields.some(([name, value]) => row[name] !== value));
}

function applyChange(state: AccessState, change: AccessChange): void {
  switch (change.kind) {
    case "addUser":
      state.users.push(change.user);
      state.userCreationCounts[change.user] = (state.userCreationCounts[change.user] ?? 0) + 1;
      break;
    case "deleteUser":
      state.users = state.users.filter((name) => name !== change.user);
      state.roleGrants = withoutMatching(state.roleGrants, { user: change.user });
      state.certificates = withoutMatching(state.certificates, { user: change.user });
      break;
    case "grantRole":
      state.roleGrants.push({ user: change.user, role: change.role });
      break;
    case "revokeRole":
      state.roleGrants = withoutMatching(state.roleGrants, {
        user: change.user,
        role: change.role,
      });
      break;
    case "deleteRole":
      state.roleGrants = withoutMatching(state.roleGrants, { role: change.role });
      state.permissions = withoutMatching(state.permissions, { role: change.role });
      break;
    case "grantPermission": {
      const scope = { role: change.role, ...toSpan(change.permission) };
      state.permissions = withoutMatching(state.permissions, scope);
      state.permissions.push({ ...scope, type: change.permission.type });
      break;
    }
    case "revokePermission":
      state.permissions = withoutMatching(state.permissions, {
        role: change.role,
        ...toSpan(change.range),
      });
      break;
    case "addCertificate":
      state.certificates.push({ user: change.user, serial: change.certificate.serial });
      break;
    case "revokeCertificate": {
      const certificate = { user: change.user, serial: change.serial };
      state.certificates = withoutMatching(state.certificates, certificate);
      state.revokedCertificates.push(certificate);
      break;
    }
    case "enableAuth":
    case "disableAuth":
      state.isEnabled = change.kind === "enableAuth";
      break;
    case "addRole":
    case "setPassword":
    case "requireTls":
      break;
  }
}
