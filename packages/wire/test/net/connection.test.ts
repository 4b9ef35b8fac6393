import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";

import type { PutRequest, WireMessage } from "@quorate/wire";
import { encodeFrame } from "@quorate/wire";
import { ConnectionError, systemStack } from "@quorate/wire/net";
import { elapse, ManualTime, steppedStack, until } from "../../../testkit/src/manual-time.ts";
import {
  connectTo,
  helloFrom,
  startRecordingListener,
  rawServer,
  rawSocket,
} from "../../../testkit/src/peers.ts";

function put(requestId: number, valueBytes = 1): PutRequest {
  return {
    type: "Put",
    requestId,
    key: Uint8Array.of(107),
    value: new Uint8Array(valueBytes).fill(requestId),
    ifRevision: null,
    session: null,
  };
}

function requestIds(messages: readonly WireMessage[]): number[] {
  return messages.map((message) => ("requestId" in message ? message.requestId : -1));
}

test("Connection: carries messages both ways, in order, small and large mixed", async (t) => {
  const server = await startRecordingListener(t);
  const { connection, recorder } = await connectTo(t, server.address);
  const sent = Array.from({ length: 300 }, (_, i) => put(i + 1, i % 10 === 0 ? 100_000 : 20));

  for (const message of sent) connection.send(message);

  const entry = server.firstAccepted();
  const received = await entry.recorder.waitForMessages(sent.length);
  assert.deepEqual(
    requestIds(received),
    sent.map(({ requestId }) => requestId),
  );
  assert.deepEqual(received[10], sent[10]);
  entry.connection.send({ type: "Status", requestId: 9 });
  assert.deepEqual(await recorder.waitForMessages(1), [{ type: "Status", requestId: 9 }]);
});

test("Connection: exposes the remote side's handshake message and address", async (t) => {
  const server = await startRecordingListener(t, { accept: () => helloFrom("n7") });
  const { connection } = await connectTo(t, server.address);
  assert.equal(connection.remoteHello.from, "n7");
  assert.equal(connection.remoteAddress, server.address);
  assert.equal(server.firstAccepted().connection.remoteHello.from, "tester");
});

test("Connection: messages sent in one event loop iteration arrive in one read", async (t) => {
  const server = await startRecordingListener(t);
  const { connection } = await connectTo(t, server.address);
  const entry = server.firstAccepted();
  const batchesBefore = entry.recorder.batchCount;
  for (let id = 1; id <= 20; id += 1) connection.send(put(id));
  assert.ok(connection.queuedBytes > 0, "nothing is written before the turn ends");

  await entry.recorder.waitForMessages(20);
  await new Promise(setImmediate);

  assert.equal(entry.recorder.batchCount - batchesBefore, 1);
});

test("Connection: flush writes all queued messages to the socket at once", async (t) => {
  const server = await startRecordingListener(t);
  const { connection } = await connectTo(t, server.address);
  connection.send(put(1));
  connection.flush();
  assert.equal(connection.queuedBytes, 0);
});

test("Connection: decodes frames that arrive one byte at a time", async (t) => {
  const server = await startRecordingListener(t);
  const socket = await rawSocket(t, server.listener.port);
  socket.setNoDelay(true);
  const bytes = Buffer.concat([helloFrom("slow"), put(1, 300), put(2)].map((m) => encodeFrame(m)));
  const accepted = server.nextAccepted();

  for (const byte of bytes) {
    socket.write(Uint8Array.of(byte));
    await new Promise(setImmediate);
  }

  const { recorder } = await accepted;
  assert.deepEqual(await recorder.waitForMessages(2), [put(1, 300), put(2)]);
});

test("Connection: close delivers the messages already sent, and notifies each side once", async (t) => {
  const server = await startRecordingListener(t);
  const { connection, recorder } = await connectTo(t, server.address);
  for (let id = 1; id <= 50; id += 1) connection.send(put(id, 50_000));

  connection.close();
  connection.send(put(51));

  const entry = server.firstAccepted();
  assert.equal(await recorder.closed, null);
  assert.equal((await entry.recorder.closed)?.kind, "closed");
  assert.equal(entry.recorder.messages.length, 50);
  assert.equal(recorder.closeCount, 1);
  assert.equal(connection.isOpen, false);
});

