import assert from "node:assert/strict";
import { test } from "node:test";
import { QuorateClient } from "@quorate/client/lib";
import { eventually } from "@quorate/testkit/eventually";
import { Daemons } from "@quorate/testkit/daemons";
import { realTimeMs } from "@quorate/testkit/real-time";
import { percentile, scaled } from "@quorate/testkit/scale";
import { Load } from "./load.ts";

const MISSED = scaled(2500, 200_000);
const VALUE = Buffer.alloc(64, "v");
const CATCH_UP_TIMEOUT_MS = 120_000;

/**
 * If the leader keeps all the missed entries, it sends the log. If it keeps only a few, it sends a
 * snapshot.
 */
for (const way of ["log", "snapshot"] as const) {
  test(`catch-up: a follower that missed ${MISSED} writes catches up by ${way} while the leader keeps serving`, async (t) => {
    const bytes = way === "log" ? 1024 * 1024 * 1024 : scaled(128, 256) * 1024;
    const flags = ["--snapshot-log-bytes", String(bytes)];
    const window = way === "log" ? [] : ["--trailing-entries", "10"];
    const cluster = await Daemons.start(t, { size: 3, flags: [...flags, ...window] });
    const client = new QuorateClient({ endpoints: cluster.endpoints, clientName: "load" });
    t.after(() => client.close());
    const stopped = cluster.otherThan(await cluster.waitForLeader());
    await stopped.terminate("SIGTERM");

    const keyOf = (number: number): string => `key-${number % 5000}`;
    await new Load(client, { writers: 256, count: MISSED, keyOf, value: VALUE }).done();
    const light = { writers: 4, keyOf, value: VALUE, pauseMs: scaled(10, 0) };
    const calm = new Load(client, { ...light, count: scaled(300, 1500) });
    await calm.done();
    // On a busy machine the heavy load may have caused an election.
    const leader = await cluster.waitForLeader();
    const target = (await cluster.status(leader)).lastLogIndex;
    const memoryBefore = (await cluster.status(leader)).residentBytes;
    const during = new Load(client, { ...light, count: Infinity });
    const beganMs = realTimeMs();
    stopped.launch();
    const ways = new Set<string>();
    await eventually(
      `${stopped.id} to catch up`,
      async () => {
        const peer = (await cluster.currentLeaderStatus())?.peers.find(
          ({ id }) => id === stopped.id,
        );
        if (peer?.replication !== undefined && peer.replication !== null) {
          ways.add(peer.replication);
        }
        return (peer?.matchIndex ?? 0) >= target ? true : null;
      },
      CATCH_UP_TIMEOUT_MS,
    );
    const tookMs = realTimeMs() - beganMs;
    await during.stop();
    await cluster.waitForConvergence();
    const own = await cluster.status(stopped);
    assert.equal(own.snapshotIndex > 0, way === "snapshot", `snapshot at ${own.snapshotIndex}`);
    assert.equal(during.failed, 0, "writes failed while a follower caught up");
    assert.equal(await cluster.waitForLeader(), leader, "the leader was deposed");
    const grown = (await cluster.status(leader)).residentBytes - memoryBefore;
    t.diagnostic(
      `${MISSED} writes in ${(tookMs / 1000).toFixed(1)} s ` +
        `(${Math.round((MISSED / tookMs) * 1000)} a second, the process's start included); ` +
        `write p99 ${percentile(calm.latenciesMs, 0.99).toFixed(1)} ms before, ` +
        `${percentile(during.latenciesMs, 0.99).toFixed(1)} ms meanwhile, ` +
        `max ${percentile(during.latenciesMs, 1).toFixed(0)} ms, of ${during.latenciesMs.length}; ` +
        `the leader grew by ${Math.round(grown / 1024 / 1024)} MiB; seen: ${[...ways].join(", ")}`,
    );
  });
}
