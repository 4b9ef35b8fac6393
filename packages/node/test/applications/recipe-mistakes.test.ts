import assert from "node:assert/strict";
import { inspect } from "node:util";
import { ALL_KEYS, json } from "@quorate/client/lib";
import { type Scene, test } from "./scene.ts";

async function clientOf(scene: Scene) {
  const { endpoints } = await scene.cluster({ hosts: ["n1"] });
  return scene.program("app", { endpoints }).client;
}

const invalid = (message: RegExp) => ({ code: "invalid", outcome: "notApplied", message });

test("json: a value that JSON cannot represent is rejected with the path of the offending field", async (scene) => {
  const client = await clientOf(scene);
  const values = client.json();
  const promise = Promise.resolve({ a: 1 });
  for (const [value, message] of [
    [{ a: promise }, /^value\.a: .*await it/u],
    [new Set([1]), /^value: .*a Set$/u],
    [{ a: [1, { b: new Map() }] }, /^value\.a\[1\]\.b: .*a Map$/u],
    [{ a: {}, n: Number.NaN }, /^value\.n: .*NaN$/u],
    [[Infinity], /^value\[0\]: .*Infinity$/u],
    [[undefined], /^value\[0\]: /u],
    [{ at: new Date(Number.NaN) }, /^value\.at: .*a Date$/u],
    [{ error: new Error("lost") }, /^value\.error: /u],
    [{ id: 1n }, /^value\.id: /u],
  ] as const) {
    await assert.rejects(scene.until(values.put("k", value)), invalid(message));
    await assert.rejects(scene.until(values.update("k", () => value)), invalid(message));
  }
  await assert.rejects(values.put("k", promise), invalid(/^value: .*await it/u));
  await assert.rejects(client.register("web", promise as never), invalid(/a Promise/u));
  await assert.rejects(
    client.transact((tx) => tx.put("k", new Map() as never)),
    invalid(/a Map/u),
  );
  assert.equal((await scene.until(client.list(ALL_KEYS))).count, 0);

  await scene.until(values.put("k", { at: new Date(0), absent: undefined, none: null }));
  const { found } = await scene.until(client.get("k"));
  assert.equal(found?.text(), '{"at":"1970-01-01T00:00:00.000Z","none":null}');
  for (const part of [new Set([1]), new Map(), Number.NaN, undefined, () => 1, new Error("a")]) {
    assert.throws(() => json({ a: [part] }), invalid(/^value\.a\[0\]: .*JSON can carry/u));
  }
  assert.equal(json({ at: new Date(0), absent: undefined, none: null }), found?.text());
  assert.throws(() => json(promise), invalid(/^value: .*await it/u));
  assert.throws(() => json({ a: [promise] }), invalid(/^value\.a\[0\]: /u));
});

test("recipes: client methods such as semaphore() and mirror() reject unsupported options and suggest an alternative", async (scene) => {
  const client = await clientOf(scene);
  const ttl = { ttlMs: 60_000 };
  for (const [method, given, message] of [
    ["semaphore", ["s", 2, ttl], /acquire/u],
    ["namespace", ["n/", ttl], /each call/u],
    ["json", [undefined, ttl], /each call/u],
    ["mirror", ["c/", { prefix: true }], /first argument/u],
    ["mirror", [ALL_KEYS, { startRevision: 1 }], /list or watch/u],
    ["mirror", [ALL_KEYS, { keysOnly: true }], /every selected key/u],
    ["discover", ["web", { tag: "blue" }], /filter/u],
    ["discover", ["web", { onChange: String }], /for await/u],
    ["register", ["web", "", { ttl: 30 }], /"ttlMs"/u],
    ["register", ["web", "", { tags: ["blue"] }], /in the value/u],
    ["delete", [ALL_KEYS], /call deleteRange/u],
    ["get", [{ from: "a" }], /call list/u],
  ] as const) {
    const call = async (): Promise<unknown> => await Reflect.apply(client[method], client, given);
    await assert.rejects(scene.until(call()), invalid(message));
  }
});

test("withLock(), tryLock(), register() and semaphores reject a ttlMs below 2000, which was probably meant as seconds", async (scene) => {
  const client = await clientOf(scene);
  const options = { ttlMs: 30 };
  const permits = client.semaphore("s", 2);
  for (const call of [
    () => client.register("web", "", options),
    () => client.withLock("l", String, options),
    () => client.tryLock("l", options),
    () => permits.acquire(options),
    () => permits.tryAcquire(options),
    () => permits.withPermit(String, options),
  ]) {
    await assert.rejects(scene.until<unknown>(call()), invalid(/milliseconds from 2000/u));
  }
  await scene.until(client.lock("l", options));
  await scene.until(client.campaign("e", "", options));
  assert.equal((await scene.until(client.grantLease(30))).ttlMs, 2000);
});

test("closing a client ends the iterators of its caches and service discovery objects", async (scene) => {
  const client = await clientOf(scene);
  const registration = await scene.until(client.register("web", "here", { id: "1" }));
  const mirror = await scene.until(client.mirror(ALL_KEYS));
  const discovery = await scene.until(client.discover("web"));
  assert.match(inspect(registration), /state: 'registered'/u);
  assert.match(inspect(mirror), /state: 'current'.*size: 1/su);
  assert.match(inspect(discovery), /state: 'current'.*id: '1', value: 'here'/su);

  const lists = discovery[Symbol.asyncIterator]();
  await lists.next();
  const reads = Promise.all([lists.next(), mirror.changes().next()]);
  await client.close();
  assert.deepEqual(
    (await scene.until(reads)).map(({ done }) => done),
    [true, true],
  );
});
