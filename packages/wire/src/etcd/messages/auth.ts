/* The Auth service. */
import { Message } from "../message.ts";
import { ResponseHeader } from "./shared.ts";

export const PermissionType = { READ: 0, WRITE: 1, READWRITE: 2 } as const;

export interface AuthStatusResponse {
  readonly header: ResponseHeader | null;
  readonly enabled: boolean;
  readonly authRevision: number;
}
export const AuthStatusResponse: Message<AuthStatusResponse> = new Message("AuthStatusResponse", {
  header: [1, ResponseHeader],
  enabled: [2, "bool"],
  authRevision: [3, "int64", "authRevision"],
});

export interface NameAndPassword {
  readonly name: string;
  readonly password: string;
}
export const NameAndPassword: Message<NameAndPassword> = new Message("NameAndPassword", {
  name: [1, "string"],
  password: [2, "string"],
});

export interface AuthenticateResponse {
  readonly header: ResponseHeader | null;
  readonly token: string;
}
export const AuthenticateResponse: Message<AuthenticateResponse> = new Message(
  "AuthenticateResponse",
  {
    header: [1, ResponseHeader],
    token: [2, "string"],
  },
);

export interface UserAddOptions {
  readonly noPassword: boolean;
}
export const UserAddOptions: Message<UserAddOptions> = new Message("UserAddOptions", {
  noPassword: [1, "bool"],
});

export interface UserAddRequest {
  readonly name: string;
  readonly password: string;
  readonly options: UserAddOptions | null;
  readonly hashedPassword: string;
}
export const UserAddRequest: Message<UserAddRequest> = new Message("UserAddRequest", {
  name: [1, "string"],
  password: [2, "string"],
  options: [3, UserAddOptions],
  hashedPassword: [4, "string", "hashedPassword"],
});

export interface UserChangePasswordRequest {
  readonly name: string;
  readonly password: string;
  readonly hashedPassword: string;
}
export const UserChangePasswordRequest: Message<UserChangePasswordRequest> = new Message(
  "UserChangePasswordRequest",
  {
    name: [1, "string"],
    password: [2, "string"],
    hashedPassword: [3, "string", "hashedPassword"],
  },
);

export interface NameRef {
  readonly name: string;
}
export const NameRef: Message<NameRef> = new Message("NameRef", { name: [1, "string"] });

export interface RoleRef {
  readonly role: string;
}
export const RoleRef: Message<RoleRef> = new Message("RoleRef", { role: [1, "string"] });

export interface UserGrantRoleRequest {
  readonly user: string;
  readonly role: string;
}
export const UserGrantRoleRequest: Message<UserGrantRoleRequest> = new Message(
  "UserGrantRoleRequest",
  {
    user: [1, "string"],
    role: [2, "string"],
  },
);

export interface UserRevokeRoleRequest {
  readonly name: string;
  readonly role: string;
}
export const UserRevokeRoleRequest: Message<UserRevokeRoleRequest> = new Message(
  "UserRevokeRoleRequest",
  {
    name: [1, "string"],
    role: [2, "string"],
  },
);

export interface Permission {
  readonly permType: number;
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}
export const Permission: Message<Permission> = new Message("Permission", {
  permType: [1, { values: PermissionType }, "permType"],
  key: [2, "bytes"],
  rangeEnd: [3, "bytes"],
});

export interface RoleGrantPermissionRequest {
  readonly name: string;
  readonly perm: Permission | null;
}
export const RoleGrantPermissionRequest: Message<RoleGrantPermissionRequest> = new Message(
  "RoleGrantPermissionRequest",
  {
    name: [1, "string"],
    perm: [2, Permission],
  },
);

export interface RoleRevokePermissionRequest {
  readonly role: string;
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}
export const RoleRevokePermissionRequest: Message<RoleRevokePermissionRequest> = new Message(
  "RoleRevokePermissionRequest",
  {
    role: [1, "string"],
    key: [2, "bytes"],
    rangeEnd: [3, "bytes"],
  },
);

export interface RolesResponse {
  readonly header: ResponseHeader | null;
  readonly roles: readonly string[];
}
export const RolesResponse: Message<RolesResponse> = new Message("RolesResponse", {
  header: [1, ResponseHeader],
  roles: [2, { repeated: "string" }],
});

export interface UserListResponse {
  readonly header: ResponseHeader | null;
  readonly users: readonly string[];
}
export const UserListResponse: Message<UserListResponse> = new Message("UserListResponse", {
  header: [1, ResponseHeader],
  users: [2, { repeated: "string" }],
});

export interface RoleGetResponse {
  readonly header: ResponseHeader | null;
  readonly perm: readonly Permission[];
}
export const RoleGetResponse: Message<RoleGetResponse> = new Message("RoleGetResponse", {
  header: [1, ResponseHeader],
  perm: [2, { repeated: Permission }],
});
