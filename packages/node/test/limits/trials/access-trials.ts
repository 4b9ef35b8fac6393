import type { AccessChange } from "@quorate/wire";
import type { Request } from "../limits-node.ts";
import { keyAt, only, times } from "../operations.ts";
import type { Trial, TrialNode, Trials } from "./trial.ts";

const changeAccess = (...changes: readonly AccessChange[]): Request => ({
  type: "ChangeAccess",
  changes,
});
const addUser = (user: string, password: string | null = null): AccessChange => ({
  kind: "addUser",
  user,
  password,
});
const addRole = (role: string): AccessChange => ({ kind: "addRole", role });
const serialOf = (at: number): string => (at + 1).toString(16);

function permit(key: Uint8Array): AccessChange {
  return { kind: "grantPermission", role: "r0", permission: { type: "read", ...only(key) } };
}

function certify(user: string, at: number): AccessChange {
  const certificate = { serial: serialOf(at), expiresAtMs: 2 ** 50, issuer: "ca" };
  return { kind: "addCertificate", user, certificate };
}

/** Replaces all users and roles with u0 to u99 and r0 to r99, and then makes `changes`. */
async function resetTo(node: TrialNode, changes: readonly AccessChange[]): Promise<void> {
  const reply = await node.raw.ask({ type: "ReadAccess" });
  const { users = [], roles = [] } = reply.type === "AccessReply" ? reply : {};
  const all: AccessChange[] = [
    ...users.map(({ name }) => ({ kind: "deleteUser", user: name }) as const),
    ...roles.map(({ name }) => ({ kind: "deleteRole", role: name }) as const),
    ...times(100, (at) => addUser(`u${at}`)),
    ...times(100, (at) => addRole(`r${at}`)),
    ...changes,
  ];
  await node.askAll(
    times(Math.ceil(all.length / 1000), (at) =>
      changeAccess(...all.slice(1000 * at, 1000 * (at + 1))),
    ),
  );
}

/** Makes all but the last of `amount` items, from number `from` on. The last is the attempt. */
function countTrial(make: (at: number) => AccessChange, from = 0): Trial {
  return async (amount, node) => {
    await resetTo(
      node,
      times(amount - 1 - from, (at) => make(from + at)),
    );
    return changeAccess(make(amount - 1));
  };
}

export const ACCESS_TRIALS: Trials = {
  nameCharacters: (amount, node) =>
    changeAccess(addRole(String(node.unique()).padEnd(amount, "r"))),
  passwordBytes: (amount, node) => changeAccess(addUser(`p${node.unique()}`, "p".repeat(amount))),
  requestPasswords: (amount, node) =>
    changeAccess(...times(amount, () => addUser(`p${node.unique()}`, "password"))),
  users: countTrial((at) => addUser(`u${at}`), 100),
  roles: countTrial((at) => addRole(`r${at}`), 100),
  grants: countTrial((at) => ({
    kind: "grantRole",
    user: `u${at % 100}`,
    role: `r${Math.floor(at / 100)}`,
  })),
  permissions: countTrial((at) => permit(keyAt("p", at))),
  permissionBytes: async (amount, node) => {
    const count = Math.floor(amount / 4000);
    await resetTo(
      node,
      times(count, (at) => permit(keyAt("p", at, 4000))),
    );
    return changeAccess(permit(keyAt("p", count, amount % 4000)));
  },
  certificates: countTrial((at) => certify(`u${at % 100}`, at)),
  userCertificates: countTrial((at) => certify("u0", at)),
  accessChanges: async (amount, node) => {
    await resetTo(node, []);
    return changeAccess(...times(amount, (at) => permit(keyAt("p", at))));
  },
  revokedCertificates: countTrial((at) => ({
    kind: "revokeCertificate",
    user: "u0",
    serial: serialOf(at),
  })),
};
