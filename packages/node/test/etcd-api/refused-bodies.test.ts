import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, createServer, type ServerHttp2Stream } from "node:http2";
import type { AddressInfo } from "node:net";
import { mock, test } from "node:test";
import { Code, EtcdError } from "@quorate/wire/etcd";
import {
  REFUSED_REQUEST_DRAIN_MS,
  refuseGrpc,
} from "../../src/api/etcd/transport/calls/grpc-wire.ts";

test("etcd port: when a call is rejected, the node drains the request body for a grace period before resetting the stream", async (t) => {
  mock.timers.enable({ apis: ["setTimeout"] });
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const session = connect(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  t.after(() => [session.destroy(), server.close()]);
  const call = session.request({ ":method": "POST" }).resume();
  const [stream] = (await once(server, "stream")) as [ServerHttp2Stream];
  refuseGrpc(stream.resume(), new EtcdError(Code.unauthenticated, "no"));
  await once(call, "response");
  await new Promise((resolve) => session.ping(resolve));
  assert.equal(stream.closed, false);
  call.write("late");
  assert.equal(String(await once(stream, "data")), "late");
  mock.timers.tick(REFUSED_REQUEST_DRAIN_MS);
  assert.equal(stream.closed, true);
});
