import assert from "node:assert/strict";
import { test } from "node:test";
import type { Hello, NodeId, RaftMessage } from "@quorate/wire";
import { FRAGMENTS_CAPABILITY } from "@quorate/wire";
import { listen } from "@quorate/wire/net";
import { SeededRandom } from "@quorate/wire/random";
import type { SimProcess } from "../../../sim/src/machine/sim-process.ts";
import { CHUNK_MAX_BYTES } from "../../src/driver/snapshot-transfer.ts";
import { SNAPSHOT_CONNECTION_CAPABILITY } from "../../src/transport/inbound.ts";
import { PEER_LINK_DEFAULTS, TcpTransport } from "../../src/transport/tcp-transport.ts";
import { SimulatedNetwork } from "../harness/simulated-network.ts";
import { clientHello } from "../server/raw-client.ts";
import { SnapshotCluster } from "./snapshot-cluster.ts";

const MIB = 1024 * 1024;

interface Link {
  readonly bytesPerMs: number;
  readonly roundTripMs: number;
}

const LONG: Link = { bytesPerMs: 125_000, roundTripMs: 60 };
/** 4 Mbit/s. */
const THIN: Link = { bytesPerMs: 500, roundTripMs: 60 };

interface Conditions {
  readonly snapshotMib: number;
  /** The leader's uplink, which all followers share. */
  readonly link: Link;
  readonly receiverCount?: number;
  /** The duration of a receiver's write, by its number. */
  readonly writeMs?: (count: number) => number;
  /** The receivers announce no window, so the leader uses its smallest. */
  readonly hasNoWindow?: boolean;
}

/** Drivers with real transports in simulated time. The receivers need the leader's snapshot. */
class CatchUp extends SimulatedNetwork {
  readonly cluster: SnapshotCluster;
  readonly receivers: readonly NodeId[];
  leader: NodeId = "";
  sentChunks = 0;
  /** The most chunks that were ever unacknowledged by one receiver. */
  deepestWindow = 0;
  readonly #conditions: Conditions;

  constructor(conditions: Conditions) {
    super();
    this.#conditions = conditions;
    const { receiverCount = 1 } = conditions;
    const ids = Array.from({ length: 2 * receiverCount + 1 }, (_, at) => `n${at + 1}`);
    this.receivers = ids.slice(-receiverCount);
    this.cluster = new SnapshotCluster(ids, {
      network: this,
      raft: { trailingEntries: 1 },
      snapshotLogBytes: 1000,
      bytesPerSecond: 64 * MIB,
    });
  }

  static async start(conditions: Conditions): Promise<CatchUp> {
    const scene = new CatchUp(conditions);
    const { cluster, receivers } = scene;
    const { snapshotMib, link, writeMs = () => 0.2 } = conditions;
    const majority = cluster.ids.filter((id) => !receivers.includes(id));
    const state = Buffer.alloc(snapshotMib * MIB - 1000, "state");
    for (const id of majority) cluster.start(id).machine.tape = state;
    await scene.run(1000);
    scene.leader = cluster.leader();
    cluster.write(1, 1000);
    await scene.run(1000);
    scene.setLink(link);
    let writes = 0;
    cluster.fileDelayUs = (id) => (receivers.includes(id) ? 1000 * writeMs(++writes) : 200);
    for (const id of receivers) cluster.start(id);
    return scene;
  }

  setLink({ bytesPerMs, roundTripMs }: Link): void {
    const limit = { bytesPerMs, delayUs: roundTripMs * 500 };
    this.streams.links.limit(this.leader, { up: limit, down: limit });
  }

  /** Runs until every receiver has stored `mib`. The leader must keep its term and its followers. */
  async untilStored(mib: number): Promise<void> {
    const { driver } = this.cluster.life(this.leader);
    const { currentTerm } = driver.view();
    const pending = new Set(this.receivers);
    const hasHeard = new Set<NodeId>();
    for (const startMs = this.nowMs; pending.size > 0; await this.run(10)) {
      assert.ok(this.nowMs - startMs < 60_000, "the transfer is stuck");
      assert.deepEqual([driver.view().role, driver.view().currentTerm], ["leader", currentTerm]);
      for (const [id, { driver: member }] of this.cluster.lives) {
        if (member.view().leaderId !== null) hasHeard.add(id);
        else assert.ok(!hasHeard.has(id), `${id} lost its leader`);
        const { receiving, index } = member.snapshotStatus();
        if (index > 0 || (receiving?.bytes ?? 0) >= mib * MIB) pending.delete(id);
      }
    }
  }

