import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { until } from "@quorate/testkit/eventually";
import { MemoryBudget } from "../../src/budget/memory-budget.ts";
import type { QuorateServer } from "../../src/server/server.ts";
import { AccessControl } from "../../src/service/access/access-control.ts";
import { leaderOf } from "../server/local-servers.ts";
import { ADMIN, ANONYMOUS, getOf, putOf, UsersCluster, finalReplyCode } from "./users-cluster.ts";

const LOGIN = { type: "Authenticate", user: "ann", password: "right" } as const;

/** A server does not expose its budget, so this sees which one gets a new connection. */
async function budgetOf(
  t: TestContext,
  cluster: UsersCluster,
  server: QuorateServer,
): Promise<MemoryBudget> {
  const { mock } = t.mock.method(MemoryBudget.prototype, "openAccount");
  await finalReplyCode(await cluster.connect(ADMIN, server), { type: "Status" });
  const budget = mock.calls.at(-1)?.this;
  mock.restore();
  assert.ok(budget instanceof MemoryBudget);
  return budget;
}

/** Gives ann her whole share of connections, until the returned function is called. */
function fillShare(budget: MemoryBudget, share = 5 / 8): () => void {
  const account = budget.openAccount({ kind: "user", name: "user ann" }, assert.fail);
  account.charge("connections", budget.authenticatedPool.capacityBytes * share);
  return () => account.close();
}

test("the per-user memory limit applies both to direct logins and to connections forwarded by a follower", async (t) => {
  const cluster = await UsersCluster.start(t, 3);
  const ann = await cluster.addUser("ann", { prefixes: ["a/"], password: "right" });
  await cluster.settled();
  const [leader, follower] = [await leaderOf(cluster.servers), await cluster.follower()];
  const budget = await budgetOf(t, cluster, leader);

  await t.test(
    "a login that would exceed the per-user memory limit is refused, and existing connections stay open",
    async () => {
      const early = await cluster.connect(ANONYMOUS, leader);
      assert.equal(await finalReplyCode(early, LOGIN), "AuthenticateReply");
      const free = fillShare(budget);
      const late = await cluster.connect(ANONYMOUS, leader);
      const [refusal, again] = await Promise.all([late.ask(LOGIN), early.ask(LOGIN)]).finally(free);
      assert.equal(again.type, "AuthenticateReply");
      assert.ok(refusal.type === "ErrorReply");
      assert.equal(refusal.code, "overloaded");
      assert.match(refusal.message, /another connection of user ann/u);
      assert.equal(await finalReplyCode(late, getOf("a/1")), "unauthenticated");
      assert.equal(await finalReplyCode(late, LOGIN), "AuthenticateReply");
    },
  );

  await t.test(
    "the leader accepts a forwarded put when the user is at the per-user memory limit but not far above it",
    async () => {
      const client = await cluster.connect(ann, follower);
      client.send({ type: "EnableForwarding" });
      assert.equal(
        await finalReplyCode(client, putOf("a/0")).finally(fillShare(budget)),
        "PutReply",
      );
    },
  );

  await t.test(
    "a forwarded put is refused and not applied when its user is far above the per-user memory limit",
    async () => {
      const client = await cluster.connect(ann, follower);
      client.send({ type: "EnableForwarding" });
      const { revision } = leader.status();
      const refusal = await client.ask(putOf("a/1")).finally(fillShare(budget, 3 / 4));
      assert.ok(refusal.type === "ErrorReply");
      assert.deepEqual([refusal.code, refusal.outcome], ["overloaded", "notApplied"]);
      const reply = await client.ask(putOf("a/2"));
      assert.equal(reply.type === "PutReply" && reply.revision, revision + 1);
    },
  );

  await t.test(
    "a request counts against its user's memory limit while it waits for a permission check",
    async () => {
      const { usage } = (await budgetOf(t, cluster, follower)).authenticatedPool;
      const client = await cluster.connect(ann, follower);
      const { mock } = t.mock.method(AccessControl.prototype, "catchUp");
      const value = "x".repeat(500_000);
      let heldBytes = 0;
      mock.mockImplementationOnce(
        (done) =>
          void setImmediate(() => {
            heldBytes = usage.requests;
            done(true);
          }),
      );
      assert.equal(await finalReplyCode(client, putOf("forbidden", value)), "permissionDenied");
      assert.ok(heldBytes >= value.length, `${heldBytes} bytes`);
      await until("its release", () => usage.requests === 0);
    },
  );
});
