import assert from "node:assert/strict";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { test } from "node:test";
import type { MembersChange } from "@quorate/wire";
import { QuorateClient } from "@quorate/client/lib";
import { until } from "@quorate/testkit/eventually";
import { freePorts } from "@quorate/testkit/free-ports";
import type { NodeConfig } from "../../src/config/node-config.ts";
import type { QuorateServer } from "../../src/server/server.ts";
import { untilFirstEpoch, localConfigs, startOne } from "./local-servers.ts";

async function startThree(t: TestContext): Promise<[NodeConfig[], QuorateServer[]]> {
  const configs = await localConfigs(t, 3);
  const servers = await Promise.all(configs.map((config) => startOne(t, config)));
  await untilFirstEpoch(servers);
  return [configs.map((config) => ({ ...config, bootstrap: false })), servers];
}

async function freeAddresses(count: number): Promise<string[]> {
  return (await freePorts(count)).map((port) => `127.0.0.1:${port}`);
}

function at(config: NodeConfig | undefined, address = ""): NodeConfig {
  assert.ok(config !== undefined);
  return { ...config, listenAddress: address, advertiseAddress: address };
}

/** Waits until the members that each of `servers` lists are exactly `servers`, where they listen. */
async function allAgreeOnAddresses(servers: readonly QuorateServer[]): Promise<void> {
  const expected = servers.map((server) => `${server.status().nodeId}=${server.listenAddress}`);
  await until(`the members to be ${expected.join()}`, () =>
    servers.every((server) => {
      const listed = server.status().members.map(({ id, address }) => `${id}=${address}`);
      return listed.join() === expected.join();
    }),
  );
}

async function change(servers: readonly QuorateServer[], wanted: MembersChange): Promise<void> {
  const endpoints = servers.map(({ listenAddress }) => listenAddress);
  await using client = new QuorateClient({ endpoints, timeoutMs: 30_000 });
  await client.changeMembers(wanted);
}

test("addresses: the configuration is updated each time a member restarts at a new address", async (t) => {
  const [configs, servers] = await startThree(t);
  for (const address of await freeAddresses(2)) {
    await servers.pop()?.stop();
    servers.push(await startOne(t, at(configs[2], address)));
    await allAgreeOnAddresses(servers);
  }
});

test("addresses: the configuration is updated when all members move, even if two swap addresses", async (t) => {
  const [configs, servers] = await startThree(t);
  const [first = "", second = "", third = ""] = servers.map(({ listenAddress }) => listenAddress);
  // Founders have no addresses in their configuration before its first change.
  await change(servers, { kind: "updateAddress", id: "n1", address: first });
  await Promise.all(servers.map((server) => server.stop()));
  const addresses = [...(await freeAddresses(1)), third, second];
  const initialCluster = addresses.map((address, index) => ({ id: `n${index + 1}`, address }));
  const moved = await Promise.all(
    addresses.map((address, index) =>
      startOne(t, { ...at(configs[index], address), initialCluster }),
    ),
  );
  await allAgreeOnAddresses(moved);
});

test("addresses: a lost member can be replaced by a new node at the same address, twice in a row", async (t) => {
  const [configs, servers] = await startThree(t);
  const address = servers[2]?.listenAddress ?? "";
  const config = at(configs[2], address);
  const early = change(servers, { kind: "replace", id: "n3", withId: "n4", address });
  await assert.rejects(early, /is n3, not n4/u);
  for (const [id, withId] of [
    ["n3", "n4"],
    ["n4", "n5"],
  ] as const) {
    await servers.pop()?.stop();
    const dataDirectory = join(config.dataDirectory, "..", withId);
    const initialCluster = [{ id: withId, address }];
    servers.push(
      await startOne(t, { ...config, nodeId: withId, dataDirectory, initialCluster, join: true }),
    );
    const added = change(servers, { kind: "add", id: withId, address, asLearner: false });
    await assert.rejects(added, new RegExp(`member replace ${id} ${withId}`, "u"));
    await change(servers, { kind: "replace", id, withId, address });
    await allAgreeOnAddresses(servers);
  }
});
