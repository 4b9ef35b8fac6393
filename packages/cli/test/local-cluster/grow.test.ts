import assert from "node:assert/strict";
import { createServer } from "node:net";
import { once } from "node:events";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";

import { claimPorts } from "@quorate/testkit/free-ports";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { createLocalActions } from "../../src/commands/understand/dash.ts";
import type { ClusterFile } from "../../src/local-cluster/folders/cluster-file.ts";
import { readClusterFile, writeClusterFile } from "../../src/local-cluster/folders/cluster-file.ts";
import { newNode, nextFreeId } from "../../src/commands/members/add-node.ts";
import { LocalCluster } from "../../src/local-cluster/local-cluster.ts";
import { isDataEmpty } from "../../src/local-cluster/folders/node-data.ts";
import { findFreeBasePort } from "../../src/local-cluster/processes/ports.ts";

const HOST = "127.0.0.1";

async function clusterOf(
  context: TestContext,
  changes: Partial<ClusterFile> = {},
): Promise<LocalCluster> {
  const stateRoot = temporaryFolder(context);
  const claim = await claimPorts(10_000, 20_000, 100);
  context.after(() => claim.release());
  const basePort = await findFreeBasePort(HOST, 6, claim.firstPort);
  assert.ok(basePort !== null);
  const file: ClusterFile = {
    name: "demo",
    clusterId: "demo-1",
    createdAt: new Date().toISOString(),
    directory: join(stateRoot, "demo"),
    nodes: [1, 2, 3].map((number) => ({
      id: `n${number}`,
      host: HOST,
      port: basePort + number - 1,
      joining: false,
    })),
    removedIds: [],
    bootstrapped: true,
    ...changes,
  };
  writeClusterFile(stateRoot, file);
  return new LocalCluster(stateRoot, file);
}

test("add-node: a new node gets the next name and the first free port above the other nodes' ports", async (context) => {
  const cluster = await clusterOf(context);
  const highest = cluster.node("n3").port;
  const squatter = createServer().listen(highest + 1, HOST);
  context.after(() => squatter.close());
  await once(squatter, "listening");
  const node = await newNode(cluster, null);
  assert.deepEqual(node, { id: "n4", host: HOST, port: highest + 2, joining: true });
});

// Rules: 35
test("add-node: never reuses the name of a removed node or of a leftover node folder", async (context) => {
  const cluster = await clusterOf(context, { removedIds: ["n4"] });
  mkdirSync(join(cluster.file.directory, "nodes", "n5"), { recursive: true });
  assert.equal(nextFreeId(cluster), "n6");
  for (const id of ["n4", "n5"]) {
    await assert.rejects(newNode(cluster, id), /the node name "n\d" was used before/u);
  }
  await assert.rejects(newNode(cluster, "n2"), /already has a node "n2"/u);
  await assert.rejects(newNode(cluster, "a/b"), /is not a valid node name/u);
});

test("cluster.json records added nodes and keeps the IDs of removed members", async (context) => {
  const cluster = await clusterOf(context);
  const node = await newNode(cluster, null);
  cluster.addNode(node);
  assert.equal(cluster.node("n4").dataLost, false);
  cluster.removeNode("n2", { wasMember: true, purge: false });
  const file = readClusterFile(cluster.stateRoot, "demo");
  assert.deepEqual(
    file?.nodes.map(({ id, joining }) => [id, joining]),
    [
      ["n1", false],
      ["n3", false],
      ["n4", true],
    ],
  );
  assert.deepEqual(file.removedIds, ["n2"]);
  cluster.removeNode("n4", { wasMember: false, purge: true });
  assert.equal(nextFreeId(cluster), "n4");
});

test("starting a local node whose data was deleted is refused, and the error suggests a fix", async (context) => {
  const cluster = await clusterOf(context);
  assert.equal(cluster.node("n3").dataLost, true);
  const refusedFor = async (message: RegExp, remedy: RegExp): Promise<void> =>
    assert.rejects(
      cluster.start("n3", {
        stallMs: 1000,
        totalMs: 1000,
        detachIfSlow: false,
        signal: new AbortController().signal,
      }),
      (error: { readonly message: string; readonly remedies: readonly string[] }) => {
        assert.match(error.message, message);
        assert.match(error.remedies.join("\n"), remedy);
        assert.doesNotMatch(error.remedies.join("\n"), /--fresh|--purge/u);
        return true;
      },
    );
  await refusedFor(/the data of cluster "demo" is gone/u, /up --name demo --dir/u);
  mkdirSync(join(cluster.node("n1").dataDirectory, "raft.db"), { recursive: true });
  await refusedFor(/the data of n3 is gone/u, /^quorate status\nquorate recover$/u);
  mkdirSync(join(cluster.node("n2").dataDirectory, "raft.db"), { recursive: true });
  await refusedFor(/the data of n3 is gone/u, /^quorate member replace n3$/u);
  mkdirSync(cluster.node("n3").dataDirectory, { recursive: true });
  writeFileSync(join(cluster.node("n3").dataDirectory, "raft.db"), "data");
  assert.equal(cluster.node("n3").dataLost, false);
  writeFileSync(join(cluster.node("n3").dataDirectory, "replaced.json"), "");
  await refusedFor(/n3 is from before a restore or recovery/u, /^quorate remove-node n3\n/u);
});

test("a data directory with only the leftovers of an interrupted bootstrap counts as empty", async (context) => {
  const cluster = await clusterOf(context);
  const { dataDirectory } = cluster.node("n1");
  mkdirSync(dataDirectory, { recursive: true });
  for (const name of ["raft.db.bootstrap-0f", "raft.db.bootstrap-0f-journal", "lock"]) {
    writeFileSync(join(dataDirectory, name), "half");
  }
  assert.equal(isDataEmpty(dataDirectory), true);
  writeFileSync(join(dataDirectory, "raft.db"), "data");
  assert.equal(isDataEmpty(dataDirectory), false);
});

test("cluster.json in format version 1 can still be read", async (context) => {
  const cluster = await clusterOf(context);
  const path = join(cluster.stateRoot, "demo", "cluster.json");
  const { removedIds: _removed, name: _name, nodes, ...rest } = cluster.file;
  const oldNodes = nodes.map(({ id, host, port }) => ({ id, host, port }));
  writeFileSync(path, JSON.stringify({ formatVersion: 1, ...rest, nodes: oldNodes }));
  assert.deepEqual(readClusterFile(cluster.stateRoot, "demo"), cluster.file);
});

test("dashboard: when another command adds or removes nodes, the open dashboard's node list is updated", async (context) => {
  const cluster = await clusterOf(context);
  const actions = createLocalActions(new LocalCluster(cluster.stateRoot, cluster.file), String);
  const { port } = cluster.node("n3");
  cluster.removeNode("n3", { wasMember: true, purge: false });
  cluster.addNode({ id: "n4", host: HOST, port, joining: true });
  assert.deepEqual(
    (await actions.list()).map(({ id }) => id),
    ["n1", "n2", "n4"],
  );
});
