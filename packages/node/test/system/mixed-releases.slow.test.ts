/* Which releases may share a cluster, and which data format a cluster gets while a founder is absent. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { writeFileSync } from "node:fs";
import { test } from "node:test";
import { QuorateClient, reloadModule } from "@quorate/client/lib";
import type { Daemon } from "@quorate/testkit/daemon";
import { Daemons } from "@quorate/testkit/daemons";
import { GENEROUS_MS, until } from "@quorate/testkit/eventually";
import { QUORATED } from "@quorate/testkit/quorated";
import {
  PREVIOUS_RELEASE,
  releasedLibrary,
  releasedPrograms,
  testWithRelease,
  UNSUPPORTED_RELEASE,
} from "@quorate/testkit/released-programs";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { loadApplication } from "../../src/embedding/application-module.ts";
import { BASE_LEVEL, formatNumberOfLevel, NEWEST_LEVEL } from "../../src/kv/primitives/features.ts";

const [PREVIOUS, NEWEST] = [formatNumberOfLevel(BASE_LEVEL), formatNumberOfLevel(NEWEST_LEVEL)];
const HELD = { size: 3, environment: () => ({ QUORATE_HOLD_UPGRADES: "true" }) };
const WAIT = { timeoutMs: GENEROUS_MS };

function found(node: Daemon, program = QUORATED): void {
  node.launch({ program, flags: ["--bootstrap"] });
}

/** A lease needs a format above the first, and its renewal shows that the leader has had its turn. */
async function assertFormat(cluster: Daemons, nodes: readonly Daemon[], format: number) {
  await (await cluster.client.grantLease(600_000, { keepAlive: false, ...WAIT })).revoke();
  await until(`format ${format}`, async () => {
    const statuses = await Promise.all(nodes.map((node) => cluster.waitForStatus(node)));
    assert.ok(statuses.every((status) => (status.format ?? 0) <= format));
    return statuses.every((status) => status.format === format);
  });
}

function waitForLine(node: Daemon, pattern: RegExp): Promise<unknown> {
  return node.waitForLog(({ msg }) => pattern.test(String(msg)));
}

async function makeLeader(cluster: Daemons, node: Daemon): Promise<void> {
  await until(`${node.id} as the leader`, async () => {
    await cluster.client.moveLeader(node.id, WAIT).catch(() => null);
    return (await cluster.waitForLeader()) === node;
  });
}

test("a majority of a new cluster gets the newest format and runs a state machine, even with the hold", async (t) => {
  const app = join(temporaryFolder(t), "counter.mjs");
  writeFileSync(
    app,
    `import { defineStateMachine } from ${JSON.stringify(import.meta.resolve("@quorate/client/lib"))};
    export default defineStateMachine({ count: 0 }).command("add", (state) => ++state.count);`,
  );
  const cluster = await Daemons.prepare(t, { ...HELD, flags: [`--app=${app}`] });
  const majority = cluster.nodes.slice(0, 2);
  for (const node of majority) found(node);
  await assertFormat(cluster, majority, NEWEST);
  await using client = new QuorateClient({ endpoints: cluster.endpoints, ...WAIT });
  assert.equal(await client.application().apply("add"), 1);

  found(cluster.node("n3"));
  await assertFormat(cluster, cluster.nodes, NEWEST);
  assert.equal(await client.application().apply("add"), 2);
});

testWithRelease(
  PREVIOUS_RELEASE,
  "a late founder that is too old for the new cluster gets no entry until it is upgraded",
  async (t, { quorated }) => {
    const cluster = await Daemons.prepare(t, { size: 3 });
    const [majority, late] = [cluster.nodes.slice(0, 2), cluster.node("n3")];
    for (const node of majority) found(node);
    await assertFormat(cluster, majority, NEWEST);
    found(late, quorated);
    await waitForLine(late, /n3 runs an older version.*upgrade n3/u);
    await cluster.client.put("a", "1", WAIT);
    assert.equal((await cluster.status(late)).lastLogIndex, 0);

    await late.terminate("SIGTERM");
    late.launch();
    await assertFormat(cluster, cluster.nodes, NEWEST);
  },
);

