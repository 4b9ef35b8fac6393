import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { after, test } from "node:test";
import { connect } from "node:tls";
import { Code, EtcdClient } from "@quorate/wire/etcd";
import { issueUserCertificate } from "@quorate/wire/pki";
import { until } from "@quorate/testkit/eventually";
import { adminOf, connectWith, KEY, withKey } from "../security/secure-servers.ts";
import { finalReply } from "../security/users-cluster.ts";
import { startEtcdCluster } from "./etcd-cluster.ts";

const cluster = await startEtcdCluster({
  configure: (config) => ({ ...withKey(config, KEY, true), etcdAdvertise: "db.example:2379" }),
});
after(() => cluster.stop());

const ADMIN = adminOf(KEY);
const INVALID_TOKEN = { code: Code.unauthenticated, message: "etcdserver: invalid auth token" };
const key = Buffer.from("shop/a");

function createClient(index: number, tls: typeof ADMIN = { ca: ADMIN.ca }): EtcdClient {
  const client = new EtcdClient(cluster.endpoints[index % 3] ?? "", { tls });
  after(() => client.close());
  return client;
}

async function addShopper(admin: EtcdClient, name: string): Promise<void> {
  await admin.call("UserAdd", { name, password: "first" });
  await admin.call("UserGrantRole", { user: name, role: "shop" });
}

test("users and roles can be changed through a follower, and invalid changes fail with etcd's error messages", async () => {
  const admin = createClient((await cluster.leader()) + 1, ADMIN);
  await admin.call("RoleAdd", { name: "shop" });
  const perm = { permType: 2, key: Buffer.from("shop/"), rangeEnd: Buffer.from("shop0") };
  await admin.call("RoleGrantPermission", { name: "shop", perm });
  await addShopper(admin, "alice");
  await admin.call("UserAdd", { name: "root", options: { noPassword: true } });
  await admin.call("UserGrantRole", { user: "root", role: "root" });
  assert.deepEqual(
    (await admin.call("RoleGet", { role: "shop" })).perm.map((one) => ({ ...one })),
    [perm],
  );
  assert.deepEqual((await admin.call("RoleList", {})).roles, ["root", "shop"]);
  assert.deepEqual((await admin.call("UserList", {})).users, ["alice", "root"]);
  const reversed = { ...perm, rangeEnd: Buffer.from("a") };
  for (const [send, text] of [
    [() => admin.call("UserAdd", { password: "p" }), "user name is empty"],
    [() => admin.call("RoleAdd", { name: "shop" }), "role name already exists"],
    [() => admin.call("UserDelete", { name: "no such" }), "user name not found"],
    [() => admin.call("UserDelete", { name: "root" }), "invalid auth management"],
    [() => admin.call("UserRevokeRole", { name: "root", role: "root" }), "invalid auth management"],
    [
      () => admin.call("UserRevokeRole", { name: "root", role: "shop" }),
      "role is not granted to the user",
    ],
    [() => admin.call("RoleGrantPermission", { name: "shop" }), "permission not given"],
    [
      () => admin.call("RoleGrantPermission", { name: "shop", perm: reversed }),
      "invalid auth management",
    ],
    [
      () => admin.call("RoleRevokePermission", { role: "shop", key }),
      "permission is not granted to the role",
    ],
    [
      () => createClient(0).authenticate("alice", "wrong"),
      "authentication failed, invalid user ID or password",
    ],
  ] as const) {
    await assert.rejects(send(), { message: `etcdserver: ${text}` });
  }
  await assert.rejects(admin.call("UserAdd", { name: "bob", hashedPassword: "x" }), /bcrypt/u);
  assert.equal((await createClient(0).call("AuthStatus", {})).enabled, true);
});

