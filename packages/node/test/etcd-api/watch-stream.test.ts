import assert from "node:assert/strict";
import { test } from "node:test";
import { FilterType, GRPC_PREFIX_BYTES, WatchRequest, WatchResponse } from "@quorate/wire/etcd";
import { fromJson, toJson } from "../../src/api/etcd/transport/encoding/json-codec.ts";
import { bytes } from "../kv/store-under-test.ts";
import { filled, first, keyAt, MIB, put, remove, times } from "../limits/operations.ts";
import { grant, rangeOf } from "../security/secured-store.ts";
import { WatchedStore } from "./watched-store.ts";

const DENIED = "rpc error: code = PermissionDenied desc = etcdserver: permission denied";

const revisionsOf = ({ events }: WatchResponse): number[] => [
  ...new Set(events.map(({ kv }) => kv?.modRevision ?? 0)),
];

const COMPACTED = "etcdserver: mvcc: required revision has been compacted";

test("Watch: watch IDs are unique per stream, and an invalid request does not affect other watches", () => {
  const store = new WatchedStore();
  const client = store.open();
  client.create("a", { watchId: 1 });
  client.create("a");
  client.create("b..a");
  client.create("a", { watchId: 1 });
  client.create("");
  client.cancel(7);
  client.cancel(1);
  assert.deepEqual(client.lines(), [
    "1@1 created",
    "0@1 created",
    "-1@1 created canceled mvcc: watcher range is empty",
    "-1@1 created canceled mvcc: duplicate watch ID provided on the WatchStream",
    "2@1 created",
    "1@1 canceled",
  ]);
  client.stream.onHalfClose();
  store.put("a");
  store.put("\0");
  assert.deepEqual(client.lines(), ["0@3 put a=v", "2@3 put \0=v"]);
  client.stream.close();
  assert.equal(store.hub.watcherCount, 0);
});

test("Watch: an id keeps all 64 bits, in protobuf and in JSON", () => {
  const large = [2n ** 53n, 2n ** 53n + 1n, 2n ** 63n - 1n, -(2n ** 53n) - 1n, -(2n ** 63n)];
  const ids = [2 ** 53 - 1, 1 - 2 ** 53, -2, ...large];
  const store = new WatchedStore();
  const client = store.open();
  for (const watchId of ids) {
    const json = { create_request: { key: "YQ==", watch_id: String(watchId) } };
    const frame = WatchRequest.frame(fromJson(WatchRequest, JSON.stringify(json)));
    client.stream.onRequest(WatchRequest.decode(frame.subarray(GRPC_PREFIX_BYTES)));
    assert.deepEqual(
      client.read().map((one) => [one.watchId, toJson(WatchResponse, one)["watch_id"]]),
      [[watchId, String(watchId)]],
    );
  }
  client.cancel(2n ** 53n + 1n);
  assert.deepEqual(client.lines(), ["9007199254740993@1 canceled"]);
  store.put("a");
  const notified = client.read().map(({ watchId }) => watchId);
  assert.deepEqual(new Set(notified), new Set(ids.filter((id) => id !== 2n ** 53n + 1n)));
});

test("Watch: a watch from a past revision honors filters and prev_kv", () => {
  const store = new WatchedStore();
  store.put("a", bytes("1"));
  store.put("a", bytes("2"));
  store.do({ kind: "delete", key: bytes("a") });
  const linesOf = (fields: Parameters<ReturnType<WatchedStore["open"]>["create"]>[1]): string[] => {
    const client = store.open();
    client.create("a..", { startRevision: 1, ...fields });
    return client.lines().slice(1);
  };
  assert.deepEqual(linesOf({ prevKv: true }), ["0@4 put a=1, put a=2 after 1, delete a after 2"]);
  assert.deepEqual(linesOf({ filters: [FilterType.NOPUT] }), ["0@4 delete a"]);
  assert.deepEqual(linesOf({ filters: [FilterType.NODELETE], startRevision: 3 }), ["0@4 put a=2"]);
  assert.deepEqual(linesOf({ filters: [FilterType.NOPUT, FilterType.NODELETE] }), []);
});

