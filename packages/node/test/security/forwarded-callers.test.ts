import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { issueNodeCertificate } from "@quorate/wire/pki";
import { until } from "@quorate/testkit/eventually";
import { leaderOf } from "../server/local-servers.ts";
import { bytes } from "../server/raw-client.ts";
import { KEY } from "./secure-servers.ts";
import {
  ADMIN,
  ANONYMOUS,
  finalReply,
  getOf,
  putOf,
  replyTo,
  UsersCluster,
  finalReplyCode,
  replyCode,
} from "./users-cluster.ts";

const AS_ADMIN = { type: "ActAs", principal: { kind: "admin" }, address: "10.0.0.1:1" } as const;

async function forwardsForItsCaller(cluster: UsersCluster): Promise<void> {
  await cluster.addUser("ann", { prefixes: ["a/"], password: "secret of ann" });
  const follower = await cluster.follower();
  const client = await cluster.connect(
    await cluster.addUser("bob", { prefixes: ["b/"] }),
    follower,
  );
  client.send({ type: "EnableForwarding" });
  assert.equal(await finalReplyCode(client, putOf("b/1")), "PutReply");
  await finalReply(client, { type: "LeaseGrant", leaseId: "b", session: null, ttlMs: 3_600_000 });
  assert.equal(
    await finalReplyCode(client, { type: "LeaseKeepAlive", leaseId: "b" }),
    "LeaseReply",
  );

  await finalReply(client, { type: "Authenticate", user: "ann", password: "secret of ann" });
  assert.equal(await finalReplyCode(client, putOf("a/1")), "PutReply");
  assert.equal(await finalReplyCode(client, putOf("b/1")), "permissionDenied");
  const all = { key: bytes("a"), rangeEnd: bytes("c"), fromRevision: 0, toRevision: 0, limit: 0 };
  const history = { type: "History", ...all, isOldestFirst: true, cursor: null } as const;
  assert.equal(await finalReplyCode(client, history), "permissionDenied");
  const listed = await cluster.asAdmin(history);
  assert.ok(listed.type === "HistoryReply");
  assert.deepEqual([...new Set(listed.changes.map(({ user }) => user))], ["bob", "ann"]);

  const member = (await leaderOf(cluster.servers)).status().nodeId;
  const reply = await finalReply(client, { type: "Status", member });
  assert.ok(reply.type === "StatusReply");
  assert.deepEqual([reply.status.nodeId, reply.status.keyCount], [member, 0]);
  const admin = await cluster.connect(ADMIN, follower);
  const full = await finalReply(admin, { type: "Status", member });
  assert.ok(full.type === "StatusReply" && full.status.keyCount > 0);

  admin.send({ type: "EnableForwarding" });
  await finalReply(admin, { type: "Compact", session: null, compactRevision: 1 });
  const audited = /accepted Compact .* from the admin at 127\.0\.0\.1 through n\d/u;
  assert.ok(cluster.log.some((line) => audited.test(line)));
}

async function keepsNodeAndUserRightsApart(cluster: UsersCluster): Promise<void> {
  const follower = await cluster.follower();
  const member = (await leaderOf(cluster.servers)).status().nodeId;
  const anonymous = await cluster.connect(ANONYMOUS, follower);
  anonymous.send({ type: "EnableForwarding" });
  assert.equal(await finalReplyCode(anonymous, putOf("a/1")), "unauthenticated");
  assert.equal(await finalReplyCode(anonymous, { type: "Status", member }), "unauthenticated");
  // A user who has the name of a member is still no member, and the other way round.
  const user = await cluster.connect(await cluster.addUser(member, { roles: ["root"] }), follower);
  assert.equal(await finalReplyCode(user, AS_ADMIN), "permissionDenied");
  const node = await cluster.connect(await issueNodeCertificate(KEY, { name: member }), follower);
  assert.equal(await finalReplyCode(node, getOf("a/1")), "permissionDenied");
}

async function catchesUpInOrder(cluster: UsersCluster): Promise<void> {
  const follower = await cluster.follower();
  const resume = await cluster.delayEntries(follower);
  const issued = await cluster.addUser("new", { prefixes: ["n/"] });
  const client = await cluster.connect(issued, follower);
  client.send({ type: "EnableForwarding" });
  const ids = ["1", "2", "3"].map((value) => client.send(putOf("n/1", value)));
  await resume();
  // If the machine is slow, the catch-up or the leader may time out. A final refusal is never right.
  const replies = await Promise.all(ids.map((id) => replyTo(client, id)));
  assert.doesNotMatch(replies.map(replyCode).join(" "), /unauthenticated|permissionDenied/u);
  const revisions = replies.flatMap((reply) => (reply.type === "PutReply" ? [reply.revision] : []));
  assert.deepEqual(
    revisions,
    revisions.toSorted((a, b) => a - b),
  );
  assert.equal(await finalReplyCode(client, putOf("n/1")), "PutReply");
}

async function authorizesReadsAfterBarrier(cluster: UsersCluster): Promise<void> {
  const issued = await cluster.addUser("old", { prefixes: ["o/"] });
  await cluster.settled();
  const follower = await cluster.follower();
  const client = await cluster.connect(issued, follower);
  const resume = await cluster.delayEntries(follower);
  await cluster.change({ kind: "revokeRole", user: "old", role: "old-0" });
  await cluster.asAdmin(putOf("o/1"));
  const read = client.send({ type: "Get", key: bytes("o/1"), consistency: "linearizable" });
  assert.equal(await finalReplyCode(client, { type: "Status" }), "StatusReply");
  await resume();
  assert.notEqual(replyCode(await replyTo(client, read)), "GetReply");
  assert.equal(await finalReplyCode(client, getOf("o/1")), "permissionDenied");
}

async function endsWithMembership(cluster: UsersCluster): Promise<void> {
  const { nodeId: id } = (await cluster.follower()).status();
  const leader = await leaderOf(cluster.servers);
  const node = await cluster.connect(await issueNodeCertificate(KEY, { name: id }), leader);
  assert.equal(await finalReplyCode(node, AS_ADMIN), "AuthenticateReply");
  assert.equal(await finalReplyCode(node, getOf("a/1")), "GetReply");
  const options = { expectedConfigurationIndex: null, force: true, dryRun: false };
  await cluster.asAdmin({ type: "ChangeMembers", change: { kind: "remove", id }, ...options });
  await until("the removal", () => leader.status().members.length === 2);
  assert.equal(await finalReplyCode(node, getOf("a/1")), "notMember");
  assert.equal(await finalReplyCode(node, AS_ADMIN), "permissionDenied");
}

test("followers: whichever node serves a request checks the permissions of the user who sent it", async (t: TestContext) => {
  const cluster = await UsersCluster.start(t, 3, { allowFaults: true });
  await t.test(
    "when a connection logs in as another user, the follower forwards later requests as the new user (security rule 9)",
    () => forwardsForItsCaller(cluster),
  );
  await t.test(
    "a node certificate cannot be used to read keys, and a client cannot obtain a node's privileges (security rule 9)",
    () => keepsNodeAndUserRightsApart(cluster),
  );
  await t.test(
    "a lagging follower accepts a newly added user's requests and keeps their order",
    () => catchesUpInOrder(cluster),
  );
  await t.test(
    "a linearizable read is authorized after the node has applied the log up to the read index (security rule 5)",
    () => authorizesReadsAfterBarrier(cluster),
  );
  await t.test(
    "a removed member can no longer send requests on behalf of a user (security rule 9)",
    () => endsWithMembership(cluster),
  );
});