test("an auth token takes precedence over the client certificate in identifying the user", async () => {
  const client = createClient(0, ADMIN);
  await client.authenticate("alice", "first");
  await assert.rejects(client.call("UserList", {}), { code: Code.permissionDenied });
  client.token = "expired.7";
  await assert.rejects(client.call("UserList", {}), INVALID_TOKEN);
  // Clients log in again with the old token in the metadata.
  assert.notEqual(
    (await client.call("Authenticate", { name: "alice", password: "first" })).token,
    "",
  );
  client.token = null;
  assert.equal((await client.call("UserList", {})).users.length, 2);
  const unknown = createClient(0, await issueUserCertificate(KEY, { name: "alice" }));
  await assert.rejects(unknown.call("Range", { key }), { code: Code.permissionDenied });
});

test("a password change cancels the user's watches and invalidates their old tokens", async () => {
  const [admin, bob] = [createClient(0, ADMIN), createClient(1)];
  await addShopper(admin, "bob");
  await bob.authenticate("bob", "first");
  const watch = bob.stream("Watch");
  watch.send({ createRequest: { key } });
  assert.equal((await watch.next())?.created, true);
  await admin.call("RoleAdd", { name: "unrelated" });
  await bob.call("Put", { key });
  assert.equal((await watch.next())?.events.length, 1);

  await admin.call("UserChangePassword", { name: "bob", password: "second" });
  await admin.call("Put", { key });
  const last = await watch.next();
  assert.deepEqual([last?.canceled, last?.events], [true, []]);
  await assert.rejects(bob.call("Range", { key }), INVALID_TOKEN);
  await admin.call("UserDelete", { name: "bob" });
  await addShopper(admin, "bob");
  await assert.rejects(bob.call("Put", { key }), INVALID_TOKEN);
  await bob.authenticate("bob", "first");
  await bob.call("Put", { key });
});

test("key history records the user who made a write, whichever member forwarded the write", async (t) => {
  const named = Buffer.from("shop/named");
  for (const index of [0, 1, 2]) {
    const client = createClient(index, ADMIN);
    await client.call("Put", { key: named });
    await client.authenticate("alice", "first");
    await client.call("DeleteRange", { key: named });
  }
  const native = await connectWith(cluster.servers[0] ?? assert.fail(), ADMIN);
  t.after(() => native.close());
  const whole = { fromRevision: 0, toRevision: 0, limit: 0, isOldestFirst: true, cursor: null };
  const reply = await finalReply(native, {
    type: "History",
    key: named,
    rangeEnd: Buffer.of(),
    ...whole,
  });
  assert.ok(reply.type === "HistoryReply");
  assert.equal(reply.changes.map(({ user }) => user).join(), Array(3).fill("(admin),alice").join());
});

test("a node's certificate is valid for localhost and for the host advertised to etcd clients", async () => {
  const [host, port] = (cluster.endpoints[0] ?? "").split(":");
  const socket = connect({ host, port: Number(port), ca: ADMIN.ca });
  await once(socket, "secureConnect");
  const certificate = new X509Certificate(socket.getPeerCertificate().raw);
  socket.destroy();
  for (const name of ["db.example", "localhost"]) assert.equal(certificate.checkHost(name), name);
  const { members } = await createClient(0, ADMIN).call("MemberList", {});
  assert.deepEqual(members[0]?.clientUrls, ["https://db.example:2379"]);
});

test("an auth token survives its issuer's crash, but not its issuer's removal from the cluster", async () => {
  await createClient(0, ADMIN).call("UserGrantRole", { user: "alice", role: "operator" });
  const leader = await cluster.leader();
  const first = createClient(leader);
  await first.authenticate("alice", "first");
  const id = (await first.call("Status", {})).header?.memberId ?? null;
  await cluster.halt(leader);
  for (const other of [createClient(leader + 1), createClient(leader + 2)]) {
    other.token = first.token;
    const { header } = await other.call("Put", { key });
    const read = await other.call("Range", { key });
    assert.equal(read.kvs[0]?.modRevision, header?.revision);
  }
  const last = createClient(await cluster.leader());
  last.token = first.token;
  assert.equal((await last.call("MemberRemove", { id })).members.length, 2);
  const isRefused = (): Promise<boolean> =>
    last.call("Range", { key }).then(
      () => false,
      (error: Error) => error.message === INVALID_TOKEN.message,
    );
  await until("the token to end", isRefused);
});
