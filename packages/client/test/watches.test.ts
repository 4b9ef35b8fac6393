import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import type { WatchEvent, WatchEvents, WatchRequest } from "@quorate/wire";
import { QuorateClient, RequestError, type Watch, type WatchOptions } from "@quorate/client/lib";
import type { Connection } from "@quorate/wire/net";
import { steppedPlatform } from "../../testkit/src/manual-time.ts";
import { cluster, refusal, type ScriptedCluster } from "./scripted-node.ts";

const bytes = (text: string): Uint8Array => new Uint8Array(Buffer.from(text));

function event(modRevision: number, key = "k", valueBytes = 1): WatchEvent {
  const kv = { createRevision: 1, modRevision, version: 1, lease: null };
  return {
    type: "put",
    kv: { ...kv, key: bytes(key), value: new Uint8Array(valueBytes) },
    prevKv: null,
  };
}

/** The stream of one watch at one node. */
interface Stream {
  readonly request: WatchRequest;
  readonly connection: Connection;
  readonly events: (revision: number, events: readonly WatchEvent[], isPart?: boolean) => void;
}

/** A cluster that opens each watch, and hands its stream to the test. */
async function openWatch(
  t: TestContext,
  options: WatchOptions = {},
  platform = steppedPlatform(),
): Promise<{
  group: ScriptedCluster;
  client: QuorateClient;
  watch: Watch;
  stream: () => Promise<Stream>;
}> {
  const group = await cluster(t);
  const streams: Stream[] = [];
  const waiting: ((stream: Stream) => void)[] = [];
  for (const node of group.nodes) {
    node.react = (request, connection) => {
      if (request.type !== "Watch") return group.answer(node, request);
      const { requestId } = request;
      const stream: Stream = {
        request,
        connection,
        events: (revision, events, isPart = false) => {
          const message: WatchEvents = { type: "WatchEvents", requestId, revision, isPart, events };
          connection.send(message);
        },
      };
      const next = waiting.shift();
      if (next === undefined) streams.push(stream);
      else next(stream);
      const startRevision = request.startRevision === 0 ? 11 : request.startRevision;
      return { type: "WatchCreated", requestId, revision: 10, startRevision };
    };
  }
  const client = new QuorateClient({ endpoints: group.endpoints, timeoutMs: 5000 }, platform);
  t.after(() => client.close());
  return {
    group,
    client,
    watch: client.watch({ prefix: "k" }, options),
    stream: () => {
      const known = streams.shift();
      return known === undefined
        ? new Promise((resolve) => waiting.push(resolve))
        : Promise.resolve(known);
    },
  };
}

/** The next change as its revision and the keys that it changed. */
async function nextChange(watch: Watch): Promise<string> {
  const { value } = await watch.next();
  return value === undefined
    ? "end"
    : `${value.revision}:${value.events.map(({ kv }) => kv.keyText()).join("")}`;
}

test("watch: yields one result per revision, even if the revision spans several messages", async (t) => {
  const { watch, stream } = await openWatch(t);
  const { events, request } = await stream();
  assert.equal(request.startRevision, 0);
  assert.equal(await watch.opened, 11);
  events(13, [event(11, "a"), event(11, "b"), event(13, "c")]);
  events(14, [event(14, "d")], true);
  events(14, [event(14, "e")], true);
  events(14, [event(14, "f")]);
  assert.deepEqual(
    [await nextChange(watch), await nextChange(watch), await nextChange(watch)],
    ["11:ab", "13:c", "14:def"],
  );
  assert.equal(watch.revision, 14);
  events(19, []);
  events(20, [event(20)]);
  assert.equal(await nextChange(watch), "20:k");
});

test("watch: after moving to another node, continues from the last complete revision or progress notification", async (t) => {
  const { watch, stream, group } = await openWatch(t, { prevKv: true, noDelete: true });
  const first = await stream();
  first.events(12, [event(12)]);
  first.events(17, []);
  // Half of a revision, which is later resent in full.
  first.events(18, [event(18, "a")], true);
  assert.equal(await nextChange(watch), "12:k");
  const pending = nextChange(watch);
  await group.nodes.find(({ connections }) => connections.includes(first.connection))?.stop();

  const second = await stream();
  const { startRevision, prevKv, noDelete, noPut } = second.request;
  assert.deepEqual([startRevision, prevKv, noDelete, noPut], [18, true, true, false]);
  // The application sees no duplicates, even if a node sends more than was requested.
  second.events(18, [event(12), event(18, "a"), event(18, "b")]);
  assert.equal(await pending, "18:ab");
});

test("watch: resumes after all nodes restart", async (t) => {
  const { watch, stream, group } = await openWatch(t, { startRevision: 5 });
  const first = await stream();
  first.events(6, [event(5), event(6)]);
  assert.equal(await nextChange(watch), "5:k");
  await Promise.all(group.nodes.map((node) => node.stop()));
  assert.equal(await nextChange(watch), "6:k", "what has come is still there");
  const pending = nextChange(watch);
  for (const node of group.nodes) await node.start();
  const second = await stream();
  assert.equal(second.request.startRevision, 7);
  second.events(9, [event(9)]);
  assert.equal(await pending, "9:k");
});

test("watch: on compaction, delivers the buffered events and then fails with an error that gives the compaction revision", async (t) => {
  const { watch, stream } = await openWatch(t, { startRevision: 5 });
  const { events, connection, request } = await stream();
  events(5, [event(5)]);
  connection.send({ ...refusal(request.requestId, "compacted"), compactRevision: 40 });
  const told = await nextChange(watch);
  await assert.rejects(watch.next(), (error: unknown) => {
    assert.ok(error instanceof RequestError);
    assert.deepEqual([error.code, error.compactRevision], ["compacted", 40]);
    return true;
  });
  assert.equal(told, "5:k");
  assert.equal(await nextChange(watch), "end");
});

