import { join } from "node:path";
import type { TestContext } from "node:test";
import { HISTORY_CAPABILITY } from "@quorate/wire";
import { dial } from "@quorate/wire/net";
import { eventually, GENEROUS_MS } from "@quorate/testkit/eventually";
import { freePorts, type Tuple } from "@quorate/testkit/free-ports";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import type { NodeConfig } from "../../src/config/node-config.ts";
import { parseNodeConfig } from "../../src/config/node-config.ts";
import { BASE_LEVEL } from "../../src/kv/primitives/features.ts";
import type { QuorateServer } from "../../src/server/server.ts";
import { startServer } from "../../src/server/server.ts";
import { clientHello } from "./raw-client.ts";

/** Configurations for a cluster of `count` nodes, in a folder that is removed when the test ends. */
export async function localConfigs<Count extends number>(
  t: TestContext,
  count: Count,
): Promise<Tuple<NodeConfig, Count>> {
  const folder = temporaryFolder(t);
  const ports = await freePorts<number>(count);
  const members = ports.map((port, offset) => `n${offset + 1}=127.0.0.1:${port}`).join(",");
  return ports.map((_, offset) => {
    const name = `n${offset + 1}`;
    const flags = {
      name,
      "data-dir": join(folder, name),
      "cluster-id": "test",
      "initial-cluster": members,
      bootstrap: true,
      join: false,
    };
    return parseNodeConfig(flags, {});
  }) as Tuple<NodeConfig, Count>;
}

/**
 * Starts a cluster of `count` servers in this process, which stop when the test ends. On return the
 * cluster has a leader and has written all its initial entries, including the origin of its
 * lineage.
 */
export async function startServers<Count extends number>(
  t: TestContext,
  count: Count,
): Promise<Tuple<QuorateServer, Count>> {
  const configs = await localConfigs<number>(t, count);
  const servers = await Promise.all(configs.map((config) => startOne(t, config)));
  await leaderOf(servers);
  await untilFirstEpoch(servers);
  return servers as Tuple<QuorateServer, Count>;
}

/**
 * Waits until a new cluster has applied all that it writes by itself: its origin, the upgrade of the store and
 * the first epoch.
 */
export async function untilFirstEpoch(servers: readonly QuorateServer[]): Promise<void> {
  for (const server of servers) {
    await eventually("the first epoch of the lineage", async () => {
      const hello = clientHello({ capabilities: [HISTORY_CAPABILITY] });
      const { connected } = dial({
        address: server.listenAddress,
        hello,
        connectTimeoutMs: GENEROUS_MS,
        handlers: { onMessage() {}, onBatchEnd() {}, onClose() {} },
      });
      const connection = await connected;
      connection.close();
      return connection.remoteHello.epochs?.at(-1);
    });
  }
}

/** Starts one server, stopped when the test ends at the latest. */
export async function startOne(t: TestContext, config: NodeConfig): Promise<QuorateServer> {
  const server = await startServer(config, {
    onFailure: (error) => {
      throw error;
    },
  });
  t.after(() => server.stop());
  return server;
}

/** The server that leads, once every server of `servers` follows it. */
export async function leaderOf(servers: readonly QuorateServer[]): Promise<QuorateServer> {
  return await eventually("one leader for all", () => {
    const all = servers.map((server) => server.status());
    const [first] = all;
    const agree = all.every(({ leaderId }) => leaderId !== null && leaderId === first?.leaderId);
    // A new cluster's leader takes writes once it has raised the data format.
    const at = all.findIndex(({ role, format }) => role === "leader" && (format ?? 0) > BASE_LEVEL);
    return agree ? servers[at] : undefined;
  });
}