testWithRelease(
  PREVIOUS_RELEASE,
  "a new cluster whose majority includes that release gets its format, whoever leads",
  async (t, { quorated }) => {
    const cluster = await Daemons.prepare(t, { size: 3 });
    const [today, old] = [cluster.node("n1"), cluster.node("n2")];
    found(today);
    // The long timeout lets the current release lead.
    old.launch({ program: quorated, flags: ["--bootstrap", "--election-timeout-ms=20000"] });
    await assertFormat(cluster, [today, old], PREVIOUS);
    assert.equal(await cluster.waitForLeader(), today);
  },
);

testWithRelease(
  PREVIOUS_RELEASE,
  "its cluster that still waits for a founder gets only its format, and can go back",
  async (t, { quorated }) => {
    const cluster = await Daemons.prepare(t, HELD);
    const majority = cluster.nodes.slice(0, 2);
    for (const node of majority) found(node, quorated);
    await cluster.client.put("a", "1", WAIT);
    assert.equal((await cluster.currentLeaderStatus())?.format, PREVIOUS);
    for (const program of [QUORATED, quorated, QUORATED]) {
      await Promise.all(majority.map((node) => node.terminate("SIGTERM")));
      for (const node of majority) node.launch({ program });
      await assertFormat(cluster, majority, PREVIOUS);
    }

    found(cluster.node("n3"));
    await assertFormat(cluster, cluster.nodes, PREVIOUS);
    assert.equal((await cluster.client.finishUpgrade(WAIT)).previousFormat, PREVIOUS);
    await assertFormat(cluster, cluster.nodes, NEWEST);
    assert.equal((await cluster.client.get("a")).found?.text(), "1");
  },
);

testWithRelease(
  PREVIOUS_RELEASE,
  "a mixed cluster gives TTLs leases and refuses a reload, whoever leads, and the finish keeps those TTLs",
  async (t, released) => {
    const app = join(temporaryFolder(t), "notes.mjs");
    const writeModule = (libraryUrl: string, version: number): void =>
      writeFileSync(
        app,
        `import { defineStateMachine } from ${JSON.stringify(libraryUrl)};
        export default defineStateMachine({}, { keyPrefixes: ["command/"] })
          .command("put", (input) => input, (_, [key, options], { put }) => put("command/" + key, "", options))
          .command("version", () => ${version});`,
      );
    writeModule(released.clientModule, 1);
    const cluster = await Daemons.prepare(t, { ...HELD, flags: [`--app=${app}`] });
    const { nodes, client } = cluster;
    for (const node of nodes) found(node, released.quorated);
    await assertFormat(cluster, nodes, PREVIOUS);
    const upgrade = async (node: Daemon): Promise<void> => {
      await node.terminate("SIGTERM");
      node.launch({ program: QUORATED });
      await assertFormat(cluster, nodes, PREVIOUS);
    };
    const apply = (name: string, argument?: unknown) =>
      client.application().apply(name, argument, WAIT);
    const putBoth = async (name: string, ttlMs: number): Promise<string[]> => {
      await client.put(`client/${name}`, "", { ttlMs, ...WAIT });
      await apply("put", [name, { ttlMs }]);
      return [`client/${name}`, `command/${name}`];
    };
    const recordOf = async (key: string) => (await client.list(key, WAIT)).kvs[0];

    await upgrade(cluster.node("n1"));
    const lastingKeys: string[] = [];
    const useTtlsUnder = async (leader: Daemon): Promise<void> => {
      await makeLeader(cluster, leader);
      lastingKeys.push(...(await putBoth(`lasting-${leader.id}`, 600_000)));
      for (const key of await putBoth(`brief-${leader.id}`, 2000)) {
        await until(`the end of ${key}`, async () => (await recordOf(key)) === undefined);
      }
    };
    const reload = () => reloadModule(client, GENEROUS_MS);
    await useTtlsUnder(cluster.node("n1"));
    const [own, ...others] = await reload();
    assert.equal(own?.result, "loaded");
    for (const { problem } of others) assert.match(String(problem), /runs an older version/u);
    await useTtlsUnder(cluster.node("n2"));
    await assert.rejects(reload(), { code: "notUpgraded" });
    const statuses = await cluster.waitForConvergence();
    assert.equal(new Set(statuses.map(({ stateHash }) => stateHash)).size, 1);

    // A reload needs every member's program, and not the new format.
    for (const id of ["n2", "n3"]) await upgrade(cluster.node(id));
    writeModule(import.meta.resolve("@quorate/client/lib"), 2);
    await reload();
    assert.equal(await apply("version"), 2);
    const keep = ["lasting-n1", { keepTtl: true }];
    await assert.rejects(apply("put", keep), /keepTtl needs data format.*finish-upgrade/u);

    await client.finishUpgrade(WAIT);
    await assertFormat(cluster, nodes, NEWEST);
    await apply("put", keep);
    for (const key of lastingKeys) {
      assert.equal((await recordOf(key))?.expiresAtMs, undefined, key);
      assert.ok(Number(await client.expiresInMs(key, WAIT)) < Infinity, key);
    }
    for (const key of await putBoth("new", 600_000)) {
      assert.equal(typeof (await recordOf(key))?.expiresAtMs, "number", key);
    }
  },
);