  /** Runs until every receiver has the leader's state, and returns how long the transfer took. */
  async finish(): Promise<number> {
    const startMs = this.nowMs;
    await this.untilStored(this.#conditions.snapshotMib);
    const tookMs = this.nowMs - startMs;
    this.cluster.fileDelayUs = () => 200;
    for (const id of this.receivers) this.cluster.runUntilEqual(id);
    return tookMs;
  }

  transportOf(id: NodeId, process: SimProcess): TcpTransport {
    const stack = this.stackOf(id, process);
    const helloTo = (to: NodeId, isBulk: boolean): Hello => {
      const bulk = isBulk ? [SNAPSHOT_CONNECTION_CAPABILITY] : [];
      const capabilities = [FRAGMENTS_CAPABILITY, ...bulk];
      return clientHello({
        role: "peer",
        clusterId: "test",
        from: id,
        incarnation: id,
        bootNumber: 1,
        to,
        capabilities,
      });
    };
    const others = this.cluster.ids.filter((other) => other !== id);
    const transport = new TcpTransport({
      peers: others.map((other) => ({ id: other, address: `${other}:1` })),
      helloTo,
      limits: PEER_LINK_DEFAULTS,
      clock: process,
      stack,
      random: new SeededRandom(id),
      onRefused: (_peer, { message }) => assert.fail(message),
      filter: { admits: () => true, outbound: (message, to) => this.#outbound(message, to) },
    });
    void listen({
      host: id,
      port: 1,
      connectionsMax: 20,
      helloTimeoutMs: 5000,
      stack,
      accept: ({ from }) => helloTo(from, false),
      onConnection: (connection) => transport.accept(connection),
    });
    return transport;
  }

  #outbound(message: RaftMessage, to: NodeId): RaftMessage {
    if (message.type === "InstallSnapshot" && message.data.length > 0) {
      const { sending } = this.cluster.life(this.leader).driver.snapshotStatus();
      const unacknowledged = message.offset + message.data.length - (sending.get(to)?.bytes ?? 0);
      this.deepestWindow = Math.max(this.deepestWindow, unacknowledged / CHUNK_MAX_BYTES);
      this.sentChunks += 1;
    }
    const { hasNoWindow = false } = this.#conditions;
    if (message.type !== "InstallSnapshotReply" || !hasNoWindow) return message;
    const { windowBytes: _, ...oldReply } = message;
    return oldReply;
  }
}

/** Runs a transfer, and compares its duration with that of a window of two chunks. */
async function compare(conditions: Conditions): Promise<{ scene: CatchUp; share: number }> {
  const old = await CatchUp.start({ ...conditions, hasNoWindow: true });
  const oldMs = await old.finish();
  assert.equal(old.deepestWindow, 2, "a follower that announces no window may drop a deeper one");
  const scene = await CatchUp.start(conditions);
  const ms = await scene.finish();
  return { scene, share: ms / oldMs };
}

test("snapshot window: a transfer fills a long link", async () => {
  const { scene, share } = await compare({ snapshotMib: 32, link: LONG });
  assert.ok(share < 0.4, `${share}`);
  assert.deepEqual([scene.deepestWindow, scene.sentChunks], [16, 4 * 32]);
});

test("snapshot window: two distant followers catch up at once, and get each chunk once", async () => {
  const { scene, share } = await compare({ snapshotMib: 16, link: LONG, receiverCount: 2 });
  assert.ok(share < 0.7, `${share}`);
  assert.equal(scene.sentChunks, 2 * 4 * 16);
});

for (const receiverCount of [1, 2]) {
  test(`snapshot window: nothing piles up before a thin link with ${receiverCount} receivers`, async () => {
    const { scene, share } = await compare({ snapshotMib: 3, link: THIN, receiverCount });
    assert.ok(share <= 1, `${share}`);
    assert.deepEqual([scene.deepestWindow, scene.sentChunks], [2, receiverCount * 4 * 3]);
  });
}

test("snapshot window: a disk that is slower than the link drops no chunk", async () => {
  const { scene, share } = await compare({ snapshotMib: 16, link: LONG, writeMs: () => 15 });
  assert.ok(share < 0.8, `${share}`);
  assert.ok(scene.deepestWindow > 8, `${scene.deepestWindow}`);
  assert.equal(scene.sentChunks, 4 * 16);
});

for (const [disk, writeMs] of [
  ["is slow", () => 100],
  ["outlasts the retransmission timeout in every sync", (count) => (count % 8 === 0 ? 400 : 0.2)],
] satisfies [string, (count: number) => number][]) {
  for (const link of [LONG, { bytesPerMs: 5000, roundTripMs: 2 }]) {
    test(`snapshot window: it costs no time at ${link.roundTripMs} ms if the disk ${disk}`, async () => {
      const { share } = await compare({ snapshotMib: 10, link, writeMs });
      assert.ok(share <= 1, `${share}`);
    });
  }
}

test("snapshot window: while a disk hangs, each timeout resends two chunks, not the window", async () => {
  const writeMs = (count: number): number => (count === 48 ? 2000 : 0.2);
  const scene = await CatchUp.start({ snapshotMib: 20, link: LONG, writeMs });
  await scene.untilStored(47 / 4);
  await scene.run(200);
  const { sentChunks, deepestWindow } = scene;
  assert.equal(deepestWindow, 16);
  await scene.run(1500);
  const resent = scene.sentChunks - sentChunks;
  assert.ok(resent > 0 && resent <= 2 * 5, `${resent}`);
  await scene.finish();
});

test("snapshot window: a full window fits into the queue of a link that slows down", async () => {
  const scene = await CatchUp.start({ snapshotMib: 20, link: LONG });
  await scene.untilStored(12);
  assert.equal(scene.deepestWindow, 16);
  scene.setLink({ ...LONG, bytesPerMs: 12_500 });
  await scene.finish();
  assert.equal(scene.sentChunks, 4 * 20);
});
