import assert from "node:assert/strict";
import { test } from "node:test";
import { RAFT_DEFAULTS, type RaftView } from "../../src/raft/index.ts";
import { silentLogger } from "../../src/reports/log.ts";
import type { NodeIdentity } from "../../src/reports/node-status.ts";
import { Telemetry } from "../../src/reports/telemetry.ts";
import { Bench, TICK_MS } from "../driver/driver-bench.ts";
import { Trio } from "../driver/trio.ts";

const HEARTBEAT_MS = RAFT_DEFAULTS.heartbeatTicks * TICK_MS;
/** Ends just after an idle report, so that the next one cannot make a test pass. */
const IDLE_AT_MS = 4060;

/** Listens to a node's telemetry, and keeps the node's state at each notification. */
class Viewer {
  readonly seen: RaftView[] = [];
  readonly id: string;
  readonly node: Bench;
  readonly telemetry: Telemetry;

  constructor(id: string, node: Bench, identity: Partial<NodeIdentity> = {}) {
    const { driver, process: clock } = node;
    this.id = id;
    this.node = node;
    this.telemetry = new Telemetry({
      identity: { nodeId: id, heartbeatIntervalMs: HEARTBEAT_MS, ...identity } as NodeIdentity,
      directory: node.storage,
      driver,
      clock,
      log: silentLogger(),
      wallMs: () => clock.nowMs(),
      meter: undefined,
    });
    node.observers.push(this.telemetry.eventSource, this.telemetry);
    this.telemetry.addListener({
      onStateChanged: () => this.seen.push(driver.view()),
      onEvents: () => undefined,
    });
  }

  assertShows(...fields: (keyof RaftView)[]): void {
    // The driver publishes its state at the end of the turn.
    this.node.runFor(0.001);
    const view = this.node.driver.view();
    for (const field of fields) assert.equal(this.seen.at(-1)?.[field], view[field], field);
  }
}

function idleTrio(identity?: Partial<NodeIdentity>): {
  trio: Trio;
  all: Viewer[];
  leader: Viewer;
  followers: Viewer[];
} {
  const trio = new Trio();
  const all = [...trio.nodes].map(([id, node]) => new Viewer(id, node, identity));
  trio.runFor(IDLE_AT_MS);
  for (const { seen } of all) seen.length = 0;
  const leader = all.find(({ node }) => node === trio.leader);
  assert.ok(leader !== undefined);
  return { trio, all, leader, followers: all.filter((one) => one !== leader) };
}

test("an idle node reports its status twice a second", () => {
  const { trio, all } = idleTrio();
  trio.runFor(3000);
  for (const { seen } of all) assert.equal(seen.length, 6);
});

test("an idle node of a slow cluster reports its timers at every heartbeat", () => {
  const { trio, all } = idleTrio({ messageDelayMs: 1000 });
  trio.runFor(3000);
  for (const { seen } of all) assert.ok(seen.length >= 3000 / HEARTBEAT_MS);
});

test("idle nodes report a write at once", () => {
  const { trio, all } = idleTrio();
  trio.leader.put("v");
  for (const forMs of [3, HEARTBEAT_MS]) {
    trio.runFor(forMs);
    for (const one of all) one.assertShows("lastLogIndex", "commitIndex");
  }
});

test("an idle single node reports a write at once", () => {
  const node = new Bench(["n1"]);
  const viewer = new Viewer("n1", node);
  node.leadAlone();
  node.runToPersist();
  node.storage.finish();
  node.runFor(IDLE_AT_MS - node.process.nowMs());
  const outcomes = node.put("v");
  node.runToPersist();
  viewer.assertShows("lastLogIndex");
  node.storage.finish();
  node.runFor(1);
  assert.equal(outcomes[0]?.kind, "applied");
  viewer.assertShows("commitIndex", "lastApplied");
});

test("idle nodes report a killed leader and each vote at once", () => {
  const { trio, leader, followers } = idleTrio();
  trio.cutOff.add(leader.id);
  for (const { node } of followers) node.transport.handlers?.onPeerDown(leader.id, true);
  trio.runFor(TICK_MS);
  for (let ms = 0; ms < 400; ms++) {
    trio.runFor(1);
    for (const one of followers) one.assertShows("role", "leaderId", "currentTerm", "votedFor");
  }
  assert.ok(followers.some(({ seen }) => seen.at(-1)?.role === "leader"));
});

test("an idle follower of a silent leader reports its timer as it runs down", () => {
  const { trio, leader, followers } = idleTrio();
  trio.cutOff.add(leader.id);
  trio.runFor(0.75 * RAFT_DEFAULTS.electionTicks * TICK_MS);
  for (const one of followers) one.assertShows("electionTicksLeft");
});

for (const note of ["noteRead", "noteFailure"] as const) {
  test(`an idle node reports its counters by the next heartbeat (${note})`, () => {
    const { trio, leader } = idleTrio();
    leader.telemetry[note]();
    trio.runFor(HEARTBEAT_MS);
    assert.ok(leader.seen.length > 0);
  });
}
