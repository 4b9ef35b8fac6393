import assert from "node:assert/strict";
import { test } from "node:test";
import { etcdIdOf } from "@quorate/node/internal/api/etcd/ids";
import type { Init, MethodName, RequestOf, ResponseOf } from "@quorate/wire/etcd";
import { Code, EtcdError } from "@quorate/wire/etcd";
import { SeededRandom } from "@quorate/wire/random";
import { runExclusively } from "../src/campaign/guarded-run.ts";
import { FrontEnd } from "../src/etcd/front-end.ts";
import { SimCall } from "../src/etcd/sim-call.ts";
import { deviceOf, DiskFaultHarness, MIB } from "../src/guards/disk-fault-harness.ts";
import type { SimNode } from "../src/machine/sim-node.ts";
import { Testbed } from "../src/machine/testbed.ts";

const name = Buffer.from("job");

function simulate(title: string, scenario: (harness: DiskFaultHarness) => Promise<void>): void {
  test(title, async () => {
    const testbed = new Testbed(new SeededRandom(title), null, {});
    await runExclusively(testbed.promiseLoop, async () => {
      const harness = new DiskFaultHarness(testbed);
      harness.cluster.start();
      await harness.requireHealthy();
      await harness.testbed.runFor(1000);
      await scenario(harness);
    });
  });
}

async function call<Name extends MethodName>(
  { servingNode }: SimNode,
  method: Name,
  request: Init<RequestOf<Name>>,
): Promise<ResponseOf<Name>> {
  assert.ok(servingNode !== null);
  const connection = new FrontEnd(servingNode).connect("user");
  const reply = await new SimCall(connection, null).unary(method, request);
  if (reply instanceof EtcdError) throw reply;
  return reply;
}

async function stall(harness: DiskFaultHarness, node: SimNode, forMs: number): Promise<void> {
  node.stallDisk(forMs);
  for (let count = 0; count < 100; count++) {
    await harness.requireSuccess("a put", harness.client.put("flag", ""));
  }
  await harness.testbed.runFor(5000);
  const read = harness.awaitWithin("a read", call(node, "Range", { key: name }), 100);
  await assert.rejects(read, { code: Code.unavailable, message: /another endpoint/u });
}

for (const [when, stallMs] of [
  ["during", 50_000],
  ["after", 10_000],
] as const) {
  simulate(
    `stuck member: waiters for a lock get it in order ${when} the stall`,
    async (harness) => {
      const [leader, follower] = harness.leaderAndFollowers;
      let { key } = await harness.awaitWithin("a lock", call(leader, "Lock", { name }));
      let granted = 0;
      const wait = () => call(follower, "Lock", { name }).finally(() => (granted += 1));
      const early = wait();
      await harness.testbed.runFor(500);
      await stall(harness, follower, stallMs);
      for (const [place, waiter] of [early, wait()].entries()) {
        await harness.testbed.runFor(12_000);
        assert.equal(granted, place);
        await harness.awaitWithin("an unlock", call(follower, "Unlock", { key }));
        ({ key } = await harness.awaitWithin("the next lock", waiter, 1500));
      }
    },
  );
}

simulate(
  "stuck member: elections and read-only transactions see the newest state",
  async (harness) => {
    const [, follower] = harness.leaderAndFollowers;
    const ask: typeof call = (...args) => harness.awaitWithin("a reply", call(...args), 1000);
    await stall(harness, follower, 50_000);
    const { leader } = await ask(follower, "Campaign", { name, value: Buffer.alloc(8192) });
    assert.ok(leader !== null);
    assert.equal((await ask(follower, "Leader", { name })).kv?.value.length, 8192);
    const { responses } = await ask(follower, "Txn", {
      success: [{ requestRange: { key: leader.key } }],
    });
    assert.equal(responses[0]?.responseRange?.count, 1);
    await ask(follower, "Proclaim", { leader, value: Buffer.alloc(8193) });
    await assert.rejects(ask(follower, "Leader", { name }), /another endpoint/u);
  },
);

for (const fault of ["down", "stalled"]) {
  simulate(
    `moveLeader: writes go on while the target is ${fault}, and it leads once it is back`,
    async (harness) => {
      const { client, testbed } = harness;
      const [, target] = harness.leaderAndFollowers;
      if (fault === "down") target.crash();
      else target.stallDisk(5000);
      await harness.requireSuccess("a put", client.put("flag", ""));
      const refused = assert.rejects(client.moveLeader(target.id), { outcome: "notApplied" });
      for (let count = 0; count < 20; count++) {
        await harness.awaitWithin("a put", client.put("flag", ""), 60);
        await testbed.runFor(20);
      }
      await harness.awaitWithin("the refusal", refused);
      if (fault === "down") target.start();
      await testbed.runFor(5000);
      target.stallDisk(80);
      await harness.requireSuccess("a put", client.put("flag", ""));
      const { leaderId } = await harness.requireSuccess("a transfer", client.moveLeader(target.id));
      assert.equal(leaderId, target.id);
    },
  );
}

for (const [title, backlog, intervalMs, expected] of [
  ["leads after a pause if writes fill the link", 10, 100, { isMoved: true, isPaused: true }],
  ["leads without a pause under a light load", 20, 1500, { isMoved: true, isPaused: false }],
  ["causes no pause if it is too far behind", 200, 100, { isMoved: false, isPaused: false }],
] as const) {
  simulate(`moveLeader: a target on a slow link ${title}`, async (harness) => {
    const { client, testbed } = harness;
    const [leader, target] = harness.leaderAndFollowers;
    testbed.streams.links.limit(target.id, { down: { bytesPerMs: 500, delayUs: 1000 } });
    const put = () => harness.requireSuccess("a put", client.put("data", new Uint8Array(80_000)));
    for (let count = 0; count < backlog; count++) await put();
    const seen = { isMoved: null as boolean | null, isPaused: false };
    client.moveLeader(target.id, { timeoutMs: 30_000 }).then(
      () => (seen.isMoved = true),
      () => (seen.isMoved = false),
    );
    while (seen.isMoved === null) {
      const startMs = testbed.nowMs;
      await put();
      seen.isPaused ||= testbed.nowMs - startMs > 1000;
      await testbed.runFor(intervalMs);
    }
    assert.deepEqual(seen, expected);
    assert.equal(harness.cluster.leader?.id, (expected.isMoved ? target : leader).id);
  });
}

simulate(
  "MoveLeader: etcd's client may repeat only a transfer that stopped no writes",
  async (harness) => {
    const [leader, target] = harness.leaderAndFollowers;
    const targetId = etcdIdOf(leader.status()?.clusterId ?? "", target.id);
    harness.testbed.partition(target.id, [leader.id]);
    for (const [code, message] of [
      [Code.failedPrecondition, /has not taken over.*still may/u],
      [Code.unavailable, /did not take over/u],
    ] as const) {
      const moved = harness.awaitWithin("a reply", call(leader, "MoveLeader", { targetId }));
      await assert.rejects(moved, { code, message });
    }
  },
);

simulate("slow snapshot: a burst of 31 MiB does not wait for it", async (harness) => {
  await harness.requireSuccess("a load", harness.write("data/", MIB));
  for (const node of harness.leaderAndFollowers) {
    deviceOf(node).bytesPerMs.snapshots = 10;
    node.servingNode?.assembly.driver.takeSnapshot();
  }
  await harness.awaitWithin("the burst", harness.write("burst/", 31 * MIB), 5000);
  assert.notEqual(harness.cluster.leader?.servingNode?.assembly.driver.logGrowth ?? null, null);
});
