import assert from "node:assert/strict";
import { once } from "node:events";
import type { KeySpace, LeadOptions, Leading, RequestError } from "@quorate/client/lib";
import { DEFAULT_STORE_LIMITS } from "../../src/kv/state/store-limits.ts";
import { simCertificate } from "../../../sim/src/network/sim-tls.ts";
import { OUTAGES } from "./outage-kinds.ts";
import { type Scene, test } from "./scene.ts";

const TTL_MS = 3000;

const untilAborted = ({ signal }: Leading): Promise<unknown> => once(signal, "abort");

/** A candidate of the election `e` that records its runs and errors, and checks that runs never overlap. */
function candidate(space: KeySpace, work: (leading: Leading) => unknown = untilAborted) {
  const stop = new AbortController();
  const seen = { runs: [] as Leading[], codes: [] as string[], isRunning: false };
  const run = async (leading: Leading): Promise<void> => {
    assert.ok(!seen.isRunning && !leading.signal.aborted);
    seen.runs.push(leading);
    seen.isRunning = true;
    try {
      await work(leading);
    } finally {
      seen.isRunning = false;
    }
  };
  const onError = (error: Error): number => seen.codes.push((error as RequestError).code);
  const ended = space.lead("e", "value", run, { ttlMs: TTL_MS, signal: stop.signal, onError });
  return Object.assign(seen, { ended, stop: () => stop.abort() });
}

async function setUp(scene: Scene) {
  const cluster = await scene.cluster();
  const { endpoints } = cluster;
  return { cluster, a: scene.program("a", { endpoints }), b: scene.program("b", { endpoints }) };
}

for (const way of ["signal", "close"]) {
  test(`client.lead: when stopped by ${way}, gives up leadership as soon as its callback has returned`, async (scene) => {
    const { a, b } = await setUp(scene);
    const first = candidate(a.client, async (leading) => {
      await untilAborted(leading);
      await a.sleep(500);
      leading.signal.throwIfAborted();
    });
    await scene.runFor(200);
    const second = candidate(b.client);
    await scene.runFor(10_000);
    if (way === "signal") first.stop();
    else void a.client.close();
    await scene.runFor(450);
    assert.deepEqual([first.isRunning, second.isRunning], [true, false]);
    await scene.until(first.ended, 200);
    await scene.runFor(50);
    assert.ok((second.runs[0]?.token ?? 0) > (first.runs[0]?.token ?? Infinity));
    assert.deepEqual([first.runs.length, first.codes], [1, []]);
  });
}

test("client.lead: a waiting candidate leaves the queue when its client closes", async (scene) => {
  const { a, b } = await setUp(scene);
  await scene.until(a.client.campaign("e", ""));
  const waiting = candidate(b.client);
  await scene.runFor(200);
  await scene.until(Promise.all([b.client.close(), waiting.ended]), 100);
  await scene.runFor(100);
  assert.equal((await scene.until(a.client.list({ prefix: "e/" }))).count, 1);
  await assert.rejects(candidate(b.client).ended, { code: "closed" });
});

test("client.lead: closing the client withdraws its candidacy, even during a failover", async (scene) => {
  const { cluster, a, b } = await setUp(scene);
  await scene.until(a.client.campaign("e", ""));
  candidate(b.client);
  await scene.runFor(200);
  cluster.leader?.crash(true);
  await scene.until(b.client.close(), 1100);
  assert.equal((await scene.until(a.client.list({ prefix: "e/" }))).count, 1);
});

test("client.lead: after losing leadership, does not rerun the callback until the previous run has ended", async (scene) => {
  const { a, b } = await setUp(scene);
  const slow = candidate(a.client.namespace("app/"), async (leading) => {
    await leading.proclaim(`token ${leading.token}`);
    await untilAborted(leading);
    await a.sleep(5000);
  });
  await scene.runFor(500);
  await scene.until(b.client.deleteRange({ prefix: "app/e/" }));
  await scene.runFor(4000);
  assert.deepEqual([slow.runs.length, slow.codes], [1, ["leaseNotFound"]]);
  await scene.runFor(2000);
  const leader = await scene.until(b.client.leader("app/e"));
  assert.equal(leader?.text(), `token ${slow.runs[1]?.token}`);
});

test("client.lead: when the callback returns, the client gives up leadership and does not enter a busy loop", async (scene) => {
  const { a, b } = await setUp(scene);
  const brief = candidate(a.client, () => undefined);
  await scene.runFor(20_000);
  assert.ok(brief.runs.length >= 10 && brief.runs.length <= 25, `${brief.runs.length} runs`);
  assert.ok(brief.runs.slice(0, -1).every(({ signal }) => signal.aborted));
  const steady = candidate(b.client);
  await scene.runFor(500);
  assert.deepEqual([steady.isRunning, brief.codes], [true, []]);
});

test("client.lead: retries if the callback throws a RequestError, but rejects on any other error", async (scene) => {
  const { a } = await setUp(scene);
  const bug = new TypeError("a bug");
  const failing = candidate(a.client, async () => {
    if (failing.runs.length === 1) await a.client.put("k", "", { ifRevision: 99 });
    throw bug;
  });
  await assert.rejects(scene.until(failing.ended), bug);
  assert.deepEqual([failing.runs.length, failing.codes], [2, ["conditionFailed"]]);
  assert.equal(await scene.until(a.client.leader("e")), null);
});

