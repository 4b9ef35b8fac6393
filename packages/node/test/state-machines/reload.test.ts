import assert from "node:assert/strict";
import { defineStateMachine, reloadModule } from "@quorate/client/lib";
import { loadSimMachine } from "../../../sim/src/state-machines/sim-handler-processes.ts";
import { type Scene, test } from "../applications/scene.ts";

const SLOW_MS = 3000;

/** Version N has the first N prefixes, and counts its commands under each. */
function version(number: number) {
  const keyPrefixes = ["a/", "b/", "c/"].slice(0, number);
  const count = (
    get: (key: string) => number | undefined,
    put: (key: string, value: string) => void,
  ) => {
    for (const prefix of keyPrefixes) put(`${prefix}n`, String((get(`${prefix}n`) ?? 0) + 1));
    return number;
  };
  return defineStateMachine({}, { keyPrefixes })
    .command("count", (_state, _input, { get, put }) => count((key) => get(key, Number), put))
    .command("slow", (_state, _input, { get, put }) => count((key) => get(key, Number), put))
    .query("version", () => number)
    .query("isNew", () => (number > 1 ? true : null))
    .query("b", (_state, _input, { get }) => (number > 1 ? get("b/x")?.toString() : null));
}

async function start(scene: Scene) {
  /** By host: the version in its file. */
  const files = new Map<string, number | "broken">();
  const cluster = await scene.cluster({
    createApplication: (boot) => {
      const importModule = () => {
        const file = files.get(boot.settings.machine) ?? 1;
        if (file === "broken") throw new SyntaxError("Unexpected token");
        return version(file)();
      };
      return loadSimMachine(boot, importModule, (name) => (name === "slow" ? SLOW_MS : 1));
    },
  });
  const connect = (name: string) =>
    scene.program(name, { endpoints: cluster.endpoints, timeoutMs: 30_000 }).client;
  const [client, admin] = [connect("app"), connect("admin")];
  const app = client.application();
  await scene.until(app.apply("count"));
  const release = (file: number): void => {
    for (const { host } of cluster.servers) files.set(host, file);
  };
  const reload = () => scene.until(reloadModule(admin, 30_000), 31_000);
  const results = async () => (await reload()).map(({ result }) => result);
  const hashes = () => cluster.servers.map((one) => one.status()?.stateMachineActivity?.moduleHash);
  const read = async (key: string) => Number((await scene.until(client.get(key))).found?.text());
  const leader = cluster.leader ?? assert.fail("no leader");
  const follower = cluster.servers.find((one) => one !== leader) ?? assert.fail();
  return {
    cluster,
    client,
    admin,
    app,
    files,
    release,
    reload,
    results,
    hashes,
    read,
    leader,
    follower,
  };
}

test("reload: under load, no call fails or runs twice, and no term ends", async (scene) => {
  const { app, release, reload, hashes, read, leader } = await start(scene);
  const [term, [hashBefore]] = [leader.status()?.currentTerm, hashes()];
  const answers = { 1: 1, 2: 0 };
  let isLoading = true;
  const load = Array.from({ length: 8 }, async () => {
    while (isLoading) answers[(await app.apply("count")) as 1 | 2] += 1;
  });
  release(2);
  const members = await reload();
  assert.equal(await scene.until(app.apply("count")), 2);
  answers[2] += 1;
  isLoading = false;
  await scene.until(Promise.all(load));

  assert.ok(answers[1] > 8, "the old version has served while the new one loaded");
  assert.deepEqual([await read("a/n"), await read("b/n")], [answers[1] + answers[2], answers[2]]);
  assert.equal(leader.status()?.currentTerm, term);
  assert.deepEqual(
    members.map(({ moduleHash }) => moduleHash),
    hashes(),
  );
  for (const { result, previousHash, moduleHash } of members) {
    assert.deepEqual([result, previousHash], ["switched", hashBefore]);
    assert.notEqual(moduleHash, hashBefore);
  }
});

test("reload: a running command ends on its version, and a put of a new prefix gets its place among the commands", async (scene) => {
  const { app, client, release, results, read } = await start(scene);
  const running = app.apply("slow");
  release(2);
  assert.deepEqual(await results(), ["switched", "switched", "switched"]);
  assert.equal(await scene.until(running), 1);

  const next = app.apply("slow");
  await scene.runFor(SLOW_MS / 2);
  await scene.until(Promise.all([next, client.put("b/n", "100")]));
  // The command has read the key before the put, so it must not overwrite it.
  assert.equal(await read("b/n"), 100);
});

