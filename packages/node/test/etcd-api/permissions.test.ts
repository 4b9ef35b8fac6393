import assert from "node:assert/strict";
import { test } from "node:test";
import type { Init, MethodName, RequestOf } from "@quorate/wire/etcd";
import { EtcdClient, EtcdError, METHODS } from "@quorate/wire/etcd";
import { Policy } from "../../src/service/access/policy.ts";
import { ALLOWED, callersOf } from "../security/permission-table.ts";
import { ADMIN, UsersCluster } from "../security/users-cluster.ts";

const key = Buffer.from("k");
const LEASE = "7f";
/** No member, user, role or revision of these exists, so an allowed call changes nothing. */
const id = "1";
const [name, role] = ["nobody", "nothing"];
const leader = { name: key, key, rev: 1_000_000, lease: LEASE };

/** A row of the table, all of several rows, everybody, or everybody but a node. */
type Need = keyof typeof ALLOWED | readonly (keyof typeof ALLOWED)[] | "open" | "anyClient";

/** The native request whose permission each method needs. A new method does not compile without one. */
const CALLS: { readonly [Name in MethodName]: readonly [Need, Init<RequestOf<Name>>] } = {
  Range: ["Range", { key }],
  RangeStream: ["Range", { key }],
  Put: ["Put", { key, lease: LEASE }],
  DeleteRange: ["Delete", { key }],
  Txn: ["Txn", { compare: [{ key }], success: [{ requestRange: { key } }] }],
  Compact: ["Compact", { revision: 1_000_000 }],
  Watch: ["Watch", { createRequest: { key } }],
  LeaseGrant: ["LeaseGrant", { id: LEASE, ttl: 3600 }],
  LeaseKeepAlive: ["LeaseKeepAlive", { id: LEASE }],
  LeaseTimeToLive: ["LeaseTimeToLive", { id: LEASE, keys: true }],
  LeaseLeases: ["Leases", {}],
  LeaseRevoke: ["LeaseRevoke", { id: LEASE }],
  // These use the keys under `k/`.
  Lock: [["Put", "Range"], { name: key, lease: "dead" }],
  Campaign: [["Put", "Range"], { name: key, lease: "dead" }],
  Leader: ["Range", { name: key }],
  Observe: ["Watch", { name: Buffer.from("k/held") }],
  Unlock: ["Delete", { key: Buffer.from("k/none") }],
  Proclaim: [["Put", "Range"], { leader }],
  Resign: [["Delete", "Range"], { leader }],
  MemberList: ["Status", {}],
  MemberAdd: ["ChangeMembers", {}],
  MemberRemove: ["ChangeMembers", { id }],
  MemberUpdate: ["ChangeMembers", { id }],
  MemberPromote: ["ChangeMembers", { id }],
  Status: ["Status", {}],
  Alarm: ["Status", {}],
  Defragment: ["MoveLeader", {}],
  Downgrade: ["MoveLeader", {}],
  Hash: ["Measure", {}],
  // It reads every key, as only the role `backup` may.
  HashKV: ["OpenBackup", {}],
  Snapshot: ["OpenBackup", {}],
  MoveLeader: ["MoveLeader", { targetId: id }],
  AuthStatus: ["anyClient", {}],
  Authenticate: ["open", { name }],
  HealthCheck: ["open", {}],
  HealthWatch: ["open", {}],
  AuthEnable: ["ChangeAccess", {}],
  AuthDisable: ["ChangeAccess", {}],
  UserAdd: ["ChangeAccess", { name: "plain", options: { noPassword: true } }],
  UserGet: ["ChangeAccess", { name }],
  UserList: ["ChangeAccess", {}],
  UserDelete: ["ChangeAccess", { name }],
  UserChangePassword: ["ChangeAccess", { name }],
  UserGrantRole: ["ChangeAccess", { user: name, role }],
  UserRevokeRole: ["ChangeAccess", { name, role }],
  RoleAdd: ["ChangeAccess", { name: "root" }],
  RoleGet: ["ChangeAccess", { role }],
  RoleList: ["ChangeAccess", {}],
  RoleDelete: ["ChangeAccess", { role }],
  RoleGrantPermission: ["ChangeAccess", { name: "root", perm: { key } }],
  RoleRevokePermission: ["ChangeAccess", { role, key }],
};

const NAMES = Object.keys(METHODS) as MethodName[];
const REFUSAL = /etcdserver: (permission denied|user name is empty|invalid auth token)$/u;

/** etcd's text if the call is refused. Otherwise `allowed`, whether or not it succeeds. */
async function accessResult(
  client: EtcdClient,
  method: MethodName,
  request: Init<RequestOf<MethodName>> = CALLS[method][1],
): Promise<string> {
  const call = client.stream(method);
  if (METHODS[method].kind === "bidirectional") call.send(request);
  else call.end(request);
  let text = "";
  try {
    const response = await call.next();
    if (response !== null && "cancelReason" in response) text = response.cancelReason;
  } catch (error) {
    assert.ok(error instanceof EtcdError);
    assert.doesNotMatch(error.message, /internal|unknown method|timed out/iu, method);
    text = error.message;
  }
  call.cancel();
  return REFUSAL.exec(text)?.[1] ?? "allowed";
}

