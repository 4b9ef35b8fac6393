import assert from "node:assert/strict";
import type { ClientHttp2Stream } from "node:http2";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { until } from "@quorate/testkit/eventually";
import { METHODS } from "@quorate/wire/etcd";
import { MIB, times } from "../limits/operations.ts";
import { startEtcdCluster } from "./etcd-cluster.ts";
import { pinged, prefixOf, rawCall, rawSession, statusOf } from "./raw-calls.ts";

const { Put, Watch } = METHODS;
const CREATE = Watch.request.frame({ createRequest: { key: Buffer.from("k") } });
const STREAMS = 6000;

/** Since nghttp2 1.71, a client ends its own session if it has queued over 5,000 frames. */
async function inTwoHalves<Outcome>(open: () => Promise<Outcome>): Promise<Outcome[]> {
  const first = await Promise.all(times(STREAMS / 2, open));
  return [...first, ...(await Promise.all(times(STREAMS / 2, open)))];
}

test("a client can cancel and reopen thousands of watch streams at once without losing its connection", async (t) => {
  await using cluster = await startEtcdCluster({ size: 1 });
  const session = await rawSession(t, cluster.endpoints[0] ?? "");
  const open = async () => {
    const streams: ClientHttp2Stream[] = [];
    const outcomes = await inTwoHalves(
      () =>
        new Promise((resolve) => {
          const stream = rawCall(session, Watch.path).end(CREATE);
          streams.push(stream);
          stream.once("data", () => resolve("created"));
          stream.once("close", () => resolve(`reset ${stream.rstCode}`));
        }),
    );
    assert.deepEqual(new Set(outcomes), new Set(["created"]));
    return streams;
  };
  const first = await open();
  const hasRoom = () => (session.remoteSettings.maxConcurrentStreams ?? 0) >= 2 * STREAMS;
  await until("the limit has risen", hasRoom, 5);
  await pinged(session);
  for (const [at, stream] of first.entries()) {
    // Lets the client send its queue. The last 1,500 cancellations leave with the new streams.
    if (at === STREAMS - 1500) await setImmediate();
    stream.destroy(new Error("cancelled"));
  }
  await open();
  await until("the old watches end", () => cluster.servers[0]?.status().watches === STREAMS, 5);
  session.destroy();
});

for (const [name, request] of [
  ["Watch", CREATE],
  ["LeaseKeepAlive", prefixOf(0)],
] as const) {
  test(`${name} streams beyond the memory budget are rejected, and puts on the same connection still succeed`, async (t) => {
    t.mock.method(process, "constrainedMemory", () => 512 * MIB);
    const settings = { "store-max-bytes": 64 * MIB };
    await using cluster = await startEtcdCluster({ size: 1, settings });
    const session = await rawSession(t, cluster.endpoints[0] ?? "");
    const open = (): Promise<string> =>
      new Promise((resolve) => {
        const stream = rawCall(session, METHODS[name].path).once("data", () => resolve("open"));
        stream.write(request);
        void statusOf(stream).then(resolve);
        stream.once("end", () => stream.close());
      });
    assert.match((await inTwoHalves(open)).join(), /8 .{0,30}memory budget/u);
    const put = Put.request.frame({ key: Buffer.from("k"), value: Buffer.alloc(5000) });
    const isServed = async () => (await statusOf(rawCall(session, Put.path).end(put))) === "0";
    await until("a put on the same connection", isServed, 5);
    session.destroy();
  });
}
