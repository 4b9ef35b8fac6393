import assert from "node:assert/strict";
import { createServer } from "node:net";
import type { TestContext } from "node:test";
import { test } from "node:test";
import type { Hello, LinkFault, NodeId, PreVote, RaftMessage } from "@quorate/wire";
import { configurationOf } from "@quorate/wire";
import type { Listener } from "@quorate/wire/net";
import { listen } from "@quorate/wire/net";
import { freePorts } from "@quorate/testkit/free-ports";
import { eventually } from "@quorate/testkit/eventually";
import { steppedStack } from "@quorate/testkit/manual-time";
import type { TransportHandlers } from "../../src/ports/transport.ts";
import { systemRandom } from "../../src/server/system-random.ts";
import type { PeerLinkLimits } from "../../src/transport/link-limits.ts";
import { PEER_LINK_DEFAULTS, TcpTransport } from "../../src/transport/tcp-transport.ts";
import { clientHello, RawClient } from "../server/raw-client.ts";
import { appendEntries } from "../harness/hand-driven/server-under-test.ts";

/** The limits below are short: in real time, a busy machine would exceed them. */
const stack = steppedStack();

/** `bootId` ends in the number of the start. */
function helloOf(from: NodeId, to: NodeId | null, bootId = "boot-1"): Hello {
  const peer = { role: "peer", incarnation: `i-${from}`, advertiseAddress: null } as const;
  const bootNumber = Number(bootId.split("-")[1]);
  return clientHello({ ...peer, clusterId: "test", from, to, bootId, bootNumber });
}

function preVote(term: number): PreVote {
  return { type: "PreVote", term, candidateId: "n1", lastLogIndex: 0, lastLogTerm: 0 };
}

/** A transport and its listener, with a record of the transport's callbacks. */
class TestPeer implements TransportHandlers {
  readonly told: string[] = [];
  readonly received: RaftMessage[] = [];
  readonly transport: TcpTransport;
  readonly dialed = Promise.withResolvers<void>();
  listener: Listener | null = null;
  bootId = "boot-1";
  wallOffsetMs = 0;

  constructor(
    id: NodeId,
    peers: readonly { id: NodeId; address: string }[],
    limits: Partial<PeerLinkLimits> = {},
  ) {
    this.transport = new TcpTransport({
      peers,
      helloTo: (peer, bulk) => ({
        ...helloOf(id, peer, this.bootId),
        capabilities: bulk ? ["bulk"] : [],
      }),
      limits: {
        ...PEER_LINK_DEFAULTS,
        connectTimeoutMs: 100,
        pingIntervalMs: 40,
        silenceMs: 400,
        queueMaxBytes: 64 * 1024,
        farewellMs: 200,
        refusedPauseMs: 50,
        ...limits,
      },
      clock: stack,
      wallMs: () => this.wallOffsetMs + stack.nowMs(),
      stack,
      random: systemRandom,
      onRefused: (peer, { code }) => this.told.push(`${peer} refuses: ${code}`),
      onElsewhere: (peer, address, expected) => {
        this.told.push(`${peer} is at ${address ?? "no place"}, not at ${expected}`);
      },
    });
  }

  async listen(id: NodeId, port: number, refuse = false): Promise<void> {
    this.listener = await listen({
      host: "127.0.0.1",
      port,
      connectionsMax: 10,
      helloTimeoutMs: 2000,
      stack,
      accept: async (hello) => {
        this.dialed.resolve();
        if (this.transport.isCutOff(hello.from)) await new Promise(() => undefined);
        return refuse
          ? { type: "HelloRefused", code: "notMember", message: "no member", remedy: "join" }
          : helloOf(id, null, this.bootId);
      },
      onConnection: (connection) => this.transport.accept(connection),
    });
  }

  onMessage(from: NodeId, message: RaftMessage): void {
    this.told.push(`${from} ${message.type} ${message.term}`);
    this.received.push(message);
  }

  onBatchEnd(): void {
    this.told.push("batch");
  }

  onPeerConnected(peer: NodeId): void {
    this.told.push(`${peer} connected`);
  }

