import assert from "node:assert/strict";
import { InvalidValueError, op, type RequestError } from "@quorate/client/lib";
import { type Scene, test } from "./scene.ts";

const FLAGS = { prefix: "f/" };

async function setUp(scene: Scene) {
  const cluster = await scene.cluster();
  const { client: writer } = scene.program("writer", { endpoints: cluster.endpoints });
  const { client } = scene.program("app", { endpoints: cluster.endpoints });
  const put = (key: string, value: string) => scene.until(writer.put(key, value));
  await put("f/a", "1");
  return { cluster, client, writer, put };
}

test("a stale mirror starts without a quorum, and is current only once a quorum confirms it", async (scene) => {
  const { cluster, client, put } = await setUp(scene);
  await put("services/web/1", "here");
  await scene.runFor(500);
  const heals = [scene.partition("n1", ["n2", "n3"]), scene.partition("n2", ["n3"])];
  await scene.runFor(2000);
  await assert.rejects(scene.until(client.mirror(FLAGS)));
  await assert.rejects(scene.until(client.mirror(FLAGS, { maxStalenessMs: 100 })));
  const states: string[] = [];
  const onStateChange = (state: string) => void states.push(state);
  const options = { json: true, consistency: "stale", onStateChange } as const;
  const mirror = await scene.until(client.mirror(FLAGS, options));
  const web = await scene.until(client.discover("web", { consistency: "stale" }));
  assert.deepEqual([mirror.get("f/a"), mirror.state, mirror.ageMs], [1, "disconnected", Infinity]);
  assert.deepEqual([web.instances.length, web.state], [1, "disconnected"]);
  await scene.runFor(20_000);
  assert.deepEqual([states, mirror.ageMs], [["disconnected"], Infinity]);

  for (const heal of heals) heal();
  assert.ok(
    await scene.runUntil(() => mirror.state === "current" && web.state === "current", 10_000),
  );
  assert.ok(cluster.leader !== null && mirror.ageMs < 6000);
  await scene.until(mirror.waitFor((await put("f/a", "2")).revision));
  assert.deepEqual([mirror.get("f/a"), states], [2, ["disconnected", "current"]]);
});

test("a stale mirror from a member that is cut off is not current until it has the writes that it missed", async (scene) => {
  const { cluster, put } = await setUp(scene);
  await scene.runFor(500);
  scene.partition("n1", ["n2", "n3"]);
  await scene.runFor(2000);
  await put("f/a", "2");
  const { client } = scene.program("near", { endpoints: cluster.endpoints.slice(0, 1) });
  const mirror = await scene.until(client.mirror(FLAGS, { json: true, consistency: "stale" }));
  assert.deepEqual([mirror.get("f/a"), (mirror.error as RequestError).code], [1, "tooStale"]);
  assert.ok(await scene.runUntil(() => mirror.state === "current", 20_000));
  assert.equal(mirror.get("f/a"), 2);
});

test("a stale mirror of a healthy cluster is current at once", async (scene) => {
  const { client } = await setUp(scene);
  const mirror = await scene.until(client.mirror(FLAGS, { consistency: "stale" }));
  assert.ok(await scene.runUntil(() => mirror.state === "current", 200));
});

test("with onInvalid, a key keeps its last valid value until it is repaired or deleted", async (scene) => {
  const { client, writer, put } = await setUp(scene);
  await put("f/never", "{");
  const reported: string[] = [];
  const mirror = await scene.until(
    client.mirror(FLAGS, { json: true, onInvalid: ({ record }) => reported.push(record.text()) }),
  );
  const write = async (value: string) =>
    scene.until(mirror.waitFor((await put("f/a", value)).revision));
  const changes = mirror.changes();
  const nextEvents = async () =>
    (await changes.next()).value?.events.map((event) => [event.type, event.previous]);
  assert.throws(() => mirror.get("f/never"), InvalidValueError);

  await write("tru");
  await write("fals");
  assert.deepEqual([mirror.get("f/a"), mirror.entries().map(({ value }) => value)], [1, [1]]);
  assert.deepEqual(
    mirror.invalidEntries().map(({ key }) => key),
    ["f/a", "f/never"],
  );
  assert.deepEqual(await nextEvents(), [["invalid", 1]]);
  // A reader that is slower than these two writes must still learn of the valid one.
  await write("2");
  await write("nul");
  assert.deepEqual([mirror.get("f/a"), await nextEvents()], [2, [["put", 1]]]);

  await scene.until(writer.txn({ success: [op.deleteRange("f/a")] }));
  await write("[");
  assert.throws(() => mirror.get("f/a"), InvalidValueError);
  await scene.runFor(10);
  assert.deepEqual(reported, ["{", "tru", "fals", "nul", "["]);
});

test("with onInvalid, an instance with an invalid value stays listed", async (scene) => {
  const { client, put } = await setUp(scene);
  await put("services/web/1", "8080");
  const web = await scene.until(client.discover("web", { json: true, onInvalid: () => undefined }));
  await scene.until(web.waitFor((await put("services/web/1", "80 80")).revision));
  assert.deepEqual(
    web.instances.map(({ value }) => value),
    [8080],
  );
});

test("a mirror refuses wrong values of consistency and onInvalid", async (scene) => {
  const { client } = await setUp(scene);
  for (const options of [{ consistency: "any" }, { onInvalid: "keep" }, { stale: true }]) {
    await assert.rejects(client.mirror(FLAGS, options as object), { code: "invalid" });
  }
});
