import assert from "node:assert/strict";
import { existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { test } from "node:test";
import type { Hello } from "@quorate/wire";
import {
  configurationOf,
  encodeFrame,
  REPLACED_FILE,
  REPLACES_MAX,
  replacing,
} from "@quorate/wire";
import { QuorateClient } from "@quorate/client/lib";
import { issueNodeCertificate, issueUserCertificate } from "@quorate/wire/pki";
import { Daemons } from "@quorate/testkit/daemons";
import { eventually, GENEROUS_MS, until } from "@quorate/testkit/eventually";
import { freePorts } from "@quorate/testkit/free-ports";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { parseNodeConfig } from "../../src/config/node-config.ts";
import { startNode } from "../../src/embedding/index.ts";
import type { QuorateServer } from "../../src/server/server.ts";
import { bootstrapDirectory } from "../../src/storage/index.ts";
import { adminOf, connectWith, KEY, withCertificate } from "../security/secure-servers.ts";
import { localConfigs, startOne, startServers } from "../server/local-servers.ts";
import { clientHello, RawClient } from "../server/raw-client.ts";

/** A cluster of one, named m1, that has replaced the lineage `origin`. */
function startSuccessor(t: TestContext, address: string, origin: string): Promise<QuorateServer> {
  const directory = join(temporaryFolder(t), "m1");
  const founders = [{ id: "m1", incarnation: "m1-data" }];
  const lineage = { id: "successor", founders, ...replacing({ origin }) };
  bootstrapDirectory({
    directory,
    clusterId: "test",
    nodeId: "m1",
    incarnation: "m1-data",
    configuration: configurationOf({ voters: ["m1"], origin: lineage }),
    addresses: new Map([["m1", address]]),
  });
  const flags = { name: "m1", "data-dir": directory, "cluster-id": "test" };
  return startOne(t, parseNodeConfig({ ...flags, "initial-cluster": `m1=${address}` }));
}

function createClient(t: TestContext, ...endpoints: string[]): QuorateClient {
  const client = new QuorateClient({ endpoints, timeoutMs: GENEROUS_MS });
  t.after(() => client.close());
  return client;
}

function originAt(client: QuorateClient, address: string): Promise<string> {
  return eventually("an origin", async () => (await client.status(address)).origin ?? undefined);
}

function helloOfSuccessor(origin: string, changes: Partial<Hello> = {}): Hello {
  const who = { role: "peer", clusterId: "test", from: "m1", to: "m2", incarnation: "i" } as const;
  return clientHello({ ...who, origin: "successor", replaces: [origin], ...changes });
}

test("when a new cluster replaces an old one, the old daemons exit and refuse to restart", async (t) => {
  const cluster = await Daemons.start(t, { size: 3 });
  const [first, ...others] = cluster.nodes;
  assert.ok(first !== undefined);
  const client = createClient(t, ...others.map(({ address }) => address));
  await client.put("colour", "old");
  const origin = await originAt(client, first.address);
  for (const node of others) await originAt(client, node.address);
  for (const node of cluster.nodes) node.treatExitAsExpected();
  await first.terminate();

  const successor = await startSuccessor(t, first.address, origin);
  for (const node of others) {
    assert.equal(await node.waitForExit(GENEROUS_MS), 9);
    assert.match(node.output, /error: .* from before a restore or recovery.*--join/u);
  }
  await assert.rejects(client.get("colour"), { code: "historyChanged" });
  assert.equal((await client.get("colour")).found, null);

  await successor.stop();
  for (const node of others) {
    node.launch({ mayExit: true });
    assert.equal(await node.waitForExit(GENEROUS_MS), 9);
    rmSync(join(node.dataDirectory, REPLACED_FILE));
    node.launch();
  }
  const restarted = createClient(t, ...others.map(({ address }) => address));
  assert.notEqual((await restarted.get("colour")).found, null);
  await assert.rejects(client.get("colour", { timeoutMs: 1000 }));
});

test("cluster replacement: an embedded node reports that its cluster was replaced, and refuses to restart", async (t) => {
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const options = { id: "n1", clusterId: "test", members: { n1: address } };
  const dataDirectory = join(temporaryFolder(t), "n1");
  const failure = Promise.withResolvers<Error>();
  await using node = await startNode({
    ...options,
    dataDirectory,
    bootstrap: true,
    onFailure: failure.resolve,
  });
  const origin = await originAt(node.client, address);
  await assert.rejects(RawClient.connect(address, helloOfSuccessor(origin)));
  assert.match((await failure.promise).message, /from before a restore or recovery/u);
  await node.stop();
  await assert.rejects(startNode({ ...options, dataDirectory }), {
    code: "otherCluster",
    message: /from before a restore or recovery/u,
  });
});

test("cluster replacement: under TLS, a peer needs a node certificate to tell a node that its cluster was replaced", async (t) => {
  const [plain] = await localConfigs(t, 1);
  const server = await startOne(t, await withCertificate(plain, true));
  const origin = await eventually("an origin", () => server.status().origin ?? undefined);
  const hello = helloOfSuccessor(origin);
  const { ca } = adminOf(KEY);
  const user = { ...(await issueUserCertificate(KEY, { name: "m1" })), ca };
  const node = await issueNodeCertificate(KEY, { name: "m1" });
  await assert.rejects(RawClient.connect(server.listenAddress, hello));
  for (const material of [{ ca }, user]) await assert.rejects(connectWith(server, material, hello));
  await assert.rejects(connectWith(server, node, { ...hello, clusterId: "copy" }));
  await assert.rejects(connectWith(server, node, { ...hello, replaces: ["another"] }));
  const client = await connectWith(server, adminOf(KEY), { ...hello, role: "client", to: null });
  assert.equal((await client.ask({ type: "Status" })).type, "StatusReply");
  client.close();
  assert.equal(server.failure, null);

  await assert.rejects(connectWith(server, node, hello));
  await eventually("the node stops", () => server.failure ?? undefined);
  assert.ok(existsSync(join(plain.dataDirectory, REPLACED_FILE)));
});

test("a client moves from an old cluster to its replacement only if the client's endpoints include the replacement", async (t) => {
  const [old, other] = await startServers(t, 2);
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const tool = createClient(t, old.listenAddress);
  await tool.put("colour", "old");
  await startSuccessor(t, address, await originAt(tool, old.listenAddress));
  await tool.status(address);
  assert.notEqual((await tool.get("colour")).found, null);

  // This one has read nothing and seen no leader, so there is nothing to report.
  await other.stop();
  await until("no leader", () => old.status().leaderId === null);
  const both = createClient(t, old.listenAddress, address);
  await both.status(old.listenAddress);
  await both.status(address);
  assert.equal((await both.get("colour")).found, null);
});

test("a handshake fits in 4 KiB even with the longest possible cluster history and list of replaced clusters", () => {
  const ids = Array.from({ length: 20 }, (_, at) => String(at).padEnd(32, "f"));
  const { replaces = [] } = replacing({ origin: "0".repeat(32), replaces: ids });
  assert.equal(replaces.length, REPLACES_MAX);
  const large = Number.MAX_SAFE_INTEGER;
  const hello = helloOfSuccessor("", {
    clusterId: "c".repeat(64),
    from: "n".repeat(64),
    incarnation: "i".repeat(36),
    bootId: "b".repeat(36),
    advertiseAddress: `${"host.".repeat(40)}example:65535`,
    capabilities: Array.from({ length: 16 }, () => "capability"),
    origin: "o".repeat(32),
    replaces,
    epochs: Array.from({ length: 128 }, (_, at) => ({
      number: 1e6 + at,
      id: large,
      revision: large,
    })),
  });
  assert.ok(encodeFrame(hello).length <= 4096);
});
