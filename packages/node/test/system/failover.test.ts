import assert from "node:assert/strict";
import { test } from "node:test";
import { QuorateClient } from "@quorate/client/lib";
import { findLeader } from "@quorate/testkit/daemon-cluster";
import { eventually, GENEROUS_MS } from "@quorate/testkit/eventually";
import { Daemons } from "@quorate/testkit/daemons";
import { realTimeMs } from "@quorate/testkit/real-time";
import { scaled } from "@quorate/testkit/scale";
import { Writer } from "./writer.ts";

const KILLS = scaled(2, 20);
const LAG_MAX = 50;

/** Waits until all nodes are up and close to the leader's log, under writes. */
async function allCaughtUp(cluster: Daemons): Promise<void> {
  await eventually("all nodes to catch up", async () => {
    const statuses = await cluster.statuses();
    const leader = findLeader(statuses);
    if (leader === null || statuses.length < cluster.nodes.length) return null;
    const isLevel = leader.peers.every(
      ({ matchIndex }) => leader.lastLogIndex - (matchIndex ?? 0) <= LAG_MAX,
    );
    return isLevel ? true : null;
  });
}

// Rules: 61
test(`failover: no acknowledged write is lost when the leader is killed ${KILLS} times under load`, async (t) => {
  const cluster = await Daemons.start(t, { size: 3 });
  const client = new QuorateClient({
    endpoints: cluster.endpoints,
    clientName: "writer",
    timeoutMs: GENEROUS_MS,
  });
  t.after(() => client.close());
  const writer = new Writer(client);
  t.after(() => writer.stop());

  const gapsMs: number[] = [];
  for (let kill = 0; kill < KILLS; kill += 1) {
    await allCaughtUp(cluster);
    const before = writer.acknowledged.length;
    await eventually("writes before the kill", () =>
      writer.acknowledged.length >= before + 50 ? true : null,
    );
    const leader = await cluster.waitForLeader();
    const killedAtMs = realTimeMs();
    await leader.terminate();
    const atKill = writer.acknowledged.length;
    await eventually("writes after the kill", () =>
      writer.acknowledged.length >= atKill + 20 ? true : null,
    );
    gapsMs.push(writer.longestGapSince(killedAtMs));
    leader.launch();
  }
  await writer.stop();
  await cluster.waitForConvergence();

  const sorted = gapsMs.toSorted((a, b) => a - b);
  const median = sorted[Math.floor(sorted.length / 2)] ?? 0;
  t.diagnostic(
    `gap in acknowledged writes over ${KILLS} kills: median ${median.toFixed(0)} ms, ` +
      `min ${sorted[0]?.toFixed(0)} ms, max ${sorted.at(-1)?.toFixed(0)} ms; ` +
      `${writer.acknowledged.length} acknowledged, ${writer.unknown} unknown`,
  );
  const lost = await writer.lost(client);
  assert.deepEqual(lost, [], "acknowledged writes are lost");
  assert.ok(writer.unknown <= KILLS, `one writer has at most one write in flight at each kill`);
});