test("Connection: close completes without a timeout even while reading is paused", async (t) => {
  // Time stands still, so no timer can end the connection.
  const { stack } = new ManualTime();
  const server = await startRecordingListener(t);
  const { connection, recorder } = await connectTo(t, server.address, { stack });
  connection.pauseReading();
  server.firstAccepted().connection.send(put(1, 100_000));
  server.firstAccepted().connection.flush();

  connection.close();

  await until("the other side's end to be read", () => recorder.closeCount > 0);
  assert.equal(await recorder.closed, null);
  assert.equal(recorder.messages.length, 0, "nothing is handed over after close");
});

test("Connection: a reset by the peer is reported through onClose, and later calls do not throw", async (t) => {
  const server = await startRecordingListener(t);
  const socket = await rawSocket(t, server.listener.port);
  const accepted = server.nextAccepted();
  socket.write(encodeFrame(helloFrom("rude")));
  const { connection, recorder } = await accepted;

  socket.resetAndDestroy();

  assert.equal((await recorder.closed)?.kind, "reset");
  connection.send(put(1));
  connection.flush();
  connection.close();
});

test("Connection: pauseReading holds back messages until resumeReading", async (t) => {
  const server = await startRecordingListener(t);
  const { connection, recorder } = await connectTo(t, server.address);
  const entry = server.firstAccepted();
  entry.connection.pauseReading();
  for (let id = 1; id <= 3; id += 1) connection.send(put(id));
  connection.flush();

  // The other direction still works, and takes longer than the puts on their way here.
  entry.connection.send({ type: "Status", requestId: 7 });
  await recorder.waitForMessages(1);
  assert.equal(entry.recorder.messages.length, 0);

  entry.connection.resumeReading();
  assert.deepEqual(requestIds(await entry.recorder.waitForMessages(3)), [1, 2, 3]);
});

test("Connection: resumeReading takes effect only once the send queue has drained", async (t) => {
  const server = await startRecordingListener(t, { queueMaxBytes: Infinity });
  const { connection, recorder } = await connectTo(t, server.address);
  const other = await connectTo(t, server.address);
  const [entry, otherEntry] = server.accepted;
  assert.ok(entry !== undefined && otherEntry !== undefined);
  /** Whatever was sent before it on the other connection has arrived, too. */
  const passed = async (): Promise<void> => {
    other.connection.send(put(1));
    await otherEntry.recorder.waitForMessages(otherEntry.recorder.messages.length + 1);
    await new Promise(setImmediate);
  };
  for (const isOwnerFirst of [true, false]) {
    const before: number = entry.recorder.messages.length;
    entry.connection.pauseReading();
    connection.pauseReading();
    const sent = recorder.messages.length + 32;
    for (let id = 1; id <= 32; id += 1) entry.connection.send(put(id, 1024 * 1024));
    assert.ok(entry.connection.queuedBytes > 1024 * 1024, "more than the system takes");
    connection.send(put(7));
    connection.flush();
    if (isOwnerFirst) entry.connection.resumeReading();
    else connection.resumeReading();
    if (!isOwnerFirst) await recorder.waitForMessages(sent);
    await passed();
    assert.equal(entry.recorder.messages.length, before);
    if (isOwnerFirst) connection.resumeReading();
    else entry.connection.resumeReading();
    await entry.recorder.waitForMessages(before + 1);
    await recorder.waitForMessages(sent);
  }
});