test("Watch: a watch fails if its start revision is negative or already compacted", () => {
  const store = new WatchedStore();
  const client = store.open();
  client.create("a", { startRevision: -1 });
  assert.deepEqual(client.lines(), [`-1@1 created canceled ${COMPACTED}`]);
  for (let at = 0; at < 4; at++) store.put("a", filled(300_000));
  store.do({ kind: "compact", revision: 3 });
  client.create("a", { startRevision: 2 });
  assert.deepEqual(client.lines(), ["0@5 created", `0@5 canceled compacted 3 ${COMPACTED}`]);
  client.create("a", { startRevision: 3 });
  assert.deepEqual(client.read(2).map(revisionsOf), [[], [3]]);
  store.do({ kind: "compact", revision: 5 });
  assert.deepEqual(client.lines(), [`1@5 canceled compacted 5 ${COMPACTED}`]);
  assert.equal(store.hub.watcherCount, 0);
});

test("Watch: all events of one revision arrive in a single message, whether they are live or replayed from history", () => {
  const store = new WatchedStore();
  const live = store.open();
  live.create("k..l");
  live.read();
  const putAll = (): void => store.txn(times(1500, (at) => put(keyAt("k", at))));
  putAll();
  const responses = live.read();
  for (let round = 0; round < 3; round++) putAll();
  const replay = store.open();
  replay.create("k..l", { startRevision: 2 });
  for (const all of [[...responses, ...live.read()], replay.read().slice(1)]) {
    const shapes = all.map((one) => [one.header?.revision, one.events.length, one.fragment]);
    assert.deepEqual(
      shapes,
      [2, 3, 4, 5].map((revision) => [revision, 1500, false]),
    );
  }
});

test("Watch: the fragments of a revision are not interleaved with the stream's other responses", () => {
  const store = new WatchedStore();
  for (let at = 0; at < 5; at++) store.do({ kind: "put", key: keyAt("k", at), value: filled(MIB) });
  const client = store.open();
  client.create("k..l", { prevKv: true, fragment: true });
  client.create("k..l");
  client.read();
  store.txn([remove(first("k", 5))]);
  const responses = client.read(1);
  client.create("z");
  client.requestProgress();
  responses.push(...client.read());
  const shapes = responses.map(({ watchId, events, fragment }) => [
    watchId,
    events.length,
    fragment,
  ]);
  assert.deepEqual(shapes, [
    ...times(4, () => [0, 1, true]),
    [0, 1, false],
    [2, 0, false],
    [1, 5, false],
    [-1, 0, false],
  ]);
});

test("Watch: a watch is cancelled if one revision's events do not fit in a message", () => {
  const store = new WatchedStore();
  const value = filled(1.5 * MIB);
  for (let at = 0; at < 43; at++) store.do({ kind: "put", key: keyAt("k", at), value });
  const client = store.open();
  client.create("k..l", { prevKv: true });
  client.read();
  store.txn([remove(first("k", 43))]);
  assert.match(client.lines().join(), /^0@45 canceled quorate: .* revision 45 .* with fragment/u);
});

test("Watch: a progress request is answered only after all pending events of all watches (etcd #15220)", () => {
  const store = new WatchedStore();
  for (let at = 0; at < 5; at++) store.put("old", filled(300_000));
  const client = store.open();
  client.requestProgress();
  assert.deepEqual(client.lines(), [], "etcd does not answer on a stream without watches");
  client.create("new");
  assert.deepEqual(client.lines(), ["0@6 created"]);
  client.create("old", { startRevision: 2 });
  client.requestProgress();
  const responses = client.read(3);
  store.put("new");
  responses.push(...client.read());
  assert.deepEqual(
    responses.flatMap(revisionsOf).toSorted((a, b) => a - b),
    [2, 3, 4, 5, 6, 7],
  );
  const answers = responses.filter(({ watchId }) => watchId === -1);
  assert.deepEqual(answers, responses.slice(-1));
  assert.equal(answers[0]?.header?.revision, 7);

  // The request is read before the store has handed this change to its watchers.
  client.requestProgress();
  store.put("new");
  assert.deepEqual(client.lines(), ["0@8 put new=v", "-1@8"]);
});

