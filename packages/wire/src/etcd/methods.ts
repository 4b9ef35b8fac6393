import type { Message } from "./message.ts";
import * as auth from "./messages/auth.ts";
import * as cluster from "./messages/cluster.ts";
import { Empty, HeaderResponse } from "./messages/shared.ts";
import * as concurrency from "./messages/concurrency.ts";
import * as kv from "./messages/kv.ts";
import * as lease from "./messages/lease.ts";
import * as maintenance from "./messages/maintenance.ts";
import * as watch from "./messages/watch.ts";

export type MethodKind = "unary" | "serverStream" | "bidirectional";

/** One method of etcd's API. */
export interface Method<Request, Response, Kind extends MethodKind = "unary"> {
  readonly kind: Kind;
  /** Its gRPC path. */
  readonly path: string;
  /** Its paths in the JSON gateway, after `/v3/`. */
  readonly routes: readonly string[];
  readonly request: Message<Request>;
  readonly response: Message<Response>;
}

export type Methods = typeof METHODS;
export type MethodName = keyof Methods;
export type RequestOf<Name extends MethodName> = ReturnType<Methods[Name]["request"]["decode"]>;
export type ResponseOf<Name extends MethodName> = ReturnType<Methods[Name]["response"]["decode"]>;

function methodOf<Kind extends MethodKind>(kind: Kind) {
  return <Request, Response>(
    name: string,
    request: Message<Request>,
    response: Message<Response>,
    ...routes: string[]
  ): Method<Request, Response, Kind> => ({
    kind,
    path: `/${packageOf(name)}.${name}`,
    routes,
    request,
    response,
  });
}

function packageOf(name: string): string {
  if (name.startsWith("Lock/")) return "v3lockpb";
  return name.startsWith("Election/") ? "v3electionpb" : "etcdserverpb";
}

const unary = methodOf("unary");
const serverStream = methodOf("serverStream");
const bidirectional = methodOf("bidirectional");