test("Connection: destroy discards the send queue", async (t) => {
  const server = await startRecordingListener(t, { queueMaxBytes: Infinity });
  const { connection, recorder } = await connectTo(t, server.address);
  connection.pauseReading();
  const { connection: writer, recorder: written } = server.firstAccepted();
  for (let id = 1; id <= 32; id += 1) writer.send(put(id, 1024 * 1024));
  assert.ok(writer.queuedBytes > 0);
  writer.destroy(new ConnectionError("overflow", writer.remoteAddress, { message: "let go" }));
  assert.equal(writer.queuedBytes, 0);
  assert.equal((await written.closed)?.kind, "overflow");
  connection.resumeReading();
  await recorder.closed;
});

test("Connection: a peer that never reads is disconnected once the send queue exceeds its limit", async (t) => {
  const server = await startRecordingListener(t, { queueMaxBytes: 1_000_000 });
  const socket = await rawSocket(t, server.listener.port);
  socket.pause();
  const accepted = server.nextAccepted();
  socket.write(encodeFrame(helloFrom("deaf")));
  const { connection, recorder } = await accepted;

  let sentBytes = 0;
  while (connection.isOpen && sentBytes < 200_000_000) {
    connection.send(put(1, 100_000));
    sentBytes += 100_000;
    assert.ok(connection.queuedBytes < 1_200_000);
    await new Promise(setImmediate);
  }

  assert.equal((await recorder.closed)?.kind, "overflow");
  assert.equal(connection.queuedBytes, 0);
});

test("Connection: a peer that sends requests but reads no replies is throttled, then disconnected", async (t) => {
  const server = await startRecordingListener(t, { keepAlive: { intervalMs: 40, silenceMs: 200 } });
  const socket = await rawSocket(t, server.listener.port);
  socket.pause();
  const accepted = server.nextAccepted();
  socket.write(encodeFrame(helloFrom("greedy")));
  const { connection, recorder } = await accepted;
  recorder.onMessage = () => connection.send(put(1, 1_000_000));
  const question = encodeFrame({ type: "Status", requestId: 1 });

  let peakBytes = 0;
  const asking = setInterval(() => {
    for (let i = 0; i < 10; i += 1) socket.write(question);
    peakBytes = Math.max(peakBytes, connection.queuedBytes);
  }, 5);
  const error = await recorder.closed;
  clearInterval(asking);

  assert.equal(error?.kind, "overflow");
  assert.ok(peakBytes < 16_000_000, `${peakBytes} bytes waited`);
});

test("Connection: a second handshake message closes the connection with a protocol error", async (t) => {
  const server = await startRecordingListener(t);
  const { connection, recorder } = await connectTo(t, server.address);
  connection.send(helloFrom("again"));
  assert.equal((await server.firstAccepted().recorder.closed)?.kind, "protocol");
  assert.equal((await recorder.closed)?.kind, "closed");
});

test("NetworkStack: onViolation is called for a protocol error, but not for a normal close", async (t) => {
  const heard: Error[] = [];
  const stack = { ...systemStack, onViolation: (error: Error): void => void heard.push(error) };
  const server = await startRecordingListener(t, { stack });
  const first = await connectTo(t, server.address);
  first.connection.close();
  await server.firstAccepted().recorder.closed;
  assert.deepEqual(heard, []);
  const { connection } = await connectTo(t, server.address);
  const accepted = server.accepted[1];
  assert.ok(accepted !== undefined);
  connection.send(helloFrom("again"));
  const closed = await accepted.recorder.closed;
  assert.deepEqual(heard, [closed]);
});

test("Connection: garbage after the handshake closes the connection with a protocol error", async (t) => {
  const server = await startRecordingListener(t);
  const rubbish = [
    Uint8Array.of(0, 0, 0, 0),
    Uint8Array.of(0xff, 0xff, 0xff, 0xff),
    Uint8Array.of(0, 0, 0, 3, 0xc1, 0xc1, 0xc1),
    encodeFrame(put(1)).fill(0xa5, 6),
  ];
  for (const bytes of rubbish) {
    const socket = await rawSocket(t, server.listener.port);
    const accepted = server.nextAccepted();
    socket.write(encodeFrame(helloFrom("vandal")));
    const { recorder } = await accepted;
    socket.write(bytes);
    assert.equal((await recorder.closed)?.kind, "protocol");
    assert.equal(recorder.messages.length, 0);
  }
});