  onPeerDown(peer: NodeId, refused: boolean): void {
    this.told.push(`${peer} ${refused ? "gone" : "down"}`);
  }

  async close(): Promise<void> {
    await this.transport.close();
    await this.listener?.close();
  }

  /** Until its messages to `peer` go to `port`. */
  async untilAt(peer: NodeId, port: number): Promise<void> {
    const address = `127.0.0.1:${port}`;
    await eventually("the address of the peer", () =>
      this.transport.contact(peer).address === address ? true : undefined,
    );
  }

  /** Connects as a process of `peer` that advertises `port`. */
  async calledBy(
    peer: NodeId,
    { bootId, port }: { readonly bootId: string; readonly port: number },
  ): Promise<RawClient> {
    const hello = { ...helloOf(peer, null, bootId), advertiseAddress: `127.0.0.1:${port}` };
    return await RawClient.connect(`127.0.0.1:${this.listener?.port ?? 0}`, hello);
  }

  async until(what: string): Promise<void> {
    await eventually("it to be told", () => (this.told.includes(what) ? true : undefined));
  }
}

/** A fault on one direction of the link to `peer`. By default it drops every message. */
function fault(
  peer: NodeId,
  direction: LinkFault["direction"],
  change: Partial<LinkFault> = {},
): LinkFault {
  return { peer, direction, dropRate: 1, delayMs: 0, ...change };
}

async function connectedPair(
  t: TestContext,
): Promise<{ n1: TestPeer; n2: TestPeer; port: number }> {
  const [port1, port2] = await freePorts(2);
  const n1 = new TestPeer("n1", [{ id: "n2", address: `127.0.0.1:${port2}` }]);
  const n2 = new TestPeer("n2", [{ id: "n1", address: `127.0.0.1:${port1}` }]);
  t.after(() => n1.close());
  t.after(() => n2.close());
  await n1.listen("n1", port1);
  await n2.listen("n2", port2);
  n1.transport.start(n1);
  n2.transport.start(n2);
  await Promise.all([n1.until("n2 connected"), n2.until("n1 connected")]);
  return { n1, n2, port: port2 };
}

test("TcpTransport: messages sent in one event loop iteration arrive as one batch", async (t) => {
  const { n1, n2 } = await connectedPair(t);
  n2.told.length = 0;
  for (const term of [1, 2, 3]) n1.transport.send("n2", preVote(term));
  n1.transport.send("n9", preVote(4));
  n1.transport.flush();
  await n2.until("batch");
  assert.deepEqual(n2.told, ["n1 PreVote 1", "n1 PreVote 2", "n1 PreVote 3", "batch"]);
  const { connected, lastContactMs } = n2.transport.contact("n1");
  assert.equal(connected, true);
  assert.ok(lastContactMs !== null && lastContactMs < 5000);
});

test("TcpTransport: Pongs give a peer's wall clock, whose last reading outlasts the peer", async (t) => {
  const { n1, n2 } = await connectedPair(t);
  n2.wallOffsetMs = 1_800_000_000_000;
  const isRead = (): boolean => {
    const beforeMs = n2.wallOffsetMs + stack.nowMs();
    const { earliestMs = Infinity, latestMs = 0 } = n1.transport.wallClockOf("n2") ?? {};
    return earliestMs <= n2.wallOffsetMs + stack.nowMs() && latestMs >= beforeMs;
  };
  await eventually("a reading of the new time", () => (isRead() ? true : undefined));
  await n2.close();
  await n1.until("n2 gone");
  assert.ok(isRead());
});

test("TcpTransport: an exited peer is promptly reported as down, then as refusing connections", async (t) => {
  const { n1, n2 } = await connectedPair(t);
  const beganMs = stack.nowMs();
  await n2.close();
  await n1.until("n2 gone");
  assert.ok(stack.nowMs() - beganMs < 1000);
  assert.deepEqual(
    n1.told.filter((line) => line.startsWith("n2 ")),
    ["n2 connected", "n2 down", "n2 gone"],
  );
  n1.transport.send("n2", preVote(1));
  assert.equal(n1.transport.contact("n2").connected, false);
});

