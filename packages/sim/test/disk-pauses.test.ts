import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "@quorate/wire/random";
import { runExclusively } from "../src/campaign/guarded-run.ts";
import { DiskFaultHarness } from "../src/guards/disk-fault-harness.ts";
import { Testbed } from "../src/machine/testbed.ts";

// Members are numbered from the leader. Timeouts are the defaults.
for (const [title, plan] of [
  ["the leader's disk", { paused: [0], pauseMs: 990, slowestMs: 100 }],
  ["a follower's disk", { paused: [1], pauseMs: 990, slowestMs: 100 }],
  ["all disks", { paused: [0, 1, 2], pauseMs: 990, slowestMs: 1100 }],
  [
    "the leader's disk, with a member down",
    { paused: [0], down: 2, pauseMs: 990, slowestMs: 1100 },
  ],
  [
    "a follower's disk, with a member down",
    { paused: [1], down: 2, pauseMs: 990, slowestMs: 1100 },
  ],
  ["the leader's disk", { paused: [0], pauseMs: 5000, slowestMs: 300, isReplaced: true }],
] as const) {
  const isReplaced = "isReplaced" in plan;
  test(`disk pauses: ${plan.pauseMs} ms of ${title}: ${isReplaced ? "an" : "no"} election, and no failed put`, async () => {
    const testbed = new Testbed(new SeededRandom(title), null, {});
    await runExclusively(testbed.promiseLoop, async () => {
      const harness = new DiskFaultHarness(testbed);
      harness.cluster.start();
      await harness.requireHealthy();
      if ("down" in plan) harness.leaderAndFollowers[plan.down].crash();
      await testbed.runFor(1000);
      await harness.requireSuccess("a put", harness.client.put("flag", ""));
      const termOfLeader = () => harness.cluster.leader?.status()?.currentTerm;
      for (let pauses = 0; pauses < 2; pauses++) {
        const [term, members] = [termOfLeader(), harness.leaderAndFollowers];
        for (const at of plan.paused) members[at].stallDisk(plan.pauseMs);
        for (const endMs = testbed.nowMs + plan.pauseMs + 500; testbed.nowMs < endMs;) {
          await harness.awaitWithin("a put", harness.client.put("flag", ""), plan.slowestMs);
          await testbed.runFor(20);
        }
        assert.equal(termOfLeader() !== term, isReplaced);
      }
    });
  });
}
