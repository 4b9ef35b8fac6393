import assert from "node:assert/strict";
import { test } from "node:test";
import type { AccessChange } from "@quorate/wire";
import type { TlsMaterial } from "@quorate/wire/net";
import { until } from "@quorate/testkit/eventually";
import { watchOf } from "../limits/request-limits.ts";
import { unconditional, put, times } from "../limits/operations.ts";
import { bytes, type RawClient } from "../server/raw-client.ts";
import {
  ADMIN,
  ANONYMOUS,
  finalReply,
  eventsOf,
  getOf,
  prefix,
  putOf,
  replyTo,
  SUBSCRIBE,
  UsersCluster,
  finalReplyCode,
  replyCode,
} from "./users-cluster.ts";

async function watch(client: RawClient, text: string, startRevision = 0): Promise<number> {
  const reply = await finalReply(client, {
    ...watchOf(bytes(text)),
    ...prefix(text),
    startRevision,
  });
  assert.equal(replyCode(reply), "WatchCreated");
  return reply.requestId;
}

function keysOf({ replies }: RawClient, id: number): string[] {
  return replies
    .filter((reply) => reply.type === "WatchEvents")
    .filter(({ requestId, alsoFor = [] }) => requestId === id || alsoFor.includes(id))
    .flatMap(({ events }) => events.map(({ kv }) => Buffer.from(kv.key).toString()));
}

function received(client: RawClient, id: number, key: string): Promise<string> {
  return client.until(() => keysOf(client, id).find((one) => one === key));
}

function endOf(client: RawClient, id: number): Promise<string> {
  return client.until(
    () =>
      client.replies
        .filter((reply) => reply.type === "ErrorReply")
        .find(({ requestId }) => requestId === id)?.code,
  );
}

/** Commits the change and a put together, so that a node applies both before it sends any event. */
async function changeThenPut(admin: RawClient, change: AccessChange, key: string): Promise<void> {
  const ids = [admin.send({ type: "ChangeAccess", changes: [change] }), admin.send(putOf(key))];
  const replies = await Promise.all(ids.map((id) => replyTo(admin, id)));
  assert.deepEqual(replies.map(replyCode), ["ChangeAccessReply", "PutReply"]);
}

test("when a permission is revoked, watches that depend on it are cancelled and receive no later events (security rule 5)", async (t) => {
  const cluster = await UsersCluster.start(t, 1, { hasKey: true });
  const admin = await cluster.connect(ADMIN);
  const witness = await watch(admin, "a/");
  const removals: Record<string, (user: string, serial: string) => AccessChange> = {
    permission: (user) => ({ kind: "revokePermission", role: `${user}-0`, range: prefix("a/") }),
    reading: (user) => ({
      kind: "grantPermission",
      role: `${user}-0`,
      permission: { type: "write", ...prefix("a/") },
    }),
    grant: (user) => ({ kind: "revokeRole", user, role: `${user}-0` }),
    role: (user) => ({ kind: "deleteRole", role: `${user}-0` }),
    user: (user) => ({ kind: "deleteUser", user }),
    certificate: (user, serial) => ({ kind: "revokeCertificate", user, serial }),
  };
  for (const [user, removal] of Object.entries(removals)) {
    const issued = await cluster.addUser(user, { prefixes: ["a/", "b/"] });
    const client = await cluster.connect(issued);
    // The two on a/ share their messages.
    const [a, sharer, b] = [
      await watch(client, "a/"),
      await watch(client, "a/"),
      await watch(client, "b/"),
    ];
    await finalReply(admin, putOf("a/before"));
    await received(client, sharer, "a/before");
    await changeThenPut(admin, removal(user, issued.record.serial), `a/${user}`);
    await received(admin, witness, `a/${user}`);

    const isGone = user === "user" || user === "certificate";
    const code = isGone ? "unauthenticated" : "permissionDenied";
    assert.deepEqual([await endOf(client, a), await endOf(client, sharer)], [code, code], user);
    await finalReply(admin, putOf("b/after"));
    // Rule 6: the connection's other watch goes on.
    if (isGone) assert.equal(await endOf(client, b), code);
    else await received(client, b, "b/after");
    assert.deepEqual(
      [keysOf(client, a), keysOf(client, sharer)],
      [["a/before"], ["a/before"]],
      user,
    );
    client.close();
  }
});

test("a watch that is catching up receives no events written after its permission was revoked (security rule 5)", async (t) => {
  const cluster = await UsersCluster.start(t, 1);
  const admin = await cluster.connect(ADMIN);
  const client = await cluster.connect(await cluster.addUser("slow", { prefixes: ["a/"] }));
  const puts = times(4, (at) => put(bytes(`a/${at}`), new Uint8Array(250_000)));
  await cluster.asAdmin({ type: "Txn", session: null, transaction: unconditional(...puts) });
  // Together, the events of these watches exceed the socket buffers.
  client.connection.pauseReading();
  const ids = times(40, (at) => {
    const range = { key: bytes("a/"), rangeEnd: bytes(`a/z${at}`) };
    return client.send({ ...watchOf(range.key), ...range, startRevision: 1 });
  });
  await until("the watches", () => cluster.first.status().watches === ids.length);
  await changeThenPut(admin, { kind: "revokeRole", user: "slow", role: "slow-0" }, "a/later");
  client.connection.resumeReading();

  for (const id of ids) assert.equal(await endOf(client, id), "permissionDenied");
  await finalReply(client, { type: "Status" });
  const keys = ids.flatMap((id) => keysOf(client, id));
  assert.ok(keys.length < ids.length * puts.length, "some were still behind");
  assert.ok(!keys.includes("a/later"));
});

