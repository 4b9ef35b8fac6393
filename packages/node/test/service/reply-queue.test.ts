import assert from "node:assert/strict";
import { test } from "node:test";
import { ReplyQueue } from "../../src/api/native/reply-queue.ts";
import { ReplyScheduler, BUDGET_BYTES } from "../../src/api/shared/reply-scheduler.ts";
import { ClientMemory } from "../../src/api/native/client-memory.ts";
import { MemoryBudget } from "../../src/budget/memory-budget.ts";
import { SimClock } from "../server/sim-clock.ts";

const VALUE_BYTES = 1_000_000;

const NOT_FOUND = {
  type: "GetReply",
  found: null,
  revision: 1,
  appliedIndex: 1,
  ageMs: 0,
} as const;

const requestOf = (requestId: number) => ({ type: "Status", requestId }) as const;

/** The clock, scheduler and memory budget that all clients share. */
class Node {
  readonly clock = new SimClock();
  readonly scheduler = new ReplyScheduler(this.clock);
  readonly budget = new MemoryBudget({ totalBytes: 20 * VALUE_BYTES, clock: this.clock });
  /** The clients that were answered, in order. */
  readonly answered: string[] = [];
}

/** A client that either reads every reply at once or has stopped reading. */
class Client {
  readonly replies: ReplyQueue;
  sentBytes = 0;
  unreadBytes = 0;
  isReading = true;
  isGivenUp = false;
  readonly dropped: string[] = [];
  readonly #name: string;
  readonly #node: Node;

  constructor(node: Node, name: string) {
    const unreadBytes = (): number => this.unreadBytes;
    this.#name = name;
    this.#node = node;
    const connection = {
      get queuedBytes() {
        return unreadBytes();
      },
      inboundBytes: 0,
      isPaused: false,
      isEncrypted: false,
      remoteAddress: name,
      flush: () => {
        if (this.isReading) this.unreadBytes = 0;
      },
      destroy: () => {
        this.isGivenUp = true;
        this.replies.close();
      },
      sendShared: (reply: object) => this.#send("requestId" in reply ? Number(reply.requestId) : 0),
    };
    this.replies = new ReplyQueue({
      connection,
      scheduler: node.scheduler,
      memory: new ClientMemory(
        { budget: node.budget, clock: node.clock, connection },
        { kind: "user", name },
      ),
      estimateReplyBytes: () => VALUE_BYTES,
      drop: ({ requestId }, refusal) =>
        this.dropped.push(`${requestId} ${refusal?.code ?? "cancelled"}`),
    });
  }

  /** Each reply carries its simulated size in `requestId`. */
  ask(count: number, answerBytes = VALUE_BYTES): void {
    for (let asked = 0; asked < count; asked += 1) {
      this.replies.whenWritable(requestOf(asked), () => {
        this.replies.send({ ...NOT_FOUND, requestId: answerBytes });
      });
    }
  }

  read(): void {
    this.isReading = true;
    this.unreadBytes = 0;
    this.replies.onDrain();
  }

  #send(bytes: number): number {
    this.sentBytes += bytes;
    this.unreadBytes += bytes;
    this.#node.answered.push(this.#name);
    return bytes;
  }
}

test("ReplyScheduler: limits the total bytes that it sends to all clients in one event loop iteration", () => {
  const node = new Node();
  const clients = Array.from({ length: 20 }, (_, at) => new Client(node, `c${at}`));
  const sentBytes = (): number => clients.reduce((sum, client) => sum + client.sentBytes, 0);
  for (const client of clients) client.ask(10);
  const turnMaxBytes = BUDGET_BYTES + VALUE_BYTES;
  assert.ok(sentBytes() > 0 && sentBytes() <= turnMaxBytes, `${sentBytes()} bytes at once`);
  let before = sentBytes();
  let isOver = false;
  const watch = (): void => {
    assert.ok(sentBytes() - before <= turnMaxBytes, `${sentBytes() - before} bytes in a turn`);
    before = sentBytes();
    if (!isOver) node.clock.soon(watch);
    isOver ||= before === 200 * VALUE_BYTES;
  };
  node.clock.soon(watch);
  node.clock.pass(1);
  assert.equal(sentBytes(), 200 * VALUE_BYTES, "all of them are answered");
});

test("ReplyScheduler: connections are served round-robin, regardless of how many requests each has queued", () => {
  const node = new Node();
  const [greedy, modest] = [new Client(node, "greedy"), new Client(node, "modest")];
  greedy.ask(100);
  modest.ask(3);
  node.clock.pass(1);
  assert.ok(node.answered.lastIndexOf("modest") <= 8, node.answered.slice(0, 12).join(" "));
  assert.equal(node.answered.length, 103);
});

test("ReplyQueue: a client that stops reading has only one reply buffered, and delays no other client", () => {
  const node = new Node();
  const [deaf, other] = [new Client(node, "deaf"), new Client(node, "other")];
  deaf.isReading = false;
  deaf.ask(500);
  other.ask(50);
  node.clock.pass(1);
  assert.equal(deaf.unreadBytes, VALUE_BYTES);
  assert.equal(other.sentBytes, 50 * VALUE_BYTES);
  deaf.read();
  node.clock.pass(1);
  assert.equal(deaf.sentBytes, 500 * VALUE_BYTES, "nothing that was asked for is dropped");
});

test("ReplyQueue: urgent replies overtake queued replies, and small replies are sent at once", () => {
  const node = new Node();
  const client = new Client(node, "client");
  client.ask(1000, 100);
  assert.equal(client.sentBytes, 100_000, "in the turn in which they were asked for");
  client.isReading = false;
  client.ask(5);
  const order: string[] = [];
  client.replies.whenWritable(requestOf(7), () => order.push("value"));
  client.replies.whenWritable(requestOf(8), () => order.push("status"), true);
  client.read();
  node.clock.pass(1);
  assert.deepEqual(order, ["status", "value"]);
});

test("ReplyQueue: the reply to a cancelled request is not built", () => {
  const node = new Node();
  const client = new Client(node, "client");
  client.isReading = false;
  client.ask(5);
  client.replies.cancel(0);
  client.replies.cancel(3);
  assert.deepEqual(client.dropped, ["3 cancelled"]);
  client.read();
  node.clock.pass(1);
  assert.equal(node.answered.length, 4);
});

test("ReplyQueue: queued replies are dropped when the connection closes", () => {
  const node = new Node();
  const client = new Client(node, "client");
  client.isReading = false;
  client.ask(5);
  client.replies.close();
  client.read();
  node.clock.pass(1);
  assert.equal(node.answered.length, 1);
});

test("ReplyQueue: at the node's memory limit, replies are delayed and clients that have stopped reading are disconnected", () => {
  const node = new Node();
  const clients = Array.from({ length: 30 }, (_, at) => new Client(node, `c${at}`));
  for (const client of clients) {
    client.isReading = false;
    client.ask(3);
  }
  node.clock.pass(100);
  const unreadBytes = clients.reduce((sum, client) => sum + client.unreadBytes, 0);
  assert.ok(unreadBytes < node.budget.authenticatedPool.capacityBytes, `${unreadBytes} bytes`);
  assert.ok(clients.every(({ isGivenUp }) => !isGivenUp));
  node.clock.pass(2500);
  const reader = new Client(node, "reader");
  reader.ask(3);
  node.clock.pass(3000);
  assert.equal(reader.sentBytes, 3 * VALUE_BYTES);
  assert.ok(clients.some(({ isGivenUp }) => isGivenUp));
});