for (const [state, takeAway] of Object.entries(OUTAGES)) {
  test(`client.lead: exactly one of two clients becomes leader after an outage in which the cluster was ${state}`, async (scene) => {
    const { cluster, a, b } = await setUp(scene);
    const both = [candidate(a.client), candidate(b.client)];
    const leaders = (): number => both.filter(({ isRunning }) => isRunning).length;
    await scene.runFor(1000);
    const bringBack = takeAway(cluster);
    await scene.runFor(TTL_MS);
    assert.equal(leaders(), 0);
    await scene.runFor(20_000);
    bringBack();
    await scene.runFor(3000);
    assert.equal(leaders(), 1);
    assert.equal((await scene.until(a.client.list({ prefix: "e/" }))).count, 2);
  });
}

test("client.lead: regains leadership after the cluster is restored or rebuilt", async (scene) => {
  const { cluster, a } = await setUp(scene);
  const backup = cluster.snapshotDisks();
  const only = candidate(a.client);
  for (const replace of [() => cluster.restore(backup), () => cluster.rebuildEmpty()]) {
    await scene.runFor(1000);
    const count = only.runs.length;
    replace();
    await scene.start(cluster);
    await scene.runFor(5000);
    assert.deepEqual([only.runs.length, only.isRunning], [count + 1, true]);
    const leader = await scene.until(a.client.leader("e"));
    assert.equal(leader?.createRevision, only.runs.at(-1)?.token);
  }
});

test("client.lead: a paused process sees its lost leadership as soon as it resumes", async (scene) => {
  const { a } = await setUp(scene);
  const only = candidate(a.client);
  await scene.runFor(500);
  const resume = a.pause();
  await scene.runFor(2 * TTL_MS);
  assert.equal(only.runs[0]?.signal.aborted, true);
  resume();
  await scene.runFor(1000);
  assert.deepEqual([only.runs.length, only.isRunning], [2, true]);
});

test("client.lead: rejects if its first campaign is denied permission, but keeps retrying if it loses permission after that", async (scene) => {
  const { endpoints } = await scene.cluster({ issuer: "ownCa" });
  const connect = (kind: "admin" | "user", name: string) => {
    scene.streams.setCertificate(
      kind,
      simCertificate({ kind, name, serial: "1", clusterId: "main" }),
    );
    return scene.program(kind, { endpoints }).client;
  };
  const [{ auth }, client] = [connect("admin", ""), connect("user", "ann")];
  await scene.until(auth.change([{ kind: "requireTls" }]));
  await scene.until(auth.addRole("app"));
  await scene.until(auth.grantPermission("app", "readwrite", { prefix: "e/" }));
  await scene.until(auth.addUser("ann", { roles: ["app"] }));
  await scene.until(auth.change([{ kind: "enableAuth" }]));
  const misplaced = candidate(client.namespace("elsewhere/"));
  await assert.rejects(scene.until(misplaced.ended), { code: "permissionDenied" });

  const only = candidate(client);
  const denials = [
    [() => auth.revokeRole("ann", "app"), () => auth.grantRole("ann", "app")],
    [() => auth.deleteUser("ann"), () => auth.addUser("ann", { roles: ["app"] })],
  ] as const;
  for (const [deny, allow] of denials) {
    await scene.runFor(1000);
    only.codes.length = 0;
    await scene.until(deny());
    await scene.runFor(30_000);
    assert.equal(only.isRunning, false);
    assert.ok(only.codes.length >= 10 && only.codes.length <= 35, only.codes.join(" "));
    await scene.until(allow());
    await scene.runFor(3000);
    assert.equal(only.isRunning, true);
  }
});

test("client.lead: rejects invalid arguments, and returns at once if its signal is already aborted", async (scene) => {
  const { client } = scene.program("a", { endpoints: ["nowhere:1"] });
  const lead = (options: object, name = "e") =>
    scene.until(client.lead(name, "", () => assert.fail(), options as LeadOptions));
  for (const options of [{ ttlMs: 10 }, { timeoutMs: 1000 }, { onError: 1 }]) {
    await assert.rejects(lead(options), { code: "invalid" });
  }
  await assert.rejects(lead({}, "e".repeat(4090)), { code: "tooLarge" });
  await lead({ signal: AbortSignal.abort() });
});

test("client.lead: reports an outage through onError, and becomes leader once the cluster is back", async (scene) => {
  const { cluster, a } = await setUp(scene);
  cluster.stop();
  const only = candidate(a.client);
  await scene.runFor(2.5 * TTL_MS);
  assert.deepEqual(only.codes, ["unreachable", "unreachable"]);
  await scene.start(cluster);
  await scene.runFor(TTL_MS);
  assert.equal(only.isRunning, true);
});

test("client.lead: passes a 'storageFull' error to onError when the store is full", async (scene) => {
  const { endpoints } = await scene.cluster({
    hosts: ["n1"],
    storeLimits: { ...DEFAULT_STORE_LIMITS, maxBytes: 1000 },
  });
  const { client } = scene.program("a", { endpoints });
  await scene.until(client.put("large", "x".repeat(2000)));
  const only = candidate(client);
  await scene.runFor(3 * TTL_MS);
  assert.ok(only.codes.includes("storageFull"), only.codes.join());
});