export const METHODS = {
  Range: unary("KV/Range", kv.RangeRequest, kv.RangeResponse, "kv/range"),
  Put: unary("KV/Put", kv.PutRequest, kv.PutResponse, "kv/put"),
  DeleteRange: unary(
    "KV/DeleteRange",
    kv.DeleteRangeRequest,
    kv.DeleteRangeResponse,
    "kv/deleterange",
  ),
  Txn: unary("KV/Txn", kv.TxnRequest, kv.TxnResponse, "kv/txn"),
  Compact: unary("KV/Compact", kv.CompactionRequest, HeaderResponse, "kv/compaction"),
  Watch: bidirectional("Watch/Watch", watch.WatchRequest, watch.WatchResponse, "watch"),
  LeaseGrant: unary(
    "Lease/LeaseGrant",
    lease.LeaseGrantRequest,
    lease.LeaseGrantResponse,
    "lease/grant",
  ),
  LeaseRevoke: unary(
    "Lease/LeaseRevoke",
    lease.LeaseRef,
    HeaderResponse,
    "lease/revoke",
    "kv/lease/revoke",
  ),
  LeaseKeepAlive: bidirectional(
    "Lease/LeaseKeepAlive",
    lease.LeaseRef,
    lease.LeaseKeepAliveResponse,
    "lease/keepalive",
  ),
  LeaseTimeToLive: unary(
    "Lease/LeaseTimeToLive",
    lease.LeaseTimeToLiveRequest,
    lease.LeaseTimeToLiveResponse,
    "lease/timetolive",
    "kv/lease/timetolive",
  ),
  LeaseLeases: unary(
    "Lease/LeaseLeases",
    Empty,
    lease.LeaseLeasesResponse,
    "lease/leases",
    "kv/lease/leases",
  ),
  Lock: unary("Lock/Lock", concurrency.LockRequest, concurrency.LockResponse, "lock/lock"),
  Unlock: unary("Lock/Unlock", concurrency.UnlockRequest, HeaderResponse, "lock/unlock"),
  Campaign: unary(
    "Election/Campaign",
    concurrency.CampaignRequest,
    concurrency.CampaignResponse,
    "election/campaign",
  ),
  Proclaim: unary(
    "Election/Proclaim",
    concurrency.ProclaimRequest,
    HeaderResponse,
    "election/proclaim",
  ),
  Leader: unary(
    "Election/Leader",
    concurrency.LeaderRequest,
    concurrency.LeaderResponse,
    "election/leader",
  ),
  Observe: serverStream(
    "Election/Observe",
    concurrency.LeaderRequest,
    concurrency.LeaderResponse,
    "election/observe",
  ),
  Resign: unary("Election/Resign", concurrency.ResignRequest, HeaderResponse, "election/resign"),
  MemberAdd: unary(
    "Cluster/MemberAdd",
    cluster.MemberAddRequest,
    cluster.MemberAddResponse,
    "cluster/member/add",
  ),
  MemberRemove: unary(
    "Cluster/MemberRemove",
    cluster.MemberRef,
    cluster.MembersResponse,
    "cluster/member/remove",
  ),
  MemberUpdate: unary(
    "Cluster/MemberUpdate",
    cluster.MemberUpdateRequest,
    cluster.MembersResponse,
    "cluster/member/update",
  ),
  MemberList: unary(
    "Cluster/MemberList",
    cluster.MemberListRequest,
    cluster.MembersResponse,
    "cluster/member/list",
  ),
  MemberPromote: unary(
    "Cluster/MemberPromote",
    cluster.MemberRef,
    cluster.MembersResponse,
    "cluster/member/promote",
  ),
  Alarm: unary(
    "Maintenance/Alarm",
    maintenance.AlarmRequest,
    maintenance.AlarmResponse,
    "maintenance/alarm",
  ),
  Status: unary("Maintenance/Status", Empty, maintenance.StatusResponse, "maintenance/status"),
  Defragment: unary("Maintenance/Defragment", Empty, HeaderResponse, "maintenance/defragment"),
  Hash: unary("Maintenance/Hash", Empty, maintenance.HashResponse, "maintenance/hash"),
  HashKV: unary(
    "Maintenance/HashKV",
    maintenance.HashKvRequest,
    maintenance.HashKvResponse,
    "maintenance/hashkv",
  ),
  Snapshot: serverStream(
    "Maintenance/Snapshot",
    Empty,
    maintenance.SnapshotResponse,
    "maintenance/snapshot",
  ),
  MoveLeader: unary(
    "Maintenance/MoveLeader",
    maintenance.MoveLeaderRequest,
    HeaderResponse,
    "maintenance/transfer-leadership",
  ),
  AuthEnable: unary("Auth/AuthEnable", Empty, HeaderResponse, "auth/enable"),
  AuthDisable: unary("Auth/AuthDisable", Empty, HeaderResponse, "auth/disable"),
  AuthStatus: unary("Auth/AuthStatus", Empty, auth.AuthStatusResponse, "auth/status"),
  Authenticate: unary(
    "Auth/Authenticate",
    auth.NameAndPassword,
    auth.AuthenticateResponse,
    "auth/authenticate",
  ),
  UserAdd: unary("Auth/UserAdd", auth.UserAddRequest, HeaderResponse, "auth/user/add"),
  UserGet: unary("Auth/UserGet", auth.NameRef, auth.RolesResponse, "auth/user/get"),
  UserList: unary("Auth/UserList", Empty, auth.UserListResponse, "auth/user/list"),
  UserDelete: unary("Auth/UserDelete", auth.NameRef, HeaderResponse, "auth/user/delete"),
  UserChangePassword: unary(
    "Auth/UserChangePassword",
    auth.UserChangePasswordRequest,
    HeaderResponse,
    "auth/user/changepw",
  ),
  UserGrantRole: unary(
    "Auth/UserGrantRole",
    auth.UserGrantRoleRequest,
    HeaderResponse,
    "auth/user/grant",
  ),
  UserRevokeRole: unary(
    "Auth/UserRevokeRole",
    auth.UserRevokeRoleRequest,
    HeaderResponse,
    "auth/user/revoke",
  ),
  RoleAdd: unary("Auth/RoleAdd", auth.NameRef, HeaderResponse, "auth/role/add"),
  RoleGet: unary("Auth/RoleGet", auth.RoleRef, auth.RoleGetResponse, "auth/role/get"),
  RoleList: unary("Auth/RoleList", Empty, auth.RolesResponse, "auth/role/list"),
  RoleDelete: unary("Auth/RoleDelete", auth.RoleRef, HeaderResponse, "auth/role/delete"),
  RoleGrantPermission: unary(
    "Auth/RoleGrantPermission",
    auth.RoleGrantPermissionRequest,
    HeaderResponse,
    "auth/role/grant",
  ),
  RoleRevokePermission: unary(
    "Auth/RoleRevokePermission",
    auth.RoleRevokePermissionRequest,
    HeaderResponse,
    "auth/role/revoke",
  ),
} as const;