test("Watch: a node that lags sends nothing older than what the client has seen (etcd #20221)", () => {
  const store = new WatchedStore();
  const resumed = store.open();
  resumed.create("a", { startRevision: 5, progressNotify: true });
  resumed.requestProgress();
  store.repliedRevision = 3;
  const afterWrite = store.open();
  afterWrite.create("a");
  afterWrite.requestProgress();
  assert.deepEqual([resumed.lines(), afterWrite.lines()], [["0@3 created"], ["0@3 created"]]);
  const linesAfterPut = (): string[][] => {
    store.put("a");
    store.clock.pass(1000);
    return [resumed.lines(), afterWrite.lines()];
  };
  assert.deepEqual(linesAfterPut(), [[], []]);
  assert.deepEqual(linesAfterPut(), [[], ["-1@3"]]);
  assert.deepEqual(linesAfterPut(), [["-1@4"], ["0@4 put a=v"]]);
  assert.deepEqual(linesAfterPut(), [["0@5 put a=v"], ["0@5 put a=v"]]);
});

test("Watch: only watches with progress_notify get progress notifications", () => {
  const store = new WatchedStore();
  const client = store.open();
  client.create("a");
  client.create("a", { progressNotify: true });
  client.read();
  store.put("other");
  store.clock.pass(1000);
  assert.deepEqual(client.lines(), ["1@2"]);
  store.clock.pass(15 * 60_000);
  assert.deepEqual(client.lines(), []);
  store.clock.pass(5 * 60_000);
  assert.deepEqual(client.lines(), ["1@2"]);
});

test("Watch: if a client stops reading, only one response is buffered for it, no other client is delayed, and no event is lost", () => {
  const store = new WatchedStore();
  const [slow, fast] = [store.open(), store.open()];
  for (const client of [slow, fast]) client.create("a");
  fast.read();
  for (let at = 0; at < 100; at++) slow.cancel(99);
  for (let at = 0; at < 3000; at++) {
    store.put("a");
    assert.equal(fast.read().length, 1);
  }
  assert.deepEqual([slow.unreadCount, slow.isPaused], [1, true]);
  assert.deepEqual(
    slow.read().flatMap(revisionsOf),
    times(3000, (at) => at + 2),
  );
  assert.equal(slow.isPaused, false);
});

test("Watch: revoking a permission cancels only the affected watch, and drops its pending events", () => {
  const store = new WatchedStore();
  const client = store.open(store.addUser("ann", ["read", "a"], ["read", "b"]));
  for (const key of ["a", "b", "c"]) client.create(key);
  assert.deepEqual(client.lines(), [
    "0@1 created",
    "1@1 created",
    `-1@1 created canceled ${DENIED}`,
  ]);
  store.put("a");
  const revoke = { kind: "revokePermission", role: "ann", range: rangeOf("a") } as const;
  store.do({ kind: "changeAccess", changes: [revoke] });
  store.put("b");
  assert.deepEqual(client.lines(), [`0@3 canceled ${DENIED}`, "1@3 put b=v"]);

  // Granted at the leader, and not yet applied here.
  store.onCatchUp = () => store.change(grant("ann", "read", "c"));
  client.create("c");
  client.create("b");
  assert.deepEqual(client.lines(), ["2@3 created", "3@3 created"]);
});

test("Watch: events are delayed until the memory budget has space for them", () => {
  const store = new WatchedStore(48 * MIB);
  const { budget, clock } = store;
  const client = store.open();
  client.create("k");
  client.create("z");
  client.read();
  const writer = budget.openAccount({ kind: "user", name: "writer" }, () => assert.fail());
  writer.charge("pending", budget.authenticatedPool.capacityBytes - MIB);
  store.put("k");
  clock.pass(10_000);
  client.cancel(1);
  assert.deepEqual(client.lines(), ["1@2 canceled"]);
  writer.release("pending", writer.usage.pending);
  assert.deepEqual(client.lines(), ["0@2 put k=v"]);
  client.stream.close();
  assert.equal(budget.usedBytes, 0);
});

test("Watch: a new watch is rejected when the memory budget is full, and existing watches continue", () => {
  const store = new WatchedStore(MIB);
  const client = store.open();
  for (let count = 0; count < 200; count++) client.create(`k${count}`);
  const lines = client.lines();
  assert.equal(lines[0], "0@1 created");
  assert.match(lines.at(-1) ?? "", /^-1@1 created canceled quorate: the node's memory budget/u);
  client.cancel(0);
  client.create("k0");
  assert.match(client.lines().join(), /^0@1 canceled,\d+@1 created$/u);
  client.stream.close();
  assert.equal(store.budget.usedBytes, 0);
});
