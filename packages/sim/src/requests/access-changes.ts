import type { AccessChange, Credential, PermissionType, Principal } from "@quorate/wire";
import { BUILT_IN_ROLES, PASSWORD_MAX_BYTES } from "@quorate/wire";
import type { SeededRandom } from "@quorate/wire/random";
import { drawList, pickWeighted } from "./complete.ts";
import type { FieldGenerator } from "./request-parts.ts";

/** Repeating a name makes it more likely to be picked. */
const USERS = ["ann", "ann", "ann", "bob", "root", "u".repeat(64)];
const ROLES = ["app", "app", "app", "r".repeat(64)];
const CERTIFICATE_SERIALS = ["0", "1f", "f".repeat(64)];

const CHANGE_WEIGHTS: Readonly<Record<AccessChange["kind"], number>> = {
  addUser: 3,
  deleteUser: 1,
  setPassword: 2,
  grantRole: 3,
  revokeRole: 1,
  addRole: 2,
  deleteRole: 1,
  grantPermission: 4,
  revokePermission: 1,
  addCertificate: 3,
  revokeCertificate: 2,
  requireTls: 1,
  enableAuth: 2,
  disableAuth: 1,
};

/**
 * Generates a random batch of user and role changes. One invalid change fails the whole batch, so
 * some batches first create the user and role that they refer to.
 */
export function drawAccessChanges(fieldGenerator: FieldGenerator): AccessChange[] {
  const { random } = fieldGenerator;
  const names = { user: drawUser(random), role: drawRole(random) };
  const prerequisiteKinds = [
    "addUser",
    "addRole",
    "grantPermission",
    "grantRole",
    "requireTls",
  ] as const;
  const leadingKinds = random.chance(0.3) ? prerequisiteKinds : [];
  const randomKinds = drawList(random, 2, () => pickWeighted(random, CHANGE_WEIGHTS));
  return [...leadingKinds, ...randomKinds].map((kind) => drawChange(fieldGenerator, kind, names));
}

export function drawPrincipal(random: SeededRandom): Principal | null {
  switch (pickWeighted<Principal["kind"] | "none">(random, { admin: 5, user: 4, none: 1 })) {
    case "admin":
      return { kind: "admin" };
    case "user":
      return { kind: "user", name: random.pick(USERS), credential: drawCredential(random) };
    case "none":
      return null;
  }
}

export function drawUser(random: SeededRandom): string {
  return random.chance(0.02) ? random.pick(["", "u".repeat(65)]) : random.pick(USERS);
}

export function drawPassword(random: SeededRandom): string {
  const lengths = [0, 8, 8, 8, PASSWORD_MAX_BYTES, PASSWORD_MAX_BYTES + 1];
  return "p".repeat(random.pick(lengths));
}

function drawRole(random: SeededRandom): string {
  return random.pick(random.chance(0.2) ? BUILT_IN_ROLES : ROLES);
}

function drawCredential(random: SeededRandom): Credential {
  const weights = { certificate: 1, externalCertificate: 4, password: 1 };
  const kind = pickWeighted<Credential["kind"]>(random, weights);
  return kind === "password"
    ? { kind, version: random.between(1, 6) }
    : { kind, serial: random.pick(CERTIFICATE_SERIALS) };
}

function drawChange(
  fieldGenerator: FieldGenerator,
  kind: AccessChange["kind"],
  { user, role }: { readonly user: string; readonly role: string },
): AccessChange {
  const { random } = fieldGenerator;
  switch (kind) {
    case "addUser":
    case "setPassword":
      return { kind, user, password: random.chance(0.3) ? drawPassword(random) : null };
    case "deleteUser":
      return { kind, user };
    case "grantRole":
    case "revokeRole":
      return { kind, user, role };
    case "addRole":
    case "deleteRole":
      return { kind, role };
    case "grantPermission": {
      const type = pickWeighted<PermissionType>(random, { read: 1, write: 1, readwrite: 3 });
      return { kind, role, permission: { type, ...fieldGenerator.range() } };
    }
    case "revokePermission":
      return { kind, role, range: fieldGenerator.range() };
    case "addCertificate": {
      const expiresAtMs = random.pick([0, 4_000_000_000_000, Number.MAX_SAFE_INTEGER]);
      const issuer = random.pick(["ca", "~".repeat(64)]);
      return {
        kind,
        user,
        certificate: { serial: random.pick(CERTIFICATE_SERIALS), expiresAtMs, issuer },
      };
    }
    case "revokeCertificate":
      return { kind, user, serial: random.pick(CERTIFICATE_SERIALS) };
    case "requireTls":
    case "enableAuth":
    case "disableAuth":
      return { kind };
  }
}