test("TcpTransport: when a restarted peer connects to a node, the node connects back at once", async (t) => {
  const { n1, n2, port } = await connectedPair(t);
  await n2.close();
  await n1.until("n2 gone");
  n1.told.length = 0;
  const address = `127.0.0.1:${n1.listener?.port ?? 0}`;
  const back = new TestPeer("n2", [{ id: "n1", address }]);
  t.after(() => back.close());
  await back.listen("n2", port);
  back.transport.start(back);
  await n1.until("n2 connected");
  n1.transport.send("n2", preVote(5));
  await back.until("n1 PreVote 5");
});

test("TcpTransport: a newer connection of a peer replaces the older one", async (t) => {
  const [port] = await freePorts(1);
  const n2 = new TestPeer("n2", []);
  t.after(() => n2.close());
  await n2.listen("n2", port);
  n2.transport.start(n2);
  const older = await RawClient.connect(`127.0.0.1:${port}`, helloOf("n1", "n2", "boot-1"));
  older.connection.send(preVote(1));
  await n2.until("n1 PreVote 1");
  const newer = await RawClient.connect(`127.0.0.1:${port}`, helloOf("n1", "n2", "boot-2"));
  older.connection.send(preVote(2));
  newer.connection.send(preVote(3));
  await n2.until("n1 PreVote 3");
  await older.until(() => older.closed ?? undefined);
  assert.deepEqual(
    n2.received.map(({ term }) => term),
    [1, 3],
  );
  newer.close();
});

test("TcpTransport: when a peer turns out to have another cluster's history, both connections to that peer are closed", async (t) => {
  const { n1, n2 } = await connectedPair(t);
  const address = `127.0.0.1:${n1.listener?.port ?? 0}`;
  const stranger = await RawClient.connect(address, helloOf("n3", "n1"));
  const refusal = { type: "HelloRefused", code: "otherHistory", message: "", remedy: "" } as const;
  n1.transport.recheck(({ from }) => (from === "n3" ? refusal : null));
  await stranger.until(() => stranger.closed ?? undefined);
  assert.ok(!n1.told.includes("n2 down") && !n2.told.includes("n1 down"));
  n1.transport.recheck(() => refusal);
  await Promise.all([n1.until("n2 down"), n2.until("n1 down")]);
});

test("TcpTransport: when a peer stops reading, further messages to it are dropped instead of queued", async (t) => {
  const { n1, n2 } = await connectedPair(t);
  const data = new Uint8Array(60 * 1024);
  const entry = { index: 1, term: 1, kind: "command", data } as const;
  for (let sent = 0; sent < 100; sent += 1) {
    n1.transport.send(
      "n2",
      appendEntries({ term: 1, leaderId: "n1", entries: [entry], round: sent }),
    );
  }
  await n2.until("batch");
  await eventually("both messages", () => (n2.received.length >= 2 ? true : undefined));
  assert.equal(n2.received.length, 2);
});

test("TcpTransport: a client request on a peer connection closes that connection", async (t) => {
  const { n2 } = await connectedPair(t);
  const peer = await RawClient.connect(`127.0.0.1:${n2.listener?.port ?? 0}`, helloOf("n1", "n2"));
  peer.send({ type: "Status" });
  await peer.until(() => peer.closed ?? undefined);
  assert.equal(n2.received.length, 0);
});

test("TcpTransport: a refused handshake is reported once, with its error code", async (t) => {
  const [port2] = await freePorts(1);
  const n1 = new TestPeer("n1", [{ id: "n2", address: `127.0.0.1:${port2}` }]);
  const n2 = new TestPeer("n2", []);
  t.after(() => n1.close());
  t.after(() => n2.close());
  await n2.listen("n2", port2, true);
  n1.transport.start(n1);
  await n1.until("n2 refuses: notMember");
  assert.deepEqual(n1.told, ["n2 refuses: notMember"]);
});