test("watch: resumes after a transient error such as noLeader", async (t) => {
  const { watch, stream } = await openWatch(t);
  const first = await stream();
  first.events(12, [event(12)]);
  first.connection.send(refusal(first.request.requestId, "noLeader"));
  const second = await stream();
  assert.equal(second.request.startRevision, 13);
  assert.equal(await nextChange(watch), "12:k");
});

test("watch: buffers at most 1 MiB for a slow consumer, and loses no event", async (t) => {
  const { watch, stream, group } = await openWatch(t, { startRevision: 1 });
  const first = await stream();
  const quarter = 256 * 1024;
  const canceled = Promise.race(group.nodes.map((node) => node.next("Cancel")));
  for (let revision = 1; revision <= 8; revision += 1) {
    first.events(revision, [event(revision, "k", quarter)]);
  }
  await canceled;
  const told = [await nextChange(watch), await nextChange(watch), await nextChange(watch)];
  const second = await stream();
  const next = second.request.startRevision;
  assert.ok(next <= 5, `it kept ${next - 1} changes of 256 KiB`);
  for (let revision = next; revision <= 8; revision += 1) {
    second.events(revision, [event(revision, "k", 1)]);
  }
  while (told.length < 8) told.push(await nextChange(watch));
  assert.deepEqual(told, ["1:k", "2:k", "3:k", "4:k", "5:k", "6:k", "7:k", "8:k"]);
});

test("watch: a waiting consumer gets all events of a revision, even if they exceed the 1 MiB buffer", async (t) => {
  const { watch, stream } = await openWatch(t, { startRevision: 1 });
  const first = await stream();
  const pending = watch.next();
  const half = 512 * 1024;
  for (let part = 1; part <= 8; part += 1) first.events(1, [event(1, "k", half)], part < 8);
  const { value } = await pending;
  assert.equal(value?.events.length, 8);
});

test("watch: disposing ends the iteration without an error, and cancels the stream on the node", async (t) => {
  const { watch, stream, group } = await openWatch(t);
  const { request, connection } = await stream();
  await watch.opened;
  const canceled = Promise.race(group.nodes.map((node) => node.next("Cancel")));
  const pending = nextChange(watch);
  await watch[Symbol.asyncDispose]();
  assert.equal(await pending, "end");
  assert.equal(await nextChange(watch), "end");
  await canceled;
  connection.send({ ...refusal(request.requestId, "compacted") });
  assert.equal(await nextChange(watch), "end");
});

test("watch: fails when the caller aborts, when no node is reachable within the timeout, or when the client closes", async (t) => {
  const caller = new AbortController();
  const { watch, client, group, stream } = await openWatch(t, { signal: caller.signal });
  await stream();
  const pending = watch.next();
  caller.abort();
  await assert.rejects(pending, { code: "canceled" });

  const other = client.watch("k");
  await other.opened;
  const last = other.next();
  await Promise.all(group.nodes.map((node) => node.stop()));
  const hasty = client.watch("k", { timeoutMs: 100 });
  await assert.rejects(hasty.next(), { code: "unreachable", outcome: "notApplied" });
  await assert.rejects(hasty.opened, { code: "unreachable" });
  await client.close();
  await assert.rejects(last, { code: "closed" });
  assert.throws(() => client.watch("k"), { code: "closed" });
});

test("watch: moves from a partitioned node to a node that has a leader", async (t) => {
  const { stream, group } = await openWatch(t, {}, steppedPlatform(10));
  const first = await stream();
  const wellConnected = group.nodes.find(
    ({ connections }) => !connections.includes(first.connection),
  );
  assert.ok(wellConnected !== undefined);
  for (const cut of group.nodes) {
    if (cut === wellConnected) continue;
    const { react } = cut;
    cut.react = (request, connection) => {
      if (request.type === "Get") return refusal(request.requestId, "noLeader");
      const reply = react(request, connection);
      if (typeof reply === "string" || reply.type !== "StatusReply") return reply;
      return { ...reply, status: { ...reply.status, role: "preCandidate", leaderId: null } };
    };
  }
  group.leader = wellConnected;
  const second = await stream();
  assert.ok(wellConnected.connections.includes(second.connection));
  assert.equal(second.request.startRevision, 11);
});

test("watch: the client stays on its unresponsive node if the other nodes do not answer reads either", async (t) => {
  // The test decides when the client checks its watch's node.
  const checks: (() => void)[] = [];
  const stepped = steppedPlatform();
  const after: typeof stepped.stack.after = (ms, fn) => {
    if (ms !== 2000) return stepped.stack.after(ms, fn);
    checks.push(fn);
    return { cancel: () => undefined, unref: () => undefined };
  };
  const losses: string[] = [];
  const onDisconnect = ({ message }: Error): void => void losses.push(message);
  const platform = { ...stepped, stack: { ...stepped.stack, after } };
  const { watch, client, group } = await openWatch(t, { onDisconnect }, platform);
  for (const node of group.nodes) {
    const { react } = node;
    node.react = (request, connection) =>
      request.type === "Range" ? "silence" : react(request, connection);
  }
  await watch.opened;
  for (let round = 0; round < 6; round++) {
    for (const check of checks.splice(0)) check();
    await Promise.all(group.endpoints.map((endpoint) => client.status(endpoint)));
  }
  assert.deepEqual([losses, group.nodes.map((node) => node.count("Range"))], [[], [1, 1, 1]]);
});
