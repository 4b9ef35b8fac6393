/* The methods of the Auth service for users and roles. */
import { type KeyRange, withLegalBounds } from "@quorate/wire";
import { type PermissionType, userDeletion } from "@quorate/wire";
import { Code, EtcdError } from "@quorate/wire/etcd";
import { isBuiltIn } from "../../../../kv/access/access-changes.ts";
import type { Backend } from "../../backend.ts";
import { etcdError } from "../../errors.ts";
import type { Handlers } from "../../rpc.ts";
import {
  changeAccess,
  invalidAuthManagementError,
  nameNotFoundError,
  requireRoot,
} from "./changes.ts";

/**
 * Reads the users and roles. Root sees all of them. Any other user sees only itself and its own
 * roles.
 */
const READ_USERS_AND_ROLES = { type: "ReadAccess", requestId: 0 } as const;

/** Indexed by the permission type's number in etcd's API. */
const PERMISSION_TYPES: readonly PermissionType[] = ["read", "write", "readwrite"];

type UserMethod =
  `User${"Add" | "Get" | "List" | "Delete" | "ChangePassword" | "GrantRole" | "RevokeRole"}`;
type RoleMethod =
  `Role${"Add" | "Get" | "List" | "Delete" | "GrantPermission" | "RevokePermission"}`;

export function userHandlers(backend: Backend): Handlers<UserMethod> {
  return {
    UserAdd: async (request, call) => {
      await requireRoot(backend, call);
      const password = request.options?.noPassword === true ? null : requirePlainPassword(request);
      return await changeAccess(backend, call, { kind: "addUser", user: request.name, password });
    },
    UserChangePassword: async (request, call) => {
      await requireRoot(backend, call);
      const password = requirePlainPassword(request);
      return await changeAccess(backend, call, {
        kind: "setPassword",
        user: request.name,
        password,
      });
    },
    UserDelete: async ({ name: user }, call) => {
      const [deletion, ...relatedChanges] = userDeletion(
        await backend.send(READ_USERS_AND_ROLES, call),
        user,
      );
      return await changeAccess(backend, call, deletion, ...relatedChanges);
    },
    UserGrantRole: ({ user, role }, call) =>
      changeAccess(backend, call, { kind: "grantRole", user, role }),
    UserRevokeRole: ({ name: user, role }, call) =>
      changeAccess(backend, call, { kind: "revokeRole", user, role }),
    UserGet: async ({ name }, call) => {
      const { users } = await backend.send(READ_USERS_AND_ROLES, call);
      const user = users.find((candidate) => candidate.name === name);
      if (user !== undefined) return { header: backend.header(), roles: user.roles };
      await requireRoot(backend, call);
      throw nameNotFoundError("user");
    },
    UserList: async (_request, call) => {
      await requireRoot(backend, call);
      const { users } = await backend.send(READ_USERS_AND_ROLES, call);
      return { header: backend.header(), users: users.map(({ name }) => name) };
    },
  };
}

/**
 * On etcd, admins create the role `root` and often grant it permissions. In Quorate that role is
 * built in and has all permissions, so `RoleAdd` and `RoleGrantPermission` succeed for it without
 * effect.
 */
export function roleHandlers(backend: Backend): Handlers<RoleMethod> {
  return {
    RoleAdd: async ({ name: role }, call) => {
      if (role !== "root") return await changeAccess(backend, call, { kind: "addRole", role });
      await requireRoot(backend, call);
      return { header: backend.header() };
    },
    RoleDelete: ({ role }, call) => changeAccess(backend, call, { kind: "deleteRole", role }),
    RoleGrantPermission: async ({ name: role, perm }, call) => {
      await requireRoot(backend, call);
      if (perm === null) throw etcdError(Code.invalidArgument, "permission not given");
      const type = PERMISSION_TYPES[perm.permType];
      if (type === undefined) throw invalidAuthManagementError();
      if (role === "root") return { header: backend.header() };
      const permission = { type, ...normalizeRange(perm) };
      return await changeAccess(backend, call, { kind: "grantPermission", role, permission });
    },
    RoleRevokePermission: (request, call) => {
      const range = normalizeRange(request);
      return changeAccess(backend, call, { kind: "revokePermission", role: request.role, range });
    },
    RoleGet: async ({ role: name }, call) => {
      const { users, roles } = await backend.send(READ_USERS_AND_ROLES, call);
      const role = roles.find((candidate) => candidate.name === name);
      if (role === undefined && !users.some((user) => user.roles.includes(name))) {
        await requireRoot(backend, call);
        if (!isBuiltIn(name)) throw nameNotFoundError("role");
      }
      const perm = role?.permissions.map(({ type, key, rangeEnd }) => ({
        permType: PERMISSION_TYPES.indexOf(type),
        key,
        rangeEnd,
      }));
      return { header: backend.header(), perm: perm ?? [] };
    },
    RoleList: async (_request, call) => {
      await requireRoot(backend, call);
      const { users, roles } = await backend.send(READ_USERS_AND_ROLES, call);
      // A built-in role is listed only if it is granted to some user.
      const names = new Set([
        ...roles.map(({ name }) => name),
        ...users.flatMap((user) => user.roles),
      ]);
      return { header: backend.header(), roles: [...names].sort() };
    },
  };
}

function requirePlainPassword(request: {
  readonly password: string;
  readonly hashedPassword: string;
}): string {
  if (request.hashedPassword === "") return request.password;
  const message = "quorate: bcrypt hashes are not supported: send the password itself";
  throw new EtcdError(Code.invalidArgument, message);
}

/**
 * Replaces an empty start key with the smallest valid key, a single zero byte. Older clients use an
 * empty start key for the range of all keys.
 */
function normalizeRange({ key, rangeEnd }: KeyRange): KeyRange {
  const startKey = key.length === 0 && rangeEnd.length > 0 ? new Uint8Array(1) : key;
  return withLegalBounds({ key: startKey, rangeEnd });
}