test("TcpTransport: a moved peer is reached at its configured address or its advertised address", async (t) => {
  const { n1, n2, port: oldPort } = await connectedPair(t);
  const [port] = await freePorts(1);
  const moved = new TestPeer("n2", []);
  t.after(() => moved.close());
  await moved.listen("n2", port);
  moved.transport.start(moved);
  n1.transport.setPeers([{ id: "n2", address: `127.0.0.1:${port}` }], []);
  await n1.untilAt("n2", port);
  n1.transport.send("n2", preVote(7));
  await moved.until("n1 PreVote 7");
  assert.equal(n2.received.length, 0);
  // A newer process of n2 connects, so the one that n1 had reached has exited or is a copy.
  n2.bootId = "boot-2";
  const caller = await n1.calledBy("n2", { bootId: "boot-2", port: oldPort });
  await n1.untilAt("n2", oldPort);
  n1.transport.send("n2", preVote(8));
  await n2.until("n1 PreVote 8");
  caller.close();
});

test("TcpTransport: after a peer restarts at a new address, no connection is made to its old process at the old address", async (t) => {
  const [port1, port2, nobody] = await freePorts(3);
  const expected = `127.0.0.1:${port2}`;
  const [n1, earlier] = [
    new TestPeer("n1", [{ id: "n2", address: expected }]),
    new TestPeer("n2", []),
  ];
  for (const end of [n1, earlier]) t.after(() => end.close());
  await Promise.all([n1.listen("n1", port1), earlier.listen("n2", port2)]);
  const caller = await n1.calledBy("n2", { bootId: "boot-2", port: nobody });
  n1.transport.start(n1);
  await n1.until(`n2 is at no place, not at ${expected}`);
  assert.ok(!n1.told.includes("n2 connected"));
  caller.close();
});

// Rules: 64
test("TcpTransport: a wrong configured address does not break a working connection", async (t) => {
  const { n1, n2, port } = await connectedPair(t);
  const [nobody] = await freePorts(1);
  n1.told.length = 0;
  n1.transport.setPeers([{ id: "n2", address: `127.0.0.1:${nobody}` }], []);
  n1.transport.send("n2", preVote(1));
  await n2.until("n1 PreVote 1");
  // Nor does it prevent a reconnection.
  for (const connection of n2.listener?.connections ?? []) connection.close();
  await n1.until("n2 connected");
  const elsewhere = `n2 is at 127.0.0.1:${port}, not at 127.0.0.1:${nobody}`;
  await n1.until(elsewhere);
  assert.deepEqual(n1.told, ["n2 down", "n2 connected", elsewhere]);
  await n1.untilAt("n2", port);
});

test("TcpTransport: peers whose configured addresses are swapped are reached at their advertised addresses", async (t) => {
  const [port1, port2, port3] = await freePorts(3);
  const wrong = [
    { id: "n2", address: `127.0.0.1:${port3}` },
    { id: "n3", address: `127.0.0.1:${port2}` },
  ];
  const [n1, n2, n3] = [new TestPeer("n1", wrong), new TestPeer("n2", []), new TestPeer("n3", [])];
  for (const end of [n1, n2, n3]) t.after(() => end.close());
  await Promise.all([n1.listen("n1", port1), n2.listen("n2", port2), n3.listen("n3", port3)]);
  n1.transport.start(n1);
  await n1.calledBy("n2", { bootId: "boot-1", port: port2 });
  await n1.calledBy("n3", { bootId: "boot-1", port: port3 });
  await Promise.all([n1.untilAt("n2", port2), n1.untilAt("n3", port3)]);
});

test("TcpTransport: a peer that advertises an unreachable address is still reached at its working address", async (t) => {
  const { n1, n2, port } = await connectedPair(t);
  const [inner] = await freePorts(1);
  n1.told.length = 0;
  await n1.calledBy("n2", { bootId: "boot-1", port: inner });
  n1.transport.send("n2", preVote(1));
  await n2.until("n1 PreVote 1");
  // It restarts, and still advertises the unreachable address.
  n2.bootId = "boot-2";
  await n1.calledBy("n2", { bootId: "boot-2", port: inner });
  await n1.until("n2 connected");
  await n1.untilAt("n2", port);
});

