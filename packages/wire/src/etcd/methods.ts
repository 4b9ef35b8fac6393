import type { Message } from "./message.ts";
import * as auth from "./messages/auth.ts";
import * as cluster from "./messages/cluster.ts";
import { Empty, HeaderResponse } from "./messages/shared.ts";
import * as concurrency from "./messages/concurrency.ts";
import { HealthCheckRequest, HealthCheckResponse } from "./messages/health.ts";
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

function methodFactory<Kind extends MethodKind>(kind: Kind) {
  return <Request, Response>(
    request: Message<Request>,
    response: Message<Response>,
    ...routes: string[]
  ): Method<Request, Response, Kind> => ({ kind, path: "", routes, request, response });
}

/** Gives each method of the service `name` its gRPC path. */
function withServicePaths<const Table extends Record<string, object>>(
  name: string,
  methods: Table,
): Table {
  const entries = Object.entries(methods);
  return Object.fromEntries(
    entries.map(([key, method]) => [key, { ...method, path: `/${name}/${key}` }]),
  ) as Table;
}

const unary = methodFactory("unary");
const serverStream = methodFactory("serverStream");
const bidirectional = methodFactory("bidirectional");

export const METHODS = {
  ...withServicePaths("etcdserverpb.KV", {
    Range: unary(kv.RangeRequest, kv.RangeResponse, "kv/range"),
    RangeStream: serverStream(kv.RangeRequest, kv.RangeStreamResponse),
    Put: unary(kv.PutRequest, kv.PutResponse, "kv/put"),
    DeleteRange: unary(kv.DeleteRangeRequest, kv.DeleteRangeResponse, "kv/deleterange"),
    Txn: unary(kv.TxnRequest, kv.TxnResponse, "kv/txn"),
    Compact: unary(kv.CompactionRequest, HeaderResponse, "kv/compaction"),
  }),
  ...withServicePaths("etcdserverpb.Watch", {
    Watch: bidirectional(watch.WatchRequest, watch.WatchResponse, "watch"),
  }),
  ...withServicePaths("etcdserverpb.Lease", {
    LeaseGrant: unary(lease.LeaseGrantRequest, lease.LeaseGrantResponse, "lease/grant"),
    LeaseRevoke: unary(lease.LeaseRef, HeaderResponse, "lease/revoke", "kv/lease/revoke"),
    LeaseKeepAlive: bidirectional(lease.LeaseRef, lease.LeaseKeepAliveResponse, "lease/keepalive"),
    LeaseTimeToLive: unary(
      lease.LeaseTimeToLiveRequest,
      lease.LeaseTimeToLiveResponse,
      "lease/timetolive",
      "kv/lease/timetolive",
    ),
    LeaseLeases: unary(Empty, lease.LeaseLeasesResponse, "lease/leases", "kv/lease/leases"),
  }),
  ...withServicePaths("v3lockpb.Lock", {
    Lock: unary(concurrency.LockRequest, concurrency.LockResponse, "lock/lock"),
    Unlock: unary(concurrency.UnlockRequest, HeaderResponse, "lock/unlock"),
  }),
  ...withServicePaths("v3electionpb.Election", {
    Campaign: unary(concurrency.CampaignRequest, concurrency.CampaignResponse, "election/campaign"),
    Proclaim: unary(concurrency.ProclaimRequest, HeaderResponse, "election/proclaim"),
    Leader: unary(concurrency.LeaderRequest, concurrency.LeaderResponse, "election/leader"),
    Observe: serverStream(
      concurrency.LeaderRequest,
      concurrency.LeaderResponse,
      "election/observe",
    ),
    Resign: unary(concurrency.ResignRequest, HeaderResponse, "election/resign"),
  }),
  ...withServicePaths("etcdserverpb.Cluster", {
    MemberAdd: unary(cluster.MemberAddRequest, cluster.MemberAddResponse, "cluster/member/add"),
    MemberRemove: unary(cluster.MemberRef, cluster.MembersResponse, "cluster/member/remove"),
    MemberUpdate: unary(
      cluster.MemberUpdateRequest,
      cluster.MembersResponse,
      "cluster/member/update",
    ),
    MemberList: unary(cluster.MemberListRequest, cluster.MembersResponse, "cluster/member/list"),
    MemberPromote: unary(cluster.MemberRef, cluster.MembersResponse, "cluster/member/promote"),
  }),
  ...withServicePaths("etcdserverpb.Maintenance", {
    Alarm: unary(maintenance.AlarmRequest, maintenance.AlarmResponse, "maintenance/alarm"),
    Status: unary(Empty, maintenance.StatusResponse, "maintenance/status"),
    Defragment: unary(Empty, HeaderResponse, "maintenance/defragment"),
    Hash: unary(Empty, maintenance.HashResponse, "maintenance/hash"),
    HashKV: unary(maintenance.HashKvRequest, maintenance.HashKvResponse, "maintenance/hashkv"),
    Snapshot: serverStream(Empty, maintenance.SnapshotResponse, "maintenance/snapshot"),
    MoveLeader: unary(
      maintenance.MoveLeaderRequest,
      HeaderResponse,
      "maintenance/transfer-leadership",
    ),
    Downgrade: unary(
      maintenance.DowngradeRequest,
      maintenance.DowngradeResponse,
      "maintenance/downgrade",
    ),
  }),
  ...withServicePaths("etcdserverpb.Auth", {
    AuthEnable: unary(Empty, HeaderResponse, "auth/enable"),
    AuthDisable: unary(Empty, HeaderResponse, "auth/disable"),
    AuthStatus: unary(Empty, auth.AuthStatusResponse, "auth/status"),
    Authenticate: unary(auth.NameAndPassword, auth.AuthenticateResponse, "auth/authenticate"),
    UserAdd: unary(auth.UserAddRequest, HeaderResponse, "auth/user/add"),
    UserGet: unary(auth.NameRef, auth.RolesResponse, "auth/user/get"),
    UserList: unary(Empty, auth.UserListResponse, "auth/user/list"),
    UserDelete: unary(auth.NameRef, HeaderResponse, "auth/user/delete"),
    UserChangePassword: unary(auth.UserChangePasswordRequest, HeaderResponse, "auth/user/changepw"),
    UserGrantRole: unary(auth.UserGrantRoleRequest, HeaderResponse, "auth/user/grant"),
    UserRevokeRole: unary(auth.UserRevokeRoleRequest, HeaderResponse, "auth/user/revoke"),
    RoleAdd: unary(auth.NameRef, HeaderResponse, "auth/role/add"),
    RoleGet: unary(auth.RoleRef, auth.RoleGetResponse, "auth/role/get"),
    RoleList: unary(Empty, auth.RolesResponse, "auth/role/list"),
    RoleDelete: unary(auth.RoleRef, HeaderResponse, "auth/role/delete"),
    RoleGrantPermission: unary(auth.RoleGrantPermissionRequest, HeaderResponse, "auth/role/grant"),
    RoleRevokePermission: unary(
      auth.RoleRevokePermissionRequest,
      HeaderResponse,
      "auth/role/revoke",
    ),
  }),
  // gRPC's standard health service. Its methods `Check` and `Watch` are prefixed with `Health` in
  // this table, because etcd also has a `Watch`.
  HealthCheck: {
    ...unary(HealthCheckRequest, HealthCheckResponse),
    path: "/grpc.health.v1.Health/Check",
  },
  HealthWatch: {
    ...serverStream(HealthCheckRequest, HealthCheckResponse),
    path: "/grpc.health.v1.Health/Watch",
  },
} as const;
