/* A cluster with etcd's API in the test's own process. One file's tests share it. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePorts } from "@quorate/testkit/free-ports";
import type { NodeConfig, RawSettings } from "../../src/config/node-config.ts";
import { parseNodeConfig } from "../../src/config/node-config.ts";
import { loadApplication } from "../../src/embedding/application-module.ts";
import type { QuorateServer } from "../../src/server/server.ts";
import { startServer } from "../../src/server/server.ts";
import { leaderOf, untilFirstEpoch } from "../server/local-servers.ts";

export interface EtcdClusterOptions {
  /** Default: 3. */
  readonly size?: number;
  /** For every node, as in docs/reference/configuration.md. The cluster id is `test`. */
  readonly settings?: RawSettings;
  /** Changes a node's configuration, such as `withKey` does. */
  readonly configure?: (config: NodeConfig) => NodeConfig | Promise<NodeConfig>;
}

export interface EtcdCluster extends AsyncDisposable {
  /** n1, n2 and so on. `restart` replaces an element. */
  readonly servers: readonly QuorateServer[];
  /** `host:port` of etcd's API, in the order of `servers`. */
  readonly endpoints: readonly string[];
  /** `host:port` of the native protocol, in the order of `servers`. */
  readonly nativeEndpoints: readonly string[];
  /** The index of the leader, once every running server follows it. */
  leader(): Promise<number>;
  /** Stops a server at once, without transferring leadership. */
  halt(index: number): Promise<void>;
  /** Stops a server gracefully. */
  stopOne(index: number): Promise<void>;
  /** Starts a stopped server again, on its data and its ports. */
  restart(index: number): Promise<void>;
  /** Stops all servers, and deletes their data. */
  stop(): Promise<void>;
}

/**
 * On return it has a leader. Without `secure`, it has also applied all that a new cluster writes.
 *
 *     const cluster = await startEtcdCluster();
 *     after(() => cluster.stop());
 */
export async function startEtcdCluster(options: EtcdClusterOptions = {}): Promise<EtcdCluster> {
  const folder = mkdtempSync(join(tmpdir(), "quorate-test-"));
  const configs = await configsIn(folder, options);
  const servers = await Promise.all(configs.map((config) => start(config)));
  const stopped = new Set<QuorateServer>();
  const stopOne = async (index: number): Promise<void> => {
    stopped.add(at(servers, index));
    await at(servers, index).stop();
  };
  const stop = async (): Promise<void> => {
    await Promise.all(servers.map((server) => server.stop()));
    rmSync(folder, { recursive: true, force: true });
  };
  const leader = async (): Promise<number> =>
    servers.indexOf(await leaderOf(servers.filter((server) => !stopped.has(server))));
  await leader();
  if (configs[0]?.security?.isSecure !== true) await untilFirstEpoch(servers);
  return {
    servers,
    endpoints: servers.map(({ etcdAddress }) => etcdAddress ?? ""),
    nativeEndpoints: servers.map(({ listenAddress }) => listenAddress),
    leader,
    halt: (index) => {
      at(servers, index).halt(new Error("halted by the test"));
      return stopOne(index);
    },
    stopOne,
    restart: async (index) => {
      servers[index] = await start({ ...at(configs, index), bootstrap: false });
    },
    stop,
    [Symbol.asyncDispose]: stop,
  };
}

async function configsIn(folder: string, options: EtcdClusterOptions): Promise<NodeConfig[]> {
  const { size = 3, settings, configure = (config) => config } = options;
  const [ports, etcdPorts] = [await freePorts(size), await freePorts(size)];
  const configs = etcdPorts.map(async (etcdPort, index) => {
    const flags = {
      name: `n${index + 1}`,
      "data-dir": join(folder, `n${index + 1}`),
      "cluster-id": "test",
      "initial-cluster": ports.map((port, other) => `n${other + 1}=127.0.0.1:${port}`).join(),
      "etcd-listen": etcdPort,
      bootstrap: true,
    };
    return await configure(parseNodeConfig({ ...flags, ...settings }));
  });
  return await Promise.all(configs);
}

async function start(config: NodeConfig): Promise<QuorateServer> {
  return await startServer(config, {
    ...(config.app === undefined ? {} : await loadApplication(config.app)),
    onFailure: (error) => {
      throw error;
    },
  });
}

function at<T>(items: readonly T[], index: number): T {
  const item = items[index];
  if (item === undefined) throw new RangeError(`the cluster has no server ${index}`);
  return item;
}
