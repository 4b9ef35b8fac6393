import assert from "node:assert/strict";
import { test } from "node:test";
import type { WatchCreateRequest } from "@quorate/wire/etcd";
import { Code, WatchResponse } from "@quorate/wire/etcd";
import type { Account } from "../../src/budget/account.ts";
import { filled, first, keyAt, MIB, put, remove, times } from "../limits/operations.ts";
import { ADMIN } from "../security/secured-store.ts";
import { type Client, WatchedStore } from "./watched-store.ts";

const KEYS = 4000;

/** Users share 9 MiB. The delete of all keys needs 2.3 MiB, and comes between two puts. */
function setUp() {
  const store = new WatchedStore(12 * MIB);
  for (let from = 0; from < KEYS; from += 1000) {
    store.txn(times(1000, (at) => put(keyAt("k", from + at), filled(300))));
  }
  const accountOf = (name: string): Account =>
    store.budget.openAccount({ kind: "user", name }, () => assert.fail("evicted"));
  const watch = (fields: Partial<WatchCreateRequest> = {}): Client => {
    const client = store.open(ADMIN, accountOf("watcher"));
    client.create("k..l", { prevKv: true, ...fields });
    client.read();
    return client;
  };
  const write = (): void => {
    store.put("k-before");
    store.txn([remove(first("k", KEYS))]);
    store.put("k-after");
  };
  return { store, accountOf, watch, write };
}

const textOf = (key: Uint8Array | undefined): string => Buffer.from(key ?? []).toString("latin1");
const keysOf = (responses: WatchResponse[]): string[] =>
  responses.flatMap(({ events }) => events.map(({ kv }) => textOf(kv?.key)));

const ALL = ["k-before", ...times(KEYS, (at) => textOf(keyAt("k", at))), "k-after"];

test("Watch: large events still arrive when idle connections take up much of the user's memory budget", () => {
  const { store, watch, write } = setUp();
  const client = watch();
  store.account.charge("connections", 3.5 * MIB);
  write();
  assert.deepEqual(keysOf(client.read()), ALL);
});

test("Watch memory: closing the stream while a large revision is being encoded frees the revision's memory", (t) => {
  const { store, watch, write } = setUp();
  const client = watch();
  const frame = t.mock.method(WatchResponse, "frame");
  write();
  frame.mock.mockImplementationOnce(() => {
    store.clock.soon(() => client.stream.close());
    return Buffer.alloc(5);
  });
  assert.ok(keysOf(client.read()).length <= 1);
  assert.ok(frame.mock.calls.every(({ arguments: [{ events = [] }] }) => events.length < KEYS / 2));
  assert.equal(store.budget.usedBytes, 0);
});

test("Watch: with little memory available, many watchers of a large revision each get every event exactly once", () => {
  for (const fragment of [false, true]) {
    const { store, watch, write } = setUp();
    const clients = times(16, () => watch({ fragment }));
    const received = clients.map((): WatchResponse[] => []);
    write();
    for (let round = 0; round < 5; round++) {
      for (const [at, client] of clients.entries()) received[at]?.push(...client.read());
      store.clock.pass(100);
    }
    for (const responses of received) {
      assert.deepEqual(keysOf(responses), ALL);
      if (!fragment) assert.ok(responses.some(({ events }) => events.length >= KEYS));
    }
    for (const client of clients) client.stream.close();
    assert.equal(store.budget.usedBytes, 0);
  }
});

test("Watch: a client can cancel a watch that is waiting for memory", () => {
  const { store, accountOf, watch, write } = setUp();
  const [client, cancelled] = [watch(), watch()];
  const writer = accountOf("writer");
  writer.charge("pending", 6 * MIB);
  write();
  store.clock.pass(10_000);
  assert.deepEqual([client.read(), store.budget.authenticatedPool.usage.replies], [[], 0]);
  cancelled.cancel(0);
  assert.match(cancelled.lines().join(), /^0@\d+ canceled$/u);
  assert.equal(store.budget.authenticatedPool.waitingCount, 1);
  writer.close();
  writer.release("pending", 6 * MIB);
  assert.deepEqual(keysOf(client.read()), ALL);
  assert.equal(store.budget.authenticatedPool.usage.replies, 0);
});

test("Watch: when one revision's events do not fit in memory, a watch is cancelled unless it has the `fragment` option", () => {
  const { store, watch, write } = setUp();
  const [whole, fragmented] = [watch(), watch({ fragment: true })];
  store.account.charge("connections", 5.5 * MIB);
  write();
  assert.deepEqual(keysOf(fragmented.read()), ALL);
  store.clock.pass(5000);
  assert.match(whole.lines().join(), /^0@\d+ canceled quorate: .* with fragment.* memory budget/u);
  assert.equal(store.budget.authenticatedPool.usage.replies, 0);
});

test("Watch memory: a stream that can get no memory ends with Unavailable, so that clients resume", () => {
  for (const [use, waitMs] of [
    ["connections", 5000],
    ["pending", 35_000],
  ] as const) {
    const { store, watch } = setUp();
    const client = watch();
    store.account.charge(use, 8 * MIB);
    store.put("k");
    store.clock.pass(waitMs);
    assert.deepEqual([client.read(), client.error?.code], [[], Code.unavailable]);
    assert.equal(store.hub.watcherCount, 0);
  }
});