// Rules: S17
test("Keep-alive: measures the round trip and answers pings", async (t) => {
  const time = new ManualTime();
  const server = await startRecordingListener(t);
  const { connection } = await connectTo(t, server.address, {
    keepAlive: { intervalMs: 10, silenceMs: 2000 },
    stack: time.stack,
  });
  assert.equal(connection.roundTripMs, null);
  time.advance(7);
  await until("a Pong", () => connection.roundTripMs !== null);
  assert.equal(connection.roundTripMs, 7);
});

test("Keep-alive: closes a connection whose peer stays silent", async (t) => {
  const { address } = await rawServer(t, (socket) => {
    socket.resume();
    socket.write(encodeFrame(helloFrom("n1")));
  });
  const { recorder } = await connectTo(t, address, {
    keepAlive: { intervalMs: 20, silenceMs: 100 },
  });
  assert.equal((await recorder.closed)?.kind, "silent");
});

test("Keep-alive: a peer that has paused reading is not timed out", async (t) => {
  const stack = steppedStack(10);
  const server = await startRecordingListener(t, { stack });
  const { connection, recorder } = await connectTo(t, server.address, {
    keepAlive: { intervalMs: 50, silenceMs: 1000 },
    stack,
  });
  const { connection: busy } = server.firstAccepted();
  busy.pauseReading();
  // Its Pings are not read, and nothing else is sent to it.
  await Promise.race([recorder.closed, elapse(stack, 1800)]);
  assert.equal(connection.isOpen, true);
});

test("Keep-alive: a peer that has paused reading is not timed out even when data is queued for it", async (t) => {
  const stack = steppedStack(10);
  const server = await startRecordingListener(t, { stack });
  const { connection, recorder } = await connectTo(t, server.address, {
    keepAlive: { intervalMs: 50, silenceMs: 1000 },
    stack,
    queueMaxBytes: Infinity,
  });
  const { connection: busy } = server.firstAccepted();
  busy.pauseReading();
  // More than the system takes.
  for (let id = 1; id <= 32; id += 1) connection.send(put(id, 1024 * 1024));
  assert.ok(connection.queuedBytes > 0);
  await Promise.race([recorder.closed, elapse(stack, 1800)]);
  assert.equal(connection.isOpen, true);
});

test("Keep-alive: a stall of the local process does not time out the peer", async (t) => {
  const time = new ManualTime();
  const server = await startRecordingListener(t);
  const { connection, recorder } = await connectTo(t, server.address, {
    keepAlive: { intervalMs: 20, silenceMs: 100 },
    stack: time.stack,
  });
  // No ping under way: nothing will wait in the socket when the stall is over.
  await until("the first Pong", () => connection.roundTripMs === 0);
  time.stall(400);
  time.advance(10);
  await until("the next Pong", () => connection.roundTripMs !== 0 || !connection.isOpen);
  assert.equal(recorder.closeCount, 0);
  assert.equal(connection.isOpen, true);
});

test("Keep-alive: after a link failure drops a Ping or Pong, both sides resume pinging once the link recovers", async (t) => {
  const keepAlive = { intervalMs: 10, silenceMs: 60_000 };
  const server = await startRecordingListener(t, { keepAlive });
  const { connection } = await connectTo(t, server.address, { keepAlive });
  const ends = [connection, server.firstAccepted().connection];
  for (const lost of [
    { sending: true, receiving: false },
    { sending: false, receiving: true },
  ]) {
    connection.lose(lost);
    // Longer than the interval: each side's next Ping is lost, or its Pong is.
    await elapse(steppedStack(), 40);
    const before = ends.map((end) => end.roundTripMs);
    connection.lose({ sending: false, receiving: false });
    const measured = (end: typeof connection, at: number): boolean =>
      end.roundTripMs !== before[at];
    await until("each end to hear from the other", () => ends.every(measured));
  }
});

