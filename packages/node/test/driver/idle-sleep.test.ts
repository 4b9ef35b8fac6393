import assert from "node:assert/strict";
import { test } from "node:test";
import type { NodeId } from "@quorate/wire";
import { SeededRandom } from "@quorate/wire/random";
import type { CreateCore } from "../../src/driver/raft-driver.ts";
import { RAFT_DEFAULTS, RaftCore } from "../../src/raft/index.ts";
import { NodeTrace, type TraceLine } from "../../src/trace/node-trace.ts";
import { TICK_MS } from "./driver-bench.ts";
import { IDS, Trio } from "./trio.ts";

const HEARTBEAT_MS = RAFT_DEFAULTS.heartbeatTicks * TICK_MS;

/** A core that lets its driver skip no tick. */
class SleeplessCore extends RaftCore {
  override get quietTicks(): number {
    return 0;
  }
}

function toggle(set: Set<NodeId>, id: NodeId): void {
  if (!set.delete(id)) set.add(id);
}

/** Idle periods with one request or fault between them. */
function recordRun(seed: number, createCore?: CreateCore): string[] {
  const trio = new Trio(createCore);
  const random = new SeededRandom(`idle ${seed}`);
  for (let round = 0; round < 25; round++) {
    trio.runFor(1 + random.below(500));
    const id = IDS[random.below(3)] ?? "n1";
    const node = trio.nodes.get(id);
    const note = (outcome: unknown): void => trio.note(outcome);
    const crash = (): void => {
      trio.cutOff.add(id);
      for (const other of trio.nodes.values()) other.transport.handlers?.onPeerDown(id, true);
    };
    const actions = [
      () => node?.driver.readIndex(note),
      () => node?.driver.transferLeadership(null, note),
      () => node?.put("v"),
      () => toggle(trio.cutOff, id),
      () => toggle(trio.stalledDisks, id),
      crash,
      () => trio.cutOff.clear(),
      () => trio.stalledDisks.clear(),
    ];
    actions[random.below(actions.length)]?.();
  }
  return trio.history;
}

test("idle nodes behave the same whether or not they skip timer ticks", () => {
  for (let seed = 1; seed <= 8; seed++) {
    const sleepless = recordRun(seed, (...given) => new SleeplessCore(...given));
    assert.ok(sleepless.length > 100);
    assert.deepEqual(recordRun(seed), sleepless, `seed ${seed}`);
  }
});

test("in an idle cluster, the leader wakes once per heartbeat, and the followers' timers never fire", () => {
  const trio = new Trio();
  trio.runFor(2000);
  const nodes = [...trio.nodes.values()];
  for (const node of nodes) node.firedTimers = 0;
  trio.runFor(1000);
  assert.deepEqual(
    nodes.map(({ firedTimers }) => firedTimers),
    nodes.map((node) => (node === trio.leader ? 1000 / HEARTBEAT_MS : 0)),
  );
});

test("after a write, a follower's timer fires only to store the commit index", () => {
  const trio = new Trio();
  trio.runFor(2000);
  const followers = [...trio.nodes.values()].filter((node) => node !== trio.leader);
  for (const node of followers) node.firedTimers = 0;
  trio.leader.put("v");
  trio.runFor(1000);
  for (const { firedTimers } of followers) assert.ok(firedTimers <= 3, `${firedTimers} timers`);
});

test("when an idle node runs timer ticks late, its trace records the time at which each tick was due", () => {
  const traces: NodeTrace[] = [];
  let nodes: Trio["nodes"] | undefined = undefined;
  const trio = new Trio((...given) => {
    const { nodeId } = given[0];
    const wallMs = (): number => nodes?.get(nodeId)?.process.nowMs() ?? 0;
    const trace = new NodeTrace({ nodeId, bootId: "b", wallMs });
    traces.push(trace);
    return trace.createCore(...given);
  });
  nodes = trio.nodes;
  trio.runFor(2000);
  for (const trace of traces) {
    const { rows } = JSON.parse(Buffer.from(trace.encodeAllPages()).toString()) as TraceLine;
    let ticks = 0;
    for (const [at, [kind]] of rows.entries()) {
      if (kind !== "tick") continue;
      ticks += 1;
      const before = rows[at - 1];
      if (before?.[0] === "time") assert.equal(before[1], ticks * TICK_MS);
    }
    assert.ok(ticks >= (2000 - 2 * HEARTBEAT_MS) / TICK_MS, `only ${ticks} ticks`);
  }
});