testWithRelease(
  UNSUPPORTED_RELEASE,
  "nodes and clients refuse it with the step to take, after which it joins",
  async (t, { quorated }) => {
    const cluster = await Daemons.prepare(t, { size: 3 });
    const [today, old] = [cluster.node("n1"), cluster.node("n2")];
    found(today);
    found(old, quorated);
    const refusal =
      /n2 runs version 0\.10\.0.*upgrade every node to 0\.11 first, or stop all nodes/u;
    await Promise.all([waitForLine(today, refusal), waitForLine(old, refusal)]);
    assert.equal((await cluster.waitForStatus(today)).lastLogIndex, 0);
    await using client = new QuorateClient({ endpoints: [old.address], timeoutMs: 1000 });
    await assert.rejects(client.put("a", "1"), { outcome: "notApplied", message: refusal });
    await assert.rejects(client.status(old.address), { message: refusal });

    await old.terminate("SIGTERM");
    old.launch();
    await assertFormat(cluster, [today, old], NEWEST);
  },
);

testWithRelease(
  UNSUPPORTED_RELEASE,
  "its format, which the next release still holds, is raised with all data in a rolling upgrade",
  async (t, oldest) => {
    const previous = releasedPrograms(PREVIOUS_RELEASE);
    if (typeof previous === "string") return t.skip(previous);
    const cluster = await Daemons.prepare(t, HELD);
    const { nodes } = cluster;
    for (const node of nodes) found(node, oldest.quorated);
    await using oldClient = new (await releasedLibrary(previous)).QuorateClient({
      endpoints: cluster.endpoints,
      ...WAIT,
    });
    await oldClient.put("a", "1", { ttlMs: 600_000 });
    await Promise.all(nodes.map((node) => node.terminate("SIGTERM")));
    for (const node of nodes) node.launch({ program: previous.quorated });
    await assertFormat(cluster, nodes, PREVIOUS - 1);
    for (const [at, node] of nodes.entries()) {
      await node.terminate("SIGTERM");
      node.launch({ program: QUORATED });
      await makeLeader(cluster, node);
      assert.equal(await cluster.client.increment("count", WAIT), at + 1);
      await assertFormat(cluster, nodes, PREVIOUS);
    }
    assert.equal((await cluster.client.get("a")).found?.text(), "1");
    assert.ok(Number(await cluster.client.expiresInMs("a")) < Infinity);
  },
);

testWithRelease(UNSUPPORTED_RELEASE, "a module with its library is refused", async (t, old) => {
  const app = join(temporaryFolder(t), "counter.mjs");
  writeFileSync(
    app,
    `import { defineStateMachine } from ${JSON.stringify(old.clientModule)};
    export default defineStateMachine({ count: 0 }).command("add", (state) => ++state.count);`,
  );
  await assert.rejects(loadApplication(app), /older than 0\.11.*bundle the module again/u);
});