test("Connection: messages that arrive together with the handshake are delivered in order once the connection is established", async (t) => {
  const { address } = await rawServer(t, (socket) => {
    socket.write(Buffer.concat([helloFrom("n1"), put(1), put(2)].map((m) => encodeFrame(m))));
    socket.once("data", () => socket.end());
  });
  const { recorder } = await connectTo(t, address);
  assert.equal(recorder.messages.length, 0, "not before the connection is in hand");
  assert.deepEqual(requestIds(await recorder.waitForMessages(2)), [1, 2]);
  assert.equal((await recorder.closed)?.kind, "closed");
});

test("Connection: onDrain is called once when a backed-up send queue has emptied", async (t) => {
  const server = await startRecordingListener(t);
  const socket = await rawSocket(t, server.listener.port);
  socket.pause();
  const accepted = server.nextAccepted();
  socket.write(encodeFrame(helloFrom("late")));
  const { connection, recorder } = await accepted;
  for (let id = 0; id < 100; id += 1) connection.send(put(id, 100_000));
  connection.flush();
  assert.ok(connection.queuedBytes > 0);
  assert.equal(recorder.drainCount, 0);

  const drained = once(socket, "data");
  socket.resume();
  await drained;
  await until("the queue to drain", () => connection.queuedBytes === 0);
  await new Promise(setImmediate);

  assert.equal(recorder.drainCount, 1);
});

test("Connection: reading resumes after a send backlog clears, even while small messages are still being sent", async (t) => {
  const server = await startRecordingListener(t);
  const { connection } = await connectTo(t, server.address);
  const { connection: sending, recorder } = server.firstAccepted();
  for (let id = 0; id < 40; id += 1) sending.send(put(id, 100_000));
  assert.ok(sending.queuedBytes > 2_000_000, "over the limit above which it does not read");
  let isOver = false;
  const keepSending = (): void => {
    sending.send(put(1));
    if (!isOver) setImmediate(keepSending);
  };
  keepSending();

  connection.send({ type: "Status", requestId: 1 });
  await recorder.waitForMessages(1);
  isOver = true;
});

test("Connection: keeps reading after it sends a large frame, even if the socket emits no 'drain' event", async (t) => {
  const server = await startRecordingListener(t);
  const { connection, recorder } = await connectTo(t, server.address);
  const { connection: answering, recorder: asked } = server.firstAccepted();
  const overhead = encodeFrame(put(1, 100_000)).length - 4 - 100_000;
  const mebibyte = 1024 * 1024;
  let questions = 0;
  for (const limitBytes of [64 * 1024, 256 * 1024, mebibyte, 8 * mebibyte - overhead]) {
    for (const valueBytes of [limitBytes - 1, limitBytes]) {
      questions += 1;
      answering.send(put(questions, valueBytes));
      // Not read before it was written: without a drain, nothing but this would tell.
      await recorder.waitForMessages(questions);
      connection.send({ type: "Status", requestId: questions });
      await asked.waitForMessages(questions);
    }
  }
  assert.deepEqual(requestIds(recorder.messages), requestIds(asked.messages));
});

test("Connection: a large zero-copy message arrives intact and in order", async (t) => {
  const server = await startRecordingListener(t);
  const { connection } = await connectTo(t, server.address);
  const value = new Uint8Array(new SharedArrayBuffer(3_000_000)).fill(5);
  connection.send(put(1));
  const frameBytes = connection.sendShared({ ...put(2), value });
  connection.send(put(3));
  const received = await server.firstAccepted().recorder.waitForMessages(3);
  assert.deepEqual(requestIds(received), [1, 2, 3]);
  const large = received[1];
  assert.ok(large?.type === "Put");
  assert.equal(Buffer.compare(large.value, value), 0);
  assert.equal(frameBytes, encodeFrame({ ...put(2), value }).length);
});