test("enabling authentication ends an anonymous client's streams and refuses its further requests (security rule 5)", async (t) => {
  const cluster = await UsersCluster.start(t, 1, {}, ["requireTls"]);
  const admin = await cluster.connect(ADMIN);
  const user = await cluster.connect(await cluster.addUser("shop", { prefixes: ["a/"] }));
  const anonymous = await cluster.connect(ANONYMOUS);
  const [kept, ended] = [await watch(user, "a/"), await watch(anonymous, "a/")];
  const { requestId: subscription } = await finalReply(anonymous, SUBSCRIBE);
  await changeThenPut(admin, { kind: "enableAuth" }, "a/later");

  await received(user, kept, "a/later");
  assert.equal(await endOf(anonymous, ended), "unauthenticated");
  assert.equal(await endOf(anonymous, subscription), "unauthenticated");
  assert.equal(await finalReplyCode(anonymous, getOf("a/later", "stale")), "unauthenticated");
  assert.deepEqual(keysOf(anonymous, ended), []);
  assert.ok(eventsOf(anonymous).every(({ details }) => details["change"] !== "enableAuth"));

  await cluster.change({ kind: "disableAuth" });
  assert.equal(await finalReplyCode(anonymous, getOf("a/later")), "GetReply");
});

test("a stream keeps running as the user who opened it, even if another user logs in on the same connection (security rule 6)", async (t) => {
  const cluster = await UsersCluster.start(t, 1);
  const admin = await cluster.connect(ADMIN);
  await cluster.addUser("ann", { prefixes: ["a/"], password: "first" });
  const bob: TlsMaterial = await cluster.addUser("bob", { prefixes: ["b/"], roles: ["monitor"] });
  const client = await cluster.connect(bob);
  const ofBob = await watch(client, "b/");
  const { requestId: subscription } = await finalReply(client, SUBSCRIBE);
  await finalReply(client, { type: "Authenticate", user: "ann", password: "first" });
  const ofAnn = await watch(client, "a/");
  assert.equal(
    await finalReplyCode(client, { ...watchOf(bytes("b/")), ...prefix("b/") }),
    "permissionDenied",
  );

  await changeThenPut(admin, { kind: "addRole", role: "unrelated" }, "a/1");
  await received(client, ofAnn, "a/1");
  await changeThenPut(admin, { kind: "setPassword", user: "ann", password: "second" }, "a/2");
  assert.equal(await endOf(client, ofAnn), "unauthenticated");
  await changeThenPut(admin, { kind: "revokeRole", user: "bob", role: "monitor" }, "b/1");
  assert.equal(await endOf(client, subscription), "permissionDenied");
  await received(client, ofBob, "b/1");
  assert.deepEqual(keysOf(client, ofAnn), ["a/1"]);
});

test("a partitioned node allows a user's stale reads until it learns that access was revoked (security rule 5)", async (t) => {
  const settings = { allowFaults: true, snapshotLogBytes: 16_384, trailingEntries: 1 };
  const cluster = await UsersCluster.start(t, 3, settings);
  const shop = await cluster.addUser("shop", { prefixes: ["a/", "b/"] });
  await cluster.asAdmin(putOf("a/1", "old"));
  await cluster.settled();
  const behind = await cluster.follower();
  const client = await cluster.connect(shop, behind);
  const [a, b] = [await watch(client, "a/"), await watch(client, "b/")];
  await cluster.isolate(behind);
  await cluster.change({ kind: "revokeRole", user: "shop", role: "shop-0" });
  await cluster.asAdmin(putOf("a/1", "new"));
  const late = await cluster.connect(await cluster.addUser("late", { prefixes: ["a/"] }), behind);

  const stale = await finalReply(client, getOf("a/1", "stale"));
  assert.deepEqual(stale.type === "GetReply" && stale.found?.value, bytes("old"));
  assert.notEqual(replyCode(await cluster.hurry(client.ask(getOf("a/1")))), "GetReply");
  // Not final, so that the client tries another node.
  assert.equal(replyCode(await cluster.hurry(late.ask(getOf("a/1", "stale")))), "behind");

  const others = cluster.servers.filter((server) => server !== behind);
  await until("the log to be compacted", async () => {
    await cluster.asAdmin(putOf("filler", "x".repeat(16_384)));
    const needed = behind.status().lastLogIndex + 1;
    return others.every((server) => server.status().firstLogIndex > needed);
  });
  await cluster.isolate(behind, false);
  assert.equal(await cluster.hurry(endOf(client, a)), "permissionDenied");
  assert.ok(cluster.log.some((line) => line.includes('"event":"snapshotInstalled"')));
  await cluster.asAdmin(putOf("b/1"));
  await received(client, b, "b/1");
  assert.deepEqual(keysOf(client, a), []);
  assert.equal(await finalReplyCode(late, getOf("a/1", "stale")), "GetReply");
});
