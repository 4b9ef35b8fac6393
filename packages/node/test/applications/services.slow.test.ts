import assert from "node:assert/strict";
import type { Discovery, Registration } from "@quorate/client/lib";
import { type Scene, test } from "./scene.ts";

const WEB_1 = { id: "1", ttlMs: 3000 };

async function setUp(scene: Scene) {
  const cluster = await scene.cluster();
  const program = (name: string) => scene.program(name, { endpoints: cluster.endpoints });
  const { client: admin } = program("admin");
  const web = await scene.until(admin.discover("web"));
  const untilListed = async (wanted: string, limitMs = 20_000): Promise<void> => {
    await scene.runUntil(() => listOf(web) === wanted, limitMs);
    assert.equal(listOf(web), wanted);
  };
  const untilState = async (registration: Registration, wanted: string): Promise<void> => {
    await scene.runUntil(() => registration.state === wanted, 20_000);
    assert.equal(registration.state, wanted);
  };
  return { cluster, program, admin, web, untilListed, untilState };
}

function listOf({ instances }: Pick<Discovery, "instances">): string {
  return instances.map(({ id, value }) => `${id}=${value}`).join();
}

test("service registry: discovery follows instances that join, change and leave", async (scene) => {
  const { program, web } = await setUp(scene);
  const lists: string[] = [];
  const loop = (async () => {
    for await (const instances of web) lists.push(listOf({ instances }));
  })();
  const { client } = program("app");
  const registration = await scene.until(client.register("web", "a", WEB_1));
  assert.deepEqual([registration.key, registration.state], ["services/web/1", "registered"]);
  await scene.until(client.register("web2", "another service"));
  await scene.until(client.campaign("web", "an election of the same name"));
  await scene.runFor(7000);
  await scene.until(registration.update("b"));
  assert.equal((await scene.until(client.get(registration.key))).found?.text(), "b");
  await scene.until(registration[Symbol.asyncDispose]());
  await scene.runFor(500);
  await web.close();
  await loop;
  assert.deepEqual([lists, registration.state], [["", "1=a", "1=b", ""], "closed"]);
  await assert.rejects(registration.update("c"), { code: "closed", outcome: "notApplied" });
});

test("service registry: a registered instance rewrites its key if the key is deleted, is overwritten or loses its lease", async (scene) => {
  const { program, admin, untilState } = await setUp(scene);
  const states: string[] = [];
  const options = { ...WEB_1, onStateChange: (state: string) => states.push(state) };
  const registration = await scene.until(program("app").client.register("web", "a", options));
  const { key } = registration;
  const read = async () => (await scene.until(admin.list(key))).kvs[0];
  for (const damage of [
    () => admin.delete(key),
    () => admin.put(key, "without a lease"),
    (lease: string) => admin.put(key, "another value", { lease }),
    (lease: string) => admin.revokeLease(lease),
  ]) {
    await scene.until<unknown>(damage((await read())?.lease ?? ""));
    await scene.runFor(500);
    await untilState(registration, "registered");
    const found = await read();
    assert.deepEqual([found?.text(), typeof found?.lease], ["a", "string"]);
  }
  assert.equal(states.join(), "registering,registered,".repeat(3).slice(0, -1));
});

test("service registry: after a partition, an instance registers again with its latest value", async (scene) => {
  const { cluster, program, untilListed } = await setUp(scene);
  const registration = await scene.until(program("app").client.register("web", "a", WEB_1));
  const join = scene.partition("app", cluster.hosts);
  await assert.rejects(scene.until(registration.update("b")), {
    code: "timeout",
    outcome: "unknown",
  });
  await untilListed("");
  assert.equal(registration.state, "registering");
  join();
  await untilListed("1=b");
});

test("service registry: an instance's key is never deleted during a restart of the whole cluster", async (scene) => {
  const { cluster, program, web, untilListed } = await setUp(scene);
  const states: string[] = [];
  const options = { id: "1", onStateChange: (state: string) => states.push(state) };
  const registration = await scene.until(program("app").client.register("web", "a", options));
  await untilListed("1=a");
  const first = web.instances[0]?.record;
  cluster.stop();
  await scene.runFor(15_000);
  assert.deepEqual([registration.state, web.state], ["registering", "disconnected"]);
  cluster.start();
  await scene.runFor(15_000);
  const now = web.instances[0]?.record;
  assert.equal(now?.createRevision, first?.createRevision);
  assert.notEqual(now?.lease, first?.lease);
  assert.deepEqual(states, ["registering", "registered"]);
});

