import assert from "node:assert/strict";
import { once } from "node:events";
import { performServerHandshake } from "node:http2";
import type { AddressInfo, Socket } from "node:net";
import { connect, createServer } from "node:net";
import { type TestContext, test } from "node:test";
import { GENEROUS_MS, until } from "@quorate/testkit/eventually";
import { mendFirstRequest } from "../../src/api/etcd/transport/first-request.ts";

const PREFACE = Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
const PATH = "/etcdserverpb.Maintenance/Status";

function frame(
  type: number,
  flags: number,
  stream: number,
  body: Uint8Array = Buffer.of(),
): Buffer {
  const bytes = Buffer.concat([Buffer.of(0, 0, 0, type, flags, 0, 0, 0, stream), body]);
  bytes.writeUIntBE(body.length, 0, 3);
  return bytes;
}

const literal = (first: number, text: string): Buffer =>
  Buffer.concat([Buffer.of(first, text.length), Buffer.from(text)]);

const SETTINGS = frame(4, 0, 0);
const ACK = frame(4, 1, 0);
/** POST, http, and both literals, which enter HPACK's table. The second request refers to them there. */
const FIRST = frame(
  1,
  5,
  1,
  Buffer.concat([
    Buffer.of(0x83, 0x86),
    literal(0x45, PATH),
    literal(0x41, "http://127.0.0.1:2379"),
  ]),
);
const SECOND = frame(1, 5, 3, Buffer.of(0x83, 0x86, 0xbf, 0xbe));

/** A client that has sent its settings and has got the server's, and what the server has seen of it. */
async function greeted(t: TestContext) {
  const server = createServer({ pauseOnConnect: true }).listen(0, "127.0.0.1");
  await once(server, "listening");
  const client = connect((server.address() as AddressInfo).port, "127.0.0.1").setNoDelay(true);
  const [socket] = (await once(server, "connection")) as [Socket];
  t.after(() => [client.destroy(), socket.destroy(), server.close()]);
  client.on("error", () => undefined);
  const seen = { isReady: false, paths: [] as unknown[] };
  const stopWaiting = mendFirstRequest(
    socket,
    () => {
      seen.isReady = true;
      const session = performServerHandshake(socket).on("error", () => undefined);
      session.on("stream", (stream, headers) => {
        stream.on("error", () => undefined);
        seen.paths.push(headers[":path"]);
      });
    },
    GENEROUS_MS,
  );
  client.write(Buffer.concat([PREFACE, SETTINGS]));
  assert.deepEqual(await once(client, "data"), [SETTINGS]);
  return { client, socket, seen, stopWaiting };
}

test("a URL as :authority is accepted, before or after the client's acknowledgement", async (t) => {
  for (const frames of [
    [ACK, FIRST],
    [FIRST, ACK],
  ]) {
    const { client, socket, seen } = await greeted(t);
    const bytes = Buffer.concat(frames);
    const readBefore = socket.bytesRead;
    client.write(bytes.subarray(0, 20));
    await until("the first part", () => socket.bytesRead === readBefore + 20, 1);
    client.write(bytes.subarray(20));
    await until("the first request", () => seen.paths.length === 1, 1);
    // This one acknowledges the settings of node:http2.
    client.write(Buffer.concat([ACK, SECOND]));
    await until("the second request", () => seen.paths.length === 2, 1);
    assert.deepEqual(seen.paths, [PATH, PATH]);
  }
});

test("a connection without a request is handed over at a ping, or when the port stops waiting", async (t) => {
  const pinging = await greeted(t);
  pinging.client.write(Buffer.concat([ACK, frame(6, 0, 0, Buffer.alloc(8))]));
  await until("the handover", () => pinging.seen.isReady, 1);
  const idle = await greeted(t);
  idle.stopWaiting();
  assert.equal(idle.seen.isReady, false);
  idle.client.write(ACK);
  await until("the handover", () => idle.seen.isReady, 1);
});

test("a client that keeps sending and never acknowledges is disconnected", async (t) => {
  const { client, socket, seen } = await greeted(t);
  client.write(Buffer.concat(Array.from({ length: 20 }, () => frame(0, 0, 1, Buffer.alloc(8192)))));
  await once(socket, "close");
  assert.equal(seen.isReady, false);
});