test("TcpTransport: each time a peer connects but cannot be dialed back, the transport tells the node which address failed", async (t) => {
  const [port1, nobody] = await freePorts(2);
  const address = `127.0.0.1:${nobody}`;
  const n1 = new TestPeer("n1", [{ id: "n2", address }], { backoffMaxMs: 20 });
  t.after(() => n1.close());
  await n1.listen("n1", port1);
  n1.transport.start(n1);
  const missed = `n2 is at no place, not at ${address}`;
  const caller = await n1.calledBy("n2", { bootId: "boot-1", port: nobody });
  await n1.until(missed);
  await n1.calledBy("n2", { bootId: "boot-1", port: nobody });
  await eventually("both to be told", () => (n1.told.length === 2 ? true : undefined));
  assert.deepEqual(n1.told, [missed, missed]);
  caller.close();
});

test("TcpTransport: when a peer's configured address changes, the transport switches to the new address once the peer listens there", async (t) => {
  const { n1, n2 } = await connectedPair(t);
  const [port] = await freePorts(1);
  n1.transport.setPeers([{ id: "n2", address: `127.0.0.1:${port}` }], []);
  const later = new TestPeer("n2", []);
  t.after(() => later.close());
  await later.listen("n2", port);
  later.transport.start(later);
  await n1.untilAt("n2", port);
  n1.transport.send("n2", preVote(1));
  await later.until("n1 PreVote 1");
  assert.deepEqual(n2.received, []);
});

test("TcpTransport: a removed peer still gets messages for a grace period, and is then disconnected", async (t) => {
  const { n1, n2 } = await connectedPair(t);
  n1.transport.setPeers([], ["n2"]);
  n1.transport.send("n2", preVote(3));
  await n2.until("n1 PreVote 3");
  await eventually("the connection to be lost", () =>
    n1.transport.contact("n2").connected ? undefined : true,
  );
  n1.transport.send("n2", preVote(4));
  await n2.until("n1 down");
  assert.deepEqual(
    n2.received.map(({ term }) => term),
    [3],
  );
});

test("TcpTransport: snapshots use a separate connection, so other messages overtake them", async (t) => {
  const { n1, n2 } = await connectedPair(t);
  const piece: RaftMessage = {
    type: "InstallSnapshot",
    term: 1,
    leaderId: "n1",
    lastIncludedIndex: 9,
    lastIncludedTerm: 1,
    configuration: configurationOf({ voters: ["n1", "n2"] }),
    configurationIndex: 0,
    snapshotId: "s1",
    totalBytes: 5_000_000,
    offset: 0,
    data: new Uint8Array(5_000_000),
    done: true,
  };
  n1.transport.sendBulk("n2", piece);
  await n2.until("n1 InstallSnapshot 1");
  n1.transport.sendBulk("n2", piece);
  n1.transport.send("n2", preVote(2));
  n1.transport.flush();
  await eventually("all three messages", () => (n2.received.length === 3 ? true : undefined));
  assert.deepEqual(
    n2.received.map(({ type }) => type),
    ["InstallSnapshot", "PreVote", "InstallSnapshot"],
  );
  assert.equal(n2.listener?.connections.size, 2);
});

test("TcpTransport: a one-way partition drops only the messages in that direction", async (t) => {
  const { n1, n2 } = await connectedPair(t);
  n1.transport.setFaults([fault("n2", "to")]);
  n1.transport.send("n2", preVote(1));
  n2.transport.send("n1", preVote(2));
  await n1.until("n2 PreVote 2");
  n1.transport.setFaults([fault("n2", "from")]);
  n2.transport.send("n1", preVote(3));
  n1.transport.send("n2", preVote(4));
  await n2.until("n1 PreVote 4");
  n1.transport.setFaults([]);
  n2.transport.send("n1", preVote(5));
  await n1.until("n2 PreVote 5");
  const terms = (end: TestPeer): number[] => end.received.map(({ term }) => term);
  assert.deepEqual(terms(n1), [2, 5]);
  assert.deepEqual(terms(n2), [4]);
});

