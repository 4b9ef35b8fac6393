import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { dialerFor } from "@quorate/client/credentials";
import { clientHello } from "@quorate/wire";
import { systemStack } from "@quorate/wire/net";
import { applyRecovery, planRecovery } from "@quorate/wire/recovery";
import { eventually, until } from "@quorate/testkit/eventually";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import type { RunningNode } from "../../src/embedding/index.ts";
import { startCluster, startNode } from "../../src/embedding/index.ts";
import { Lines } from "../kv/lines-application.ts";
import { EmbeddedMembers, FREQUENT_SNAPSHOTS, LONG_TIMEOUT, send } from "./embedded-members.ts";

const settings = FREQUENT_SNAPSHOTS;

for (const end of ["finishes", "is stopped"]) {
  test(`a member reports no state hash and is not caught up while it loads a streamed snapshot (the load ${end})`, async (t) => {
    const members = await EmbeddedMembers.prepare(t, 3);
    const start = (id: string, application = new Lines()): Promise<RunningNode> =>
      members.start(id, { settings }, (options) => startNode({ ...options, application }));
    const [model, late] = [new Lines(), new Lines()];
    const [a, b, first] = await Promise.all([start("a", model), start("b"), start("c")]);
    await first.caughtUp();
    await first.stop();
    await until("the logs to be cut", async () => {
      await send(a, 3, 3000);
      return [a, b].every((node) => node.status().firstLogIndex > first.status().lastLogIndex + 8);
    });
    const gate = Promise.withResolvers<void>();
    late.pause = () => gate.promise;
    let c = await start("c", late);
    await until("the load", () => late.isLoading);
    if (end === "finishes") {
      // As the leader it could not apply the commands below, so it must yield.
      await eventually("c to lead", () => a.client.moveLeader("c", LONG_TIMEOUT).catch(() => null));
      await send(a, 1, 1);
    }
    const seen = c.caughtUp().then(
      () => late.isLoading,
      () => "refused",
    );
    await send(a, 2, 1);
    const { applicationHash } = c.status();
    if (end === "is stopped") {
      void c.stop();
      await seen;
    }
    gate.resolve();
    assert.deepEqual([applicationHash, await seen], [null, end === "finishes" ? false : "refused"]);
    if (end === "is stopped") {
      await c.stop();
      assert.deepEqual([late.isLoading, c.failure], [false, null]);
      c = await start("c", late);
    }
    await Promise.all([a.caughtUp(), c.caughtUp()]);
    assert.deepEqual(late.lines, model.lines);
  });
}

test("streaming snapshots: chunked application state survives a quorum recovery, a backup and a restore", async (t) => {
  const made: Lines[] = [];
  const application = (): Lines => made[made.push(new Lines()) - 1] as Lines;
  await using cluster = await startCluster({ size: 2, application, settings });
  const { client, nodes, endpoints } = cluster;
  const lines = ["a", "b", "c", "d", "e"].map((letter) => letter.repeat(300_000));
  for (const line of lines) await client.apply(line, LONG_TIMEOUT);
  await until("a snapshot", () => nodes.every((node) => node.status().firstLogIndex > 3));
  const restoreFrom = join(temporaryFolder(t), "backup");
  await client.saveBackup(restoreFrom, LONG_TIMEOUT);

  await nodes[1]?.stop();
  const admin = {
    stack: systemStack,
    dialer: dialerFor({}),
    hello: clientHello("test", "test"),
    endpoints,
    ...LONG_TIMEOUT,
  };
  const { plan } = await eventually("a plan", () => planRecovery(admin).catch(() => null));
  await applyRecovery({ ...admin, planId: plan.id, lost: ["n2"], wallMs: () => 0 });
  await nodes[0]?.caughtUp();
  assert.deepEqual(made[0]?.lines, lines);

  await using restored = await startCluster({ size: 1, application, restoreFrom });
  await restored.nodes[0]?.caughtUp();
  assert.deepEqual(made.at(-1)?.lines, lines);
});