test("reload: a draft that awaits its barrier runs no command of the new version", async (scene) => {
  const { app, client, release, read, leader } = await start(scene);
  const { driver, stateMachine } = leader.servingNode?.assembly ?? assert.fail();
  release(2);
  const next = stateMachine?.processes.createVersion() ?? assert.fail();
  await scene.until(next.start());
  await scene.until(client.put("a/x", "ends the open draft"));
  const { lastLogIndex } = driver.live;
  const command = app.apply("slow");
  while (driver.live.lastLogIndex === lastLogIndex) await scene.runFor(0.1);
  assert.equal(driver.lastApplied, lastLogIndex);
  stateMachine?.processes.switchTo(next);

  await scene.runFor(SLOW_MS / 2);
  await scene.until(Promise.all([command, client.put("b/n", "100")]));
  assert.equal(await read("b/n"), 100);
});

test("reload: if one member cannot load its file, none switches, and the next reload works", async (scene) => {
  const { app, files, release, reload, results, hashes, follower } = await start(scene);
  const before = hashes();
  release(2);
  files.set(follower.host, "broken");
  const members = await reload();
  assert.deepEqual(members.map(({ result }) => result).toSorted(), ["failed", "loaded", "loaded"]);
  assert.deepEqual(
    members.filter(({ result }) => result === "failed").map(({ id, problem }) => [id, problem]),
    [[follower.host, "app.mjs failed to load: Unexpected token"]],
  );
  assert.deepEqual(hashes(), before);
  assert.equal(await scene.until(app.apply("count")), 1);

  release(2);
  assert.deepEqual(await results(), ["switched", "switched", "switched"]);
});

// The leader keeps its peer connection to a frozen member for longer than a step waits for it.
for (const outage of ["killed", "frozen"]) {
  test(`reload: a member that was just ${outage} is named, and stops no other`, async (scene) => {
    const { app, release, reload, follower } = await start(scene);
    if (outage === "killed") follower.crash();
    else follower.process?.pause();
    release(2);
    const members = await reload();
    assert.deepEqual(
      members.filter(({ result }) => result !== "switched").map(({ id, result }) => [id, result]),
      [[follower.host, "down"]],
    );
    assert.equal(await scene.until(app.apply("count")), 2);
  });
}

test("reload: a leader that dies between the steps leaves no version behind", async (scene) => {
  const { admin, app, release, reload, leader } = await start(scene);
  const { processes } = leader.servingNode?.assembly.stateMachine ?? assert.fail();
  // Its own version never loads, so the others wait with theirs.
  Object.assign(processes, {
    createVersion: () => ({ start: () => new Promise(() => undefined), close: () => undefined }),
  });
  release(2);
  const first = reloadModule(admin, 30_000).catch((error) => error.outcome);
  await scene.runFor(2000);
  leader.crash();
  assert.equal(await scene.until(first, 31_000), "unknown");
  assert.equal(await scene.until(app.apply("count")), 1);

  assert.equal((await reload()).filter(({ result }) => result === "switched").length, 2);
});

test("reload: of two at once, one is refused", async (scene) => {
  const { admin, release } = await start(scene);
  release(2);
  const [first, second] = await scene.until(
    Promise.allSettled([1, 2].map(() => reloadModule(admin, 30_000))),
  );
  assert.ok(first?.status === "fulfilled" && second?.status === "rejected");
  assert.ok(first.value.every(({ result }) => result === "switched"));
  assert.deepEqual([second.reason.code, second.reason.outcome], ["conflict", "notApplied"]);
});

test("reload: waiting queries ask the new version, and follow its prefixes", async (scene) => {
  const { app, client, release, reload } = await start(scene);
  const isNew = app.query("isNew", undefined, { waitMs: 50_000 });
  const b = app.query("b", undefined, { waitMs: 50_000 });
  release(2);
  await reload();
  assert.equal(await scene.until(isNew, 1000), true);
  await scene.runFor(1000);
  await scene.until(client.put("b/x", "here"));
  assert.equal(await scene.until(b, 1000), "here");
});

test("reload: an application in the node's own process is refused, with the way to release it", async (scene) => {
  const empty = new Uint8Array(0);
  const cluster = await scene.cluster({
    createApplication: () => ({ apply: () => empty, save: () => empty, load: () => undefined }),
  });
  const { client } = scene.program("admin", { endpoints: cluster.endpoints });
  const members = await scene.until(reloadModule(client, 5000));
  assert.equal(members.length, 3);
  for (const { problem } of members) assert.match(problem ?? "", /only a restart replaces it/u);
});
