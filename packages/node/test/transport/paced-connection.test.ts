import assert from "node:assert/strict";
import { test } from "node:test";
import type { WireMessage } from "@quorate/wire";
import { FRAGMENTS_CAPABILITY } from "@quorate/wire";
import type { Connection, ConnectionError, ConnectionHandlers } from "@quorate/wire/net";
import { dial, listen } from "@quorate/wire/net";
import { SeededRandom } from "@quorate/wire/random";
import { SimulatedNetwork } from "../harness/simulated-network.ts";
import { clientHello } from "../server/raw-client.ts";

const MB = 1_000_000;
/** 4 Mbit/s, and 50 ms each way. */
const THIN = { bytesPerMs: 500, delayUs: 50_000 };

function put(requestId: number, valueBytes: number): WireMessage {
  const value = Buffer.alloc(valueBytes, `${requestId} `);
  return { type: "Put", requestId, key: Buffer.from("k"), value, ifRevision: null, session: null };
}

/** A listener that sends to the side that dialed it, in simulated time. */
class Pair extends SimulatedNetwork {
  readonly receiverProcess = this.newProcess();
  readonly received: { readonly id: number; readonly atMs: number }[] = [];
  receiverBusyMs = 0;
  closedBy: ConnectionError | null = null;

  /** Resolves with the sender's end. */
  async connect(capabilities: string[] = [FRAGMENTS_CAPABILITY]): Promise<Connection> {
    const quiet = { onMessage: () => undefined, onBatchEnd: () => undefined };
    const listener = await listen({
      host: "sender",
      port: 1,
      connectionsMax: 1,
      helloTimeoutMs: 5000,
      stack: this.stackOf("sender"),
      accept: () => clientHello({ capabilities: [FRAGMENTS_CAPABILITY] }),
      onConnection: () => ({ ...quiet, onClose: (error) => (this.closedBy = error) }),
    });
    const stack = Object.assign(this.stackOf("receiver", this.receiverProcess), {
      busyMs: () => this.receiverBusyMs,
    });
    const handlers: ConnectionHandlers = {
      ...quiet,
      onMessage: (message) => this.#receive(message),
      onClose: () => undefined,
    };
    const hello = clientHello({ capabilities });
    dial({ address: "sender:1", hello, connectTimeoutMs: 5000, handlers, stack });
    await this.run(1000);
    const [sender] = listener.connections;
    assert.ok(sender !== undefined);
    return sender;
  }

  /** NaN: it has not arrived. */
  arrivalMs(requestId: number): number {
    return this.received.find(({ id }) => id === requestId)?.atMs ?? Number.NaN;
  }

  #receive(message: WireMessage): void {
    assert.ok(message.type === "Put");
    const { requestId, value } = message;
    assert.ok(Buffer.alloc(value.length, `${requestId} `).equals(value), "the value is intact");
    this.received.push({ id: requestId, atMs: this.nowMs });
  }
}

async function thinPair(capabilities?: string[]): Promise<[Pair, Connection]> {
  const pair = new Pair();
  pair.streams.links.limit("sender", { up: THIN, down: THIN });
  return [pair, await pair.connect(capabilities)];
}

test("pacing: a low-bandwidth link stays saturated, and urgent messages wait only briefly", async () => {
  const [pair, sender] = await thinPair();
  const startMs = pair.nowMs;
  sender.send(put(1, 7 * MB));
  sender.send(put(2, 10));
  for (let id = 100; id < 160; id++) {
    const sentMs = pair.nowMs;
    sender.sendUrgent(put(id, 10));
    await pair.run(300);
    assert.ok(pair.arrivalMs(id) - sentMs < 160, `${id} took ${pair.arrivalMs(id) - sentMs} ms`);
  }
  assert.ok(pair.arrivalMs(1) - startMs < (1.1 * 7 * MB) / THIN.bytesPerMs);
});

test("pacing: frames of all sizes arrive intact and in order, even if the sender pauses reading or closes", async () => {
  const [pair, sender] = await thinPair();
  const random = new SeededRandom("sizes");
  const ids = Array.from({ length: 200 }, (_, at) => at + 1);
  for (const id of ids) {
    const message = put(id, random.pick([0, 100, 4000, 16_384, 70_000]));
    if (random.chance(0.5)) sender.send(message);
    else sender.sendShared(message);
    if (id % 50 === 10) sender.pauseReading();
    if (id % 50 === 15) sender.resumeReading();
    await pair.run(random.between(1, 80));
  }
  await pair.run(10_000);
  sender.send(put(201, 100_000));
  sender.close();
  await pair.run(1000);
  assert.deepEqual(
    pair.received.map(({ id }) => id),
    [...ids, 201],
  );
});

test("pacing: discarding a partly sent frame does not corrupt the next frame", async () => {
  const [pair, sender] = await thinPair();
  sender.send(put(1, MB));
  await pair.run(500);
  sender.discardBacklog();
  sender.send(put(2, 100_000));
  await pair.run(3000);
  assert.deepEqual(
    pair.received.map(({ id }) => id),
    [2],
  );
});

test("pacing: a peer without fragment support receives whole frames, in order", async () => {
  const [pair, sender] = await thinPair([]);
  sender.send(put(1, MB));
  sender.sendUrgent(put(2, 10));
  assert.equal(sender.backlogBytes, 0);
  await pair.run(3000);
  assert.ok(pair.arrivalMs(1) <= pair.arrivalMs(2));
});

test("pacing: the sender does not assume a slow link when the delay comes from the receiver's blocked event loop", async () => {
  const pair = new Pair();
  const sender = await pair.connect();
  sender.send(put(1, MB));
  for (let turn = 0; turn < 5; turn++) {
    pair.receiverProcess.pause();
    await pair.run(500);
    pair.receiverBusyMs += 500;
    pair.receiverProcess.resume();
    await pair.run(0.01);
  }
  assert.equal(pair.received.length, 1);
});

test("pacing: the send backlog for a peer that never reads is bounded", async () => {
  const pair = new Pair();
  const sender = await pair.connect();
  pair.receiverProcess.pause();
  for (let id = 1; id <= 30; id++) {
    sender.send(put(id, MB));
    assert.ok(sender.backlogBytes < 8 * MB);
  }
  await pair.run(10);
  assert.equal(pair.closedBy?.kind, "overflow");
});
