/* Measures how long a state machine with a busy queue is unavailable after its leader is killed. */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import type { NodeStatus } from "@quorate/wire";
import { findLeader } from "@quorate/testkit/daemon-cluster";
import { eventually } from "@quorate/testkit/eventually";
import type { LocalNodes } from "./local-nodes.ts";

/** The source that follows `defineStateMachine`. */
export const QUEUE_MACHINE = `({ waiting: [], lastId: 0 })
  .command("add", Number, (state, count) => {
    while (count-- > 0) state.waiting.push({ id: ++state.lastId, name: "job" + state.lastId });
  })
  .command("take", ({ waiting }) => waiting.shift())`;

const WORKERS = 64;
/** A slow failover must give a figure, and not an error. */
const PATIENT = { timeoutMs: 600_000 };
const KILLS_MAX = 10;

/**
 * Yields a row for each kill. Nobody chooses an election's winner, so it goes on until both a follower
 * that has never led and a deposed leader have won.
 */
export async function* measureFailovers(
  nodes: LocalNodes,
  trafficMs: number,
): AsyncGenerator<object> {
  const missing = new Set(["follower", "deposed leader"]);
  const deposed = new Set<string>();
  for (let kills = 0; missing.size > 0; kills++) {
    assert.ok(kills < KILLS_MAX, `no election was won by a ${[...missing].join(" or a ")}`);
    const commandsPerSecond = await withTraffic(nodes, async () => {
      if (kills > 0) deposed.add(await deposeLeader(nodes));
      await sleep(trafficMs);
    });
    const mib = (await nodes.statuses()).map(
      ({ role, residentBytes }) => `${role} ${residentBytes >>> 20}`,
    );
    const { nodeId, pid } = await leaderOf(nodes);
    process.kill(pid, "SIGKILL");
    const [putMs, commandMs] = await Promise.all([
      timeOf(nodes.client.put("k", "v", PATIENT)),
      timeOf(nodes.client.application().apply("add", 1, PATIENT)),
    ]);
    const winner = deposed.has((await leaderOf(nodes)).nodeId) ? "deposed leader" : "follower";
    yield { winner, putMs, commandMs, commandsPerSecond, mib: mib.join(", ") };
    missing.delete(winner);
    deposed.delete(nodeId);
    if (missing.size > 0) await nodes.runAsync("start", nodeId, "--timeout", "60s");
  }
}

/** Adds and takes jobs while `run` runs. Returns commands per second. */
async function withTraffic(nodes: LocalNodes, run: () => Promise<void>): Promise<number> {
  const [queue, ended] = [nodes.client.application(), new AbortController()];
  let count = 0;
  const work = async (): Promise<void> => {
    for (; !ended.signal.aborted; count += 2) {
      await queue.apply("add", 1, PATIENT);
      await queue.apply("take", undefined, PATIENT);
    }
  };
  const workers = Array.from({ length: WORKERS }, work);
  const tookMs = await timeOf(Promise.all([...workers, run().finally(() => ended.abort())]));
  return Math.round((1000 * count) / tookMs);
}

/** Freezes the leader until another leads. Unlike a hand-over, that leaves its commands in flight. */
async function deposeLeader(nodes: LocalNodes): Promise<string> {
  await sleep(1000);
  const { nodeId, pid } = await leaderOf(nodes);
  process.kill(pid, "SIGSTOP");
  try {
    await leaderOf(nodes);
  } finally {
    process.kill(pid, "SIGCONT");
  }
  return nodeId;
}

function leaderOf({ client, endpoints }: LocalNodes): Promise<NodeStatus> {
  return eventually("a leader", async () => {
    const statuses = endpoints.map((one) =>
      client.status(one, { timeoutMs: 1000 }).catch(() => []),
    );
    return findLeader((await Promise.all(statuses)).flat());
  });
}

async function timeOf(promise: Promise<unknown>): Promise<number> {
  const beganMs = performance.now();
  await promise;
  return Math.round(performance.now() - beganMs);
}