test("the etcd API enforces user permissions", async (t) => {
  const cluster = await UsersCluster.start(t, 1, { hasKey: true, etcdListen: "0" });
  const endpoint = cluster.first.etcdAddress ?? "";
  const callers = await callersOf(cluster);
  const permission = {
    type: "readwrite",
    key: Buffer.from("k/"),
    rangeEnd: Buffer.from("k0"),
  } as const;
  await cluster.change({ kind: "grantPermission", role: "k", permission });
  using admin = new EtcdClient(endpoint, { tls: ADMIN });
  await admin.call("Put", { key: Buffer.from("k/held/1") });
  const attachKey = async (): Promise<void> => {
    await accessResult(admin, "LeaseGrant");
    await admin.call("Put", { key, lease: LEASE });
  };

  await t.test(
    "each etcd method requires the same permission as the equivalent native request",
    async () => {
      for (const [caller, tls] of callers) {
        using client = new EtcdClient(endpoint, { tls });
        const refusal = caller === "anonymous" ? "user name is empty" : "permission denied";
        const isRoot = caller === "root" || caller === "admin";
        const isNode = caller === "member" || caller === "stranger";
        await attachKey();
        for (const method of NAMES) {
          const [need] = CALLS[method];
          const isAllowed =
            need === "open" ||
            (need === "anyClient"
              ? !isNode
              : isRoot || [need].flat().every((type) => ALLOWED[type].includes(caller)));
          const found = await accessResult(client, method);
          assert.equal(found, isAllowed ? "allowed" : refusal, `${method} from ${caller}`);
          if (!isAllowed) continue;
          if (method === "AuthDisable") await admin.call("AuthEnable", {});
          if (method === "DeleteRange" || method === "LeaseRevoke") await attachKey();
        }
      }
    },
  );

  await t.test(
    "a user cannot bypass key permissions through prev_kv, leases, compares or nested transactions",
    async () => {
      const tls = await cluster.addUser("blind");
      const other = Buffer.from("other");
      await admin.call("RoleAdd", { name: "blind" });
      await admin.call("RoleGrantPermission", { name: "blind", perm: { permType: 1, key: other } });
      await admin.call("UserGrantRole", { user: "blind", role: "blind" });
      using blind = new EtcdClient(endpoint, { tls });
      using writer = new EtcdClient(endpoint, { tls: callers.get("writer") ?? {} });
      const nested = { failure: [{ requestTxn: { success: [{ requestPut: { key: other } }] } }] };
      assert.equal(await accessResult(blind, "Put", { key: other }), "allowed");
      const found = [
        await accessResult(blind, "Put", { key: other, prevKv: true }),
        await accessResult(blind, "Put", { key: other, lease: LEASE }),
        await accessResult(blind, "DeleteRange", { key: other, prevKv: true }),
        await accessResult(blind, "Txn", { compare: [{ key: other }] }),
        await accessResult(blind, "Txn", {
          success: [{ requestPut: { key: other, prevKv: true } }],
        }),
        await accessResult(writer, "Txn", nested),
        await accessResult(writer, "Txn", { failure: [{ requestRange: { key: other } }] }),
        await accessResult(writer, "Txn", {
          compare: [{ key }],
          failure: [{ requestTxn: { compare: [{ key: other }] } }],
        }),
        await accessResult(writer, "RangeStream", { key, rangeEnd: Buffer.of(0) }),
        await accessResult(writer, "Range", { key, rangeEnd: Buffer.of(0), countOnly: true }),
        await accessResult(writer, "Watch", { createRequest: { key, rangeEnd: Buffer.of(0) } }),
        await accessResult(writer, "Alarm", { action: 2 }),
      ];
      assert.deepEqual(
        found,
        found.map(() => "permission denied"),
      );
      assert.deepEqual((await blind.call("UserGet", { name: "blind" })).roles, ["blind"]);
      assert.equal((await blind.call("RoleGet", { role: "blind" })).perm.length, 1);
    },
  );

  await t.test(
    "a permission can be granted and revoked on a range whose start key is one zero byte over the key length limit",
    async () => {
      const tls = await cluster.addUser("pager");
      const longest = "p".repeat(4096);
      const prefix = { key: Buffer.from(longest), rangeEnd: Buffer.from(`${longest.slice(1)}q`) };
      const later = { key: Buffer.from(`${"r".repeat(4096)}\0`), rangeEnd: Buffer.from("s") };
      await admin.call("RoleAdd", { name: "pager" });
      await admin.call("UserGrantRole", { user: "pager", role: "pager" });
      for (const perm of [prefix, later]) {
        await admin.call("RoleGrantPermission", { name: "pager", perm });
      }
      using pager = new EtcdClient(endpoint, { tls });
      await pager.call("Range", { ...prefix, key: Buffer.from(`${longest}\0`) });
      await pager.call("Range", later);
      await admin.call("RoleRevokePermission", { role: "pager", ...later });
      assert.equal(await accessResult(pager, "Range", later), "permission denied");
    },
  );

  await t.test(
    "every etcd method except the health checks goes through the access policy",
    async (subtest) => {
      subtest.mock.method(Policy.prototype, "authorize", () => ({ code: "permissionDenied" }));
      for (const method of NAMES.filter((one) => !one.startsWith("Health"))) {
        assert.equal(await accessResult(admin, method), "permission denied", method);
      }
      assert.equal(await accessResult(admin, "Txn", {}), "permission denied");
    },
  );
});