test("TcpTransport: a partitioned link times out at both ends, and reconnects only after it heals", async (t) => {
  const { n1, n2 } = await connectedPair(t);
  n1.told.length = 0;
  n2.told.length = 0;
  n1.transport.setFaults([fault("n2", "to"), fault("n2", "from")]);
  assert.equal(n1.transport.isCutOff("n2"), true);
  await Promise.all([n1.until("n2 down"), n2.until("n1 down")]);
  assert.equal(n1.transport.contact("n2").connected, false);
  n1.transport.send("n2", preVote(1));
  n2.transport.send("n1", preVote(2));
  n1.transport.setFaults([]);
  await Promise.all([n1.until("n2 connected"), n2.until("n1 connected")]);
  assert.deepEqual([...n1.received, ...n2.received], []);
});

test("TcpTransport: a healed link is redialed at once, without waiting for the backoff", async (t) => {
  const [port] = await freePorts(1);
  const peers = [{ id: "n2", address: `127.0.0.1:${port}` }];
  const n1 = new TestPeer("n1", peers, { connectTimeoutMs: 60_000 });
  // n2 dials no peer, because that would make n1 redial.
  const n2 = new TestPeer("n2", []);
  t.after(() => n1.close());
  t.after(() => n2.close());
  await n2.listen("n2", port);
  n2.transport.start(n2);
  n1.transport.start(n1);
  await n1.until("n2 connected");
  n1.transport.setFaults([fault("n2", "to")]);
  // The link times out, and the next dial is postponed by the connect timeout.
  await n1.until("n2 down");
  n1.told.length = 0;
  n1.transport.setFaults([]);
  await n1.until("n2 connected");
  n1.transport.send("n2", preVote(3));
  await n2.until("n1 PreVote 3");
});

test("TcpTransport: a slow link delivers messages late but in order, and a lossy link drops some", async (t) => {
  const { n1, n2 } = await connectedPair(t);
  n1.transport.setFaults([fault("n2", "to", { dropRate: 0, delayMs: 60 })]);
  const beganMs = stack.nowMs();
  for (const term of [1, 2, 3]) n1.transport.send("n2", preVote(term));
  await n2.until("n1 PreVote 3");
  assert.ok(stack.nowMs() - beganMs >= 55);
  assert.deepEqual(
    n2.received.map(({ term }) => term),
    [1, 2, 3],
  );
  n1.transport.setFaults([fault("n2", "to", { dropRate: 0.5 })]);
  for (let term = 10; term < 410; term += 1) n1.transport.send("n2", preVote(term));
  n1.transport.setFaults([]);
  n1.transport.send("n2", preVote(1000));
  await n2.until("n1 PreVote 1000");
  const passed = n2.received.length - 4;
  assert.ok(passed > 120 && passed < 280, `${passed} of 400`);
});

test("TcpTransport: does not mistake a just-healed partition for a wrong peer address", async (t) => {
  const [port1, port2] = await freePorts(2);
  const n1 = new TestPeer("n1", [{ id: "n2", address: `127.0.0.1:${port2}` }]);
  const n2 = new TestPeer("n2", []);
  for (const end of [n1, n2]) t.after(() => end.close());
  await Promise.all([n1.listen("n1", port1), n2.listen("n2", port2)]);
  // n1 is healed first, so n2 ignores its dial. Then n2 is healed, and connects to n1.
  n2.transport.setFaults([fault("n1", "from")]);
  n1.transport.start(n1);
  await n2.dialed.promise;
  n2.transport.setFaults([]);
  const caller = await n1.calledBy("n2", { bootId: "boot-1", port: port2 });
  await n1.until("n2 connected");
  assert.deepEqual(n1.told, ["n2 connected"]);
  caller.close();
});

test("TcpTransport: when a connected peer goes down, the failed redials are not blamed on a wrong peer address", async (t) => {
  const { n1, n2, port } = await connectedPair(t);
  const caller = await n1.calledBy("n2", { bootId: "boot-1", port });
  await n2.close();
  await n1.until("n2 gone");
  // Each closed connection is one more failed round.
  let dials = 0;
  const closing = createServer((socket) => {
    dials += 1;
    socket.destroy();
  }).listen(port, "127.0.0.1");
  t.after(() => closing.close());
  await eventually("three more dials", () => (dials >= 3 ? true : undefined));
  assert.deepEqual(
    n1.told.filter((text) => text.includes("no place")),
    [],
  );
  caller.close();
});
