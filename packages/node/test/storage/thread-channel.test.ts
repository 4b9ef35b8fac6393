import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { MessageChannel } from "node:worker_threads";
import { decodeEntries } from "@quorate/wire";
import { eventually } from "@quorate/testkit/eventually";
import type { PersistBatch } from "../../src/raft/index.ts";
import {
  allocateChannelMemory,
  RequestReceiver,
  RequestSender,
} from "../../src/storage/thread/thread-channel.ts";

function batchAt(index: number, count = 1, bytes = 200): PersistBatch {
  const data = new Uint8Array(bytes).fill(index);
  const entries = Array.from(
    { length: count },
    (_, at) => ({ index: index + at, term: 1, kind: "command", data }) as const,
  );
  return { sequence: index, hardState: null, entries };
}

test("thread channel: shared-memory batches and port messages arrive intact and in order", (t) => {
  const { port1, port2 } = new MessageChannel();
  t.after(() => port1.close());
  const memory = allocateChannelMemory();
  const sender = new RequestSender(port1, memory);
  const receiver = new RequestReceiver(port2, memory);
  const expect = (batch: PersistBatch, isShared: boolean): void => {
    const request = receiver.take();
    assert.ok(request?.kind === "persist" && request.records !== null);
    assert.equal(request.ticket, batch.sequence);
    assert.equal(request.records.buffer === memory, isShared);
    assert.deepEqual(decodeEntries(request.records), batch.entries);
    assert.deepEqual(request.hardState, batch.hardState);
  };
  sender.send({ kind: "limitSize", sizeMaxBytes: 1 });
  sender.sendBatch(batchAt(1), 1, true);
  sender.sendBatch(batchAt(2), 2, false);
  assert.equal(receiver.take()?.kind, "limitSize");
  expect(batchAt(1), true);
  expect(batchAt(2), false);
  const withVote = { ...batchAt(3), hardState: { currentTerm: 1, votedFor: "n1", commitIndex: 0 } };
  for (const batch of [withVote, batchAt(4, 17, 1024 * 1024)]) {
    sender.sendBatch(batch, batch.sequence, true);
    expect(batch, false);
  }
  assert.equal(receiver.take(), null);
});

test("thread channel: a batch sent just before the receiver stops polling is still received", async (t) => {
  const { port1, port2 } = new MessageChannel();
  t.after(() => port1.close());
  const memory = allocateChannelMemory();
  const sender = new RequestSender(port1, memory);
  let taken = 0;
  new RequestReceiver(port2, memory).listen(() => {
    taken += 1;
    if (taken < 200) sender.sendBatch(batchAt(taken + 1), taken + 1, true);
  });
  sender.sendBatch(batchAt(1), 1, true);
  await eventually("all batches", () => (taken === 200 ? true : null));
});

/**
 * Runs `body`, and `interrupt` just before its atomic operation number `step`, as another thread might.
 * Returns whether `body` had that many.
 */
function interruptAt(step: number, interrupt: () => void, body: () => void): boolean {
  const { load, store, wait } = Atomics;
  let left = step;
  const counted =
    (operation: (...parts: never[]) => unknown) =>
    (...parts: never[]): unknown => {
      if (left-- === 0) interrupt();
      return operation(...parts);
    };
  Object.assign(Atomics, { load: counted(load), store: counted(store), wait: counted(wait) });
  try {
    body();
  } finally {
    Object.assign(Atomics, { load, store, wait });
  }
  return left < 0;
}

test("thread channel: a batch is delivered under every interleaving of the sending and receiving threads", async (t) => {
  for (let step = 0, wasReached = true; wasReached; step++) {
    const { port1, port2 } = new MessageChannel();
    t.after(() => port1.close());
    const memory = allocateChannelMemory();
    let wakeUps = 0;
    const sender = new RequestSender({ postMessage: () => (wakeUps += 1) }, memory);
    let taken = 0;
    new RequestReceiver(port2, memory).listen(() => (taken += 1));
    // A late wake-up: the thread finds nothing, and goes back to sleep.
    const wake = (): void => void port2.emit("message", null);
    wasReached = interruptAt(step, () => sender.sendBatch(batchAt(1), 1, true), wake);
    if (wakeUps > 0) wake();
    await nextTurn();
    assert.equal(taken, wasReached ? 1 : 0, `sent before operation ${step}`);
  }
});
