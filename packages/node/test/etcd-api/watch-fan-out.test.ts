import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeEventPart } from "../../src/api/etcd/watch/event-parts.ts";
import { bytes } from "../kv/store-under-test.ts";
import { WatchedStore } from "./watched-store.ts";

test("etcd watch: with many watches on one key, the first change is sent at once and later changes are batched", () => {
  const store = new WatchedStore();
  const client = store.open();
  const each = (text: string): string[] => Array.from({ length: 80 }, (_, id) => `${id}${text}`);
  for (let at = 0; at < 80; at++) client.create("wide");
  client.create("lock");
  assert.equal(client.read().length, 81);
  store.put("wide", bytes("1"));
  assert.deepEqual(client.lines(), each("@2 put wide=1"), "the first change is sent at once");
  store.put("wide", bytes("2"));
  store.put("lock");
  assert.deepEqual(client.lines(), ["80@4 put lock=v"]);
  store.put("wide", bytes("3"));
  store.clock.pass(10);
  assert.deepEqual(client.lines(), each("@5 put wide=2, put wide=3"));
});

test("etcd watch: events that go to several watchers are encoded only once per format (gRPC or JSON)", () => {
  const store = new WatchedStore();
  store.put("a");
  const events = [store.machine.eventAt(store.machine.changes.end - 1, false)];
  const [grpc, json] = [encodeEventPart(events, "grpc"), encodeEventPart(events, "json")];
  assert.equal(encodeEventPart(events, "grpc"), grpc);
  assert.equal(encodeEventPart(events, "json"), json);
  assert.match(json.toString(), /^,\{"kv":\{"key":"YQ=="/u);
});
