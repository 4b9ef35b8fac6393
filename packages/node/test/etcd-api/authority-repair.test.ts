import assert from "node:assert/strict";
import { once } from "node:events";
import { performServerHandshake } from "node:http2";
import type { AddressInfo, Socket } from "node:net";
import { connect, createServer } from "node:net";
import { type TestContext, test } from "node:test";
import { GENEROUS_MS, until } from "@quorate/testkit/eventually";
import { repairAuthority } from "../../src/api/etcd/transport/authority-repair.ts";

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

function literal(first: number, text: string): Buffer {
  const length = text.length < 127 ? [text.length] : [127, text.length - 127];
  return Buffer.concat([Buffer.of(first, ...length), Buffer.from(text)]);
}

/** POST, http, and two literals, which enter HPACK's table. */
const request = (stream: number, authority: Buffer): Buffer =>
  frame(1, 5, stream, Buffer.concat([Buffer.of(0x83, 0x86), literal(0x45, PATH), authority]));
/** It refers to the two newest entries of the table. */
const repeated = (stream: number): Buffer => frame(1, 5, stream, Buffer.of(0x83, 0x86, 0xbf, 0xbe));

const SETTINGS = frame(4, 0, 0);
const ACK = frame(4, 1, 0);
const URL_AUTHORITY = literal(0x41, "http://127.0.0.1:2379");
const MARKED_AUTHORITIES = [
  literal(0x41, "#initially=[http://127.0.0.1:2379]"),
  literal(0x41, `#initially=[${"https://127.0.0.1:2379;".repeat(8)}]`),
  // `#aaaaaaaa` in Huffman's code.
  Buffer.from("4187ffa18c6318c63f", "hex"),
];

/** A client that has sent its settings and has got the server's, and what the server has seen of it. */
async function connectHttp2(t: TestContext, ackWaitMs = GENEROUS_MS) {
  const server = createServer({ pauseOnConnect: true }).listen(0, "127.0.0.1");
  await once(server, "listening");
  const client = connect((server.address() as AddressInfo).port, "127.0.0.1").setNoDelay(true);
  const [socket] = (await once(server, "connection")) as [Socket];
  t.after(() => [client.destroy(), socket.destroy(), server.close()]);
  client.on("error", () => undefined);
  const seen = { route: "", isClosed: false, paths: [] as unknown[] };
  const stopWaiting = repairAuthority(
    socket,
    100,
    (transport) => {
      seen.route = transport === socket ? "direct" : "relayed";
      const session = performServerHandshake(transport).on("error", () => undefined);
      session.on("close", () => (seen.isClosed = true));
      session.on("stream", (stream, headers) => {
        stream.on("error", () => undefined);
        seen.paths.push(headers[":path"]);
      });
    },
    ackWaitMs,
  );
  client.write(Buffer.concat([PREFACE, SETTINGS]));
  assert.deepEqual(await once(client, "data"), [frame(4, 0, 0, Buffer.of(0, 3, 0, 0, 0, 100))]);
  const sendSplit = async (...frames: Buffer[]): Promise<void> => {
    const bytes = Buffer.concat(frames);
    const readBefore = socket.bytesRead;
    client.write(bytes.subarray(0, 20));
    await until("the first part", () => socket.bytesRead === readBefore + 20, 1);
    client.write(bytes.subarray(20));
  };
  const untilRequests = (count: number): Promise<unknown> =>
    until(`${count} requests`, () => seen.paths.length === count, 1);
  return { client, seen, stopWaiting, sendSplit, untilRequests };
}

test("the server accepts a URL in the HTTP/2 :authority header, before or after the SETTINGS ACK", async (t) => {
  const first = request(1, URL_AUTHORITY);
  for (const frames of [
    [ACK, first],
    [first, ACK],
  ]) {
    const { client, seen, sendSplit, untilRequests } = await connectHttp2(t);
    await sendSplit(...frames);
    await untilRequests(1);
    // This one acknowledges the settings of node:http2.
    client.write(Buffer.concat([ACK, repeated(3)]));
    await untilRequests(2);
    assert.deepEqual([seen.route, seen.paths], ["direct", [PATH, PATH]]);
  }
});

test("the server accepts etcd client 3.5.0's malformed :authority header on every request", async (t) => {
  for (const authority of MARKED_AUTHORITIES) {
    const { client, seen, sendSplit, untilRequests } = await connectHttp2(t);
    await sendSplit(request(1, authority), ACK);
    await untilRequests(1);
    await sendSplit(ACK, request(3, authority), repeated(5), request(7, authority));
    await untilRequests(4);
    client.destroy();
    await until("the end of the session", () => seen.isClosed, 1);
  }
});

test("the server repairs an invalid :authority header even if the client idles or pings before its first request", async (t) => {
  const pinging = await connectHttp2(t);
  pinging.client.write(frame(6, 0, 0, Buffer.alloc(8)));
  const idle = await connectHttp2(t);
  idle.stopWaiting();
  for (const { client, seen, untilRequests } of [pinging, idle]) {
    await until("the handover", () => seen.route === "relayed", 1);
    client.write(Buffer.concat([ACK, ACK, request(1, URL_AUTHORITY)]));
    await untilRequests(1);
  }
});

test("the server does not wait forever for a client to acknowledge the HTTP/2 SETTINGS frame", async (t) => {
  const silent = await connectHttp2(t, 1);
  silent.client.write(request(1, URL_AUTHORITY));
  await silent.untilRequests(1);
  const { client, seen } = await connectHttp2(t);
  const body = Array.from({ length: 20 }, () => frame(0, 0, 1, Buffer.alloc(8192)));
  client.write(Buffer.concat([request(1, URL_AUTHORITY), ...body]));
  await until("the handover", () => seen.route === "relayed", 1);
});
