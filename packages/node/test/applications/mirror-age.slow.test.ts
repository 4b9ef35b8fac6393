import assert from "node:assert/strict";
import type { RequestError } from "@quorate/client/lib";
import { checkMirrorAge } from "../../../sim/src/applications/mirror-age-check.ts";
import { checkSlowMember } from "../../../sim/src/applications/slow-member.ts";
import { type Scene, test } from "./scene.ts";

async function setUp(scene: Scene) {
  const cluster = await scene.cluster();
  const app = scene.program("app", { endpoints: cluster.endpoints });
  const { client: writer } = scene.program("writer", { endpoints: cluster.endpoints });
  await scene.until(writer.put("k", "0"));
  const states: string[] = [];
  const onStateChange = (state: string, error: Error | null) =>
    states.push(`${state} ${(error as RequestError | null)?.code ?? "-"}`);
  return { cluster, app, writer, states, onStateChange };
}

test("client-side cache: when connected to a lagging member, reports how stale the cached data really is", (scene) =>
  checkSlowMember(scene));

for (const isSuspended of [false, true]) {
  test(`client-side cache: reports its true staleness immediately after a ${isSuspended ? "machine suspension" : "process pause"}`, async (scene) => {
    const { app, writer } = await setUp(scene);
    const discovery = await scene.until(app.client.discover("web"));
    const resume = app.pause(isSuspended);
    await scene.until(writer.put("services/web/a", "here"));
    await scene.runFor(8000);
    resume();
    assert.ok(discovery.ageMs >= 8000);
    assert.equal(discovery.state, "disconnected");
    assert.ok(await scene.runUntil(() => discovery.state === "current", 6000));
    assert.deepEqual([discovery.instances.length, discovery.error], [1, null]);
  });
}

test("client-side cache: reports 'tooStale' for as long as slow JSON validation holds up its updates", async (scene) => {
  const { cluster, app, writer, states, onStateChange } = await setUp(scene);
  const json = (value: unknown) => app.sleep(1000).then(() => value);
  const mirror = await scene.until(app.client.mirror("k", { json, onStateChange }));
  for (let count = 1; count <= 10; count++) await scene.until(writer.put("k", String(count)));
  await scene.runFor(8000);
  assert.deepEqual(states, ["disconnected tooStale"]);
  checkMirrorAge(app, mirror, [cluster.lineage]);
  await scene.runFor(4000);
  assert.deepEqual([states, mirror.get("k")], [["disconnected tooStale", "current -"], 10]);
});

test("idle client-side caches share their freshness checks, and write nothing to the cluster", async (scene) => {
  const { cluster, app, states, onStateChange } = await setUp(scene);
  const opening = Array.from({ length: 500 }, () => app.client.mirror("k", { onStateChange }));
  const mirrors = await scene.until(Promise.all(opening));
  await scene.runFor(1000);
  const sentBytes = scene.streams.links.sentBytes("app");
  await scene.runFor(10_000);
  assert.ok(scene.streams.links.sentBytes("app") - sentBytes < 2000);
  assert.ok(mirrors.every(({ ageMs }) => ageMs < 2500));
  assert.deepEqual([states, cluster.lineage.revision], [[], 1]);
});

test("watch: stays on a healthy node when the client's own link is the bottleneck", async (scene) => {
  const { app, writer } = await setUp(scene);
  const losses: string[] = [];
  const watch = app.client.watch("k", { onDisconnect: ({ message }) => losses.push(message) });
  await scene.until(watch.opened);
  scene.streams.links.limit("app", { down: { bytesPerMs: 50, delayUs: 0 } });
  const read = async () => {
    for await (const { revision } of watch) if (revision === 21) break;
  };
  const reading = read();
  for (let count = 0; count < 20; count++) {
    await scene.until(writer.put("k", new Uint8Array(40_000)));
    await scene.runFor(300);
  }
  await scene.runFor(15_000);
  assert.deepEqual(losses, []);
  await scene.until(reading);
});

test("watch: fails over from a partitioned member even if no key has changed", async (scene) => {
  const cluster = await scene.cluster();
  const isolated = cluster.servers.find(({ isLeader }) => !isLeader);
  assert.ok(isolated !== undefined);
  const { client } = scene.program("app", { endpoints: [`${isolated.host}:7001`] });
  let connects = 0;
  await scene.until(client.watch("k", { onConnect: () => (connects += 1) }).opened);
  scene.partition(isolated.host, cluster.hosts);
  await scene.runFor(6500);
  assert.equal(connects, 2);
});

test("client-side cache: does not call onStateChange until the cache is open", async (scene) => {
  const { app, writer } = await setUp(scene);
  await scene.until(writer.put("services/web/a", "1"));
  const json = (value: unknown) => app.sleep(7000).then(() => value);
  const seen: string[] = [];
  const options = { json, onStateChange: (state: string) => seen.push(state) };
  for (const open of [
    () => app.client.mirror("k", options),
    () => app.client.discover("web", options),
  ]) {
    const opening = open().finally(() => seen.push("resolved"));
    const opened = await scene.until<{ close(): Promise<void> }>(opening, 10_000);
    await scene.runFor(5000);
    await opened.close();
    assert.deepEqual(seen.splice(0), ["resolved", "disconnected", "current", "closed"]);
  }
});
