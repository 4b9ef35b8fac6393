/*
 * The protobuf messages of etcd's Auth service. A field is declared as [number, type, JSON name].
 * The JSON name defaults to the field's key in snake case.
 */
import { type Decoded, messageOf } from "../message.ts";
import { ResponseHeader } from "./shared.ts";

const PermissionType = { READ: 0, WRITE: 1, READWRITE: 2 } as const;

export const AuthStatusResponse = messageOf("AuthStatusResponse", {
  header: [1, ResponseHeader],
  enabled: [2, "bool"],
  authRevision: [3, "int64", "authRevision"],
});
export type AuthStatusResponse = Decoded<typeof AuthStatusResponse>;

export const NameAndPassword = messageOf("NameAndPassword", {
  name: [1, "string"],
  password: [2, "string"],
});
export type NameAndPassword = Decoded<typeof NameAndPassword>;

export const AuthenticateResponse = messageOf("AuthenticateResponse", {
  header: [1, ResponseHeader],
  token: [2, "string"],
});
export type AuthenticateResponse = Decoded<typeof AuthenticateResponse>;

const UserAddOptions = messageOf("UserAddOptions", {
  noPassword: [1, "bool"],
});
type UserAddOptions = Decoded<typeof UserAddOptions>;

export const UserAddRequest = messageOf("UserAddRequest", {
  name: [1, "string"],
  password: [2, "string"],
  options: [3, UserAddOptions],
  hashedPassword: [4, "string", "hashedPassword"],
});
export type UserAddRequest = Decoded<typeof UserAddRequest>;

export const UserChangePasswordRequest = messageOf("UserChangePasswordRequest", {
  name: [1, "string"],
  password: [2, "string"],
  hashedPassword: [3, "string", "hashedPassword"],
});
export type UserChangePasswordRequest = Decoded<typeof UserChangePasswordRequest>;

/** The request of UserGet, UserDelete and RoleAdd, which is just a user's or role's name. */
export const NameRef = messageOf("NameRef", { name: [1, "string"] });
export type NameRef = Decoded<typeof NameRef>;

/** The request of RoleGet and RoleDelete, which is just a role's name. */
export const RoleRef = messageOf("RoleRef", { role: [1, "string"] });
export type RoleRef = Decoded<typeof RoleRef>;

export const UserGrantRoleRequest = messageOf("UserGrantRoleRequest", {
  user: [1, "string"],
  role: [2, "string"],
});
export type UserGrantRoleRequest = Decoded<typeof UserGrantRoleRequest>;

export const UserRevokeRoleRequest = messageOf("UserRevokeRoleRequest", {
  name: [1, "string"],
  role: [2, "string"],
});
export type UserRevokeRoleRequest = Decoded<typeof UserRevokeRoleRequest>;

export const Permission = messageOf("Permission", {
  permType: [1, { values: PermissionType }, "permType"],
  key: [2, "bytes"],
  rangeEnd: [3, "bytes"],
});
export type Permission = Decoded<typeof Permission>;

export const RoleGrantPermissionRequest = messageOf("RoleGrantPermissionRequest", {
  name: [1, "string"],
  perm: [2, Permission],
});
export type RoleGrantPermissionRequest = Decoded<typeof RoleGrantPermissionRequest>;

export const RoleRevokePermissionRequest = messageOf("RoleRevokePermissionRequest", {
  role: [1, "string"],
  key: [2, "bytes"],
  rangeEnd: [3, "bytes"],
});
export type RoleRevokePermissionRequest = Decoded<typeof RoleRevokePermissionRequest>;

export const RolesResponse = messageOf("RolesResponse", {
  header: [1, ResponseHeader],
  roles: [2, { repeated: "string" }],
});
export type RolesResponse = Decoded<typeof RolesResponse>;

export const UserListResponse = messageOf("UserListResponse", {
  header: [1, ResponseHeader],
  users: [2, { repeated: "string" }],
});
export type UserListResponse = Decoded<typeof UserListResponse>;

export const RoleGetResponse = messageOf("RoleGetResponse", {
  header: [1, ResponseHeader],
  perm: [2, { repeated: Permission }],
});
export type RoleGetResponse = Decoded<typeof RoleGetResponse>;