test("service registry: a running instance registers again after the cluster is restored from a backup or rebuilt", async (scene) => {
  const { cluster, program, web, untilListed } = await setUp(scene);
  const old = program("old");
  await scene.until(old.client.register("web", "old", { id: "1", ttlMs: 60_000 }));
  old.process.kill();
  const backup = cluster.stopAndBackUp();
  await scene.start(cluster);
  await scene.until(program("new").client.register("web", "new", WEB_1));
  await untilListed("1=new");

  for (const replace of [() => cluster.restore(backup), () => cluster.rebuildEmpty()]) {
    const before = web.instances[0]?.record.lease;
    replace();
    await scene.start(cluster);
    await scene.runFor(15_000);
    await untilListed("1=new", 0);
    assert.notEqual(web.instances[0]?.record.lease, before);
  }
});

test("service registry: a replaced instance never removes its successor's key", async (scene) => {
  const { program, web, untilListed, untilState } = await setUp(scene);
  const dead = program("dead");
  await scene.until(dead.client.register("web", "dead", WEB_1));
  dead.process.kill();
  const old = await scene.until(program("old").client.register("web", "old", WEB_1));
  await scene.until(program("new").client.register("web", "new", WEB_1));
  await untilState(old, "superseded");
  await untilListed("1=new");
  const { instances } = web;
  await scene.runFor(10_000);
  await scene.until(old.deregister());
  await scene.runFor(1000);
  assert.equal(web.instances, instances);
});

test("service registry: an instance whose id was taken over registers again when the new owner of the id deregisters", async (scene) => {
  const { program, untilListed, untilState } = await setUp(scene);
  const old = await scene.until(program("old").client.register("web", "old", WEB_1));
  const successor = await scene.until(program("new").client.register("web", "new", WEB_1));
  await untilState(old, "superseded");
  await assert.rejects(old.update("older"), { code: "conditionFailed" });
  await scene.until(successor.deregister());
  await untilListed("1=older");
  await untilState(old, "registered");
});

test("service registry: a registration ends when its signal is aborted or its client closes", async (scene) => {
  const { program, web, untilListed } = await setUp(scene);
  const { client } = program("app");
  const controller = new AbortController();
  const first = await scene.until(client.register("web", "a", { signal: controller.signal }));
  const second = await scene.until(client.register("web", "b", { ttlMs: 3000 }));
  assert.ok(await scene.runUntil(() => web.instances.length === 2, 1000));
  controller.abort();
  await untilListed(`${second.id}=b`, 1000);
  await client.close();
  assert.deepEqual([first.state, second.state], ["closed", "closed"]);
  await second[Symbol.asyncDispose]();
  await untilListed("", 5000);
});

test("service registry: discovery skips an instance whose value is invalid", async (scene) => {
  const { admin } = await setUp(scene);
  await scene.until(admin.register("api", '{"port":80}', { id: "good" }));
  await scene.until(admin.register("api", "port 80", { id: "bad" }));
  const api = await scene.until(admin.discover("api", { json: true }));
  assert.deepEqual(
    api.instances.map(({ id, value }) => [id, value]),
    [["good", { port: 80 }]],
  );
  assert.deepEqual(
    api.invalidEntries().map(({ key }) => key),
    ["services/api/bad"],
  );
});

test("service registry: register fails on invalid arguments or an unreachable cluster, and writes nothing", async (scene) => {
  const { cluster, admin } = await setUp(scene);
  await assert.rejects(
    admin.register("services/web", "a"),
    /service: expected a name without a slash/u,
  );
  await assert.rejects(admin.discover(""), { code: "invalid" });
  await assert.rejects(admin.register("web", { port: 80 } as never), { code: "invalid" });
  for (const options of [{ id: 1 }, { ttlMs: "5" }, { onStateChange: true }]) {
    await assert.rejects(admin.register("web", "a", options as never), { code: "invalid" });
  }
  await assert.rejects(admin.register("web", "a", { signal: AbortSignal.abort() }), {
    code: "canceled",
  });
  cluster.stop();
  await assert.rejects(scene.until(admin.register("web", "a")), { outcome: "notApplied" });
  await scene.start(cluster);
  await scene.runFor(5000);
  assert.equal(cluster.lineage.revision, 0);
});

test("service discovery: each namespace has its own separate set of instances", async (scene) => {
  const { admin, web } = await setUp(scene);
  const staging = admin.namespace("staging/");
  const own = await scene.until(staging.discover("web"));
  const mirror = await scene.until(staging.mirror({ prefix: "" }));
  const { key } = await scene.until(staging.register("web", "a", WEB_1));
  await scene.until(admin.delete(`staging/${key}`));
  await scene.runFor(1000);
  assert.deepEqual([listOf(own), listOf(web), mirror.get(key)?.text()], ["1=a", "", "a"]);
});
