import assert from "node:assert/strict";
import { once } from "node:events";
import type { IncomingHttpHeaders, ServerHttp2Stream } from "node:http2";
import { createServer } from "node:http2";
import type { AddressInfo } from "node:net";
import type { TestContext } from "node:test";
import { test } from "node:test";

import * as etcd from "../../src/etcd/index.ts";

type Reaction = (stream: ServerHttp2Stream, headers: IncomingHttpHeaders) => void;

/** A client of a server that treats its calls as `reactions` say, in order. */
async function scripted(t: TestContext, ...reactions: Reaction[]): Promise<etcd.EtcdClient> {
  const server = createServer().listen(0, "127.0.0.1");
  server.on("stream", (stream: ServerHttp2Stream, headers: IncomingHttpHeaders) => {
    stream.on("error", () => undefined).resume();
    reactions.shift()?.(stream, headers);
  });
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  const client = new etcd.EtcdClient(`127.0.0.1:${port}`, { responseMaxBytes: 200_000 });
  t.after(() => {
    client.close();
    server.close();
  });
  return client;
}

function replying(bytes: Buffer, status = "0"): Reaction {
  return (stream) => {
    stream.respond({ ":status": 200 }, { waitForTrailers: true });
    stream.once("wantTrailers", () => stream.sendTrailers({ "grpc-status": status }));
    stream.end(bytes);
  };
}

function rangeOf(size: number): Buffer {
  return etcd.RangeResponse.frame({ count: size, kvs: [{ value: Buffer.alloc(size) }] });
}

test("etcd client: a stream yields responses of any size, and then reports its gRPC status", async (t) => {
  const sizes = [1, 100_000, 0, 2];
  const client = await scripted(t, replying(Buffer.concat(sizes.map(rangeOf)), "11"));
  const counts: number[] = [];
  const read = async (): Promise<void> => {
    for await (const { count } of client.stream("Range")) counts.push(count);
  };
  await assert.rejects(read, { code: etcd.Code.outOfRange });
  assert.deepEqual(counts, sizes);
});

test("etcd client: each kind of failure maps to its gRPC code, and the next call succeeds", async (t) => {
  const failures: [Reaction, object][] = [
    [
      (stream) =>
        stream.respond({ "grpc-status": 7, "grpc-message": "no%21" }, { endStream: true }),
      { code: etcd.Code.permissionDenied, message: "no!" },
    ],
    [replying(rangeOf(300_000)), { code: etcd.Code.resourceExhausted }],
    [replying(rangeOf(9).subarray(0, 8)), { code: etcd.Code.internal }],
    [(stream) => stream.respond({ ":status": 404 }), { code: etcd.Code.unknown }],
    [(stream) => stream.session?.destroy(), { code: etcd.Code.unavailable }],
  ];
  const client = await scripted(t, ...failures.map(([reaction]) => reaction), replying(rangeOf(3)));
  for (const [, expected] of failures) {
    const call = client.call("Range", {});
    await assert.rejects(call, expected);
    await assert.rejects(call, (error) => !(error instanceof etcd.NotSentError));
  }
  assert.equal((await client.call("Range", {})).count, 3);
  await assert.rejects(client.call("Range", {}, { timeoutMs: 1 }), {
    code: etcd.Code.deadlineExceeded,
  });
});

test("etcd client: a call that cannot connect fails with NotSentError", async () => {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  using client = new etcd.EtcdClient(`127.0.0.1:${(server.address() as AddressInfo).port}`);
  server.close();
  await once(server, "close");
  await assert.rejects(client.call("Put", {}), etcd.NotSentError);
});

test("etcd client: the idle timeout restarts with each response", async (t) => {
  const opened = Promise.withResolvers<Parameters<Reaction>>();
  const client = await scripted(t, (...call) => opened.resolve(call));
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const call = client.stream("Range", { timeoutMs: 1000, isIdleTimeout: true });
  const [stream, headers] = await opened.promise;
  assert.equal(headers["grpc-timeout"], undefined);
  stream.respond();
  for (const size of [1, 2, 3]) {
    t.mock.timers.tick(999);
    stream.write(rangeOf(size));
    assert.equal((await call.next())?.count, size);
  }
  t.mock.timers.tick(1000);
  await assert.rejects(call.next(), { code: etcd.Code.deadlineExceeded });
});
