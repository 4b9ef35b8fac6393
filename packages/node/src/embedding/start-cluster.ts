import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import type { AddressInfo } from "node:net";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { isIdentifier } from "@quorate/wire";
import type { QuorateClient } from "@quorate/client/lib";
import type { Application } from "../kv/application.ts";
import { createKeyOnThread } from "../security/issue-on-thread.ts";
import { checkClusterOptions } from "./check-options.ts";
import type { RunningNode } from "./start-node.ts";
import { startNode } from "./start-node.ts";

export interface ClusterOptions {
  /** Number of nodes. Default: 3. */
  readonly size?: number;
  /** Whether the nodes require TLS and authentication, with a new cluster key. Default: false. */
  readonly secure?: boolean;
  /** Whether the nodes also serve etcd's API, on free ports. Default: false. */
  readonly etcd?: boolean;
  /** Creates the application for each node. */
  readonly application?: () => Application;
  /** A backup from which the cluster gets its first data. */
  readonly restoreFrom?: string;
  /** Called when a node has stopped serving by itself, as for `startNode`. */
  readonly onFailure?: (error: Error) => void;
  /** Settings for all nodes, as in docs/reference/configuration.md. */
  readonly settings?: Readonly<Record<string, unknown>>;
}

/** A cluster for a test. */
export interface TestCluster extends AsyncDisposable {
  readonly nodes: readonly RunningNode[];
  /** Addresses of the nodes, for creating your own clients. */
  readonly endpoints: readonly string[];
  /**
   * URLs for etcd's clients. Empty without `etcd`. With `secure` they are `https://`, and the file
   * `credentials` has the CA, the admin's certificate and its key in PEM. Go clients take their
   * CA only from a file without a key, which `quorate auth ca` prints.
   */
  readonly etcdEndpoints?: readonly string[];
  /**
   * For the option `credentials` of your own clients: the path of the cluster key, or false without
   * `secure`. Add `user` and `password` to connect as somebody other than the admin.
   */
  readonly credentials?: string | false;
  /** With `secure`, it is the admin. */
  readonly client: QuorateClient;
  /** Stops the nodes, and deletes their data. */
  stop(): Promise<void>;
}

/**
 * Starts a whole cluster in this process, for tests. It uses free local ports, and a temporary
 * directory that is deleted when it stops. On return it has a leader.
 *
 *     await using cluster = await startCluster();
 *     await cluster.client.put("greeting", "hello");
 */
export async function startCluster(options: ClusterOptions = {}): Promise<TestCluster> {
  checkClusterOptions(options);
  const { size = 3, application, onFailure, restoreFrom } = options;
  const clusterId = options.settings?.["cluster-id"];
  const folder = await mkdtemp(join(tmpdir(), "quorate-cluster-"));
  const credentials = options.secure === true && (await createKey(folder, clusterId));
  const settings =
    credentials === false
      ? options.settings
      : { ...options.settings, "cluster-key": credentials, secure: true };
  // Chosen together, or one node's port for etcd could be one that another has yet to bind.
  const ports = await freePorts(options.etcd === true ? 2 * size : size);
  const etcdPorts = ports.splice(size);
  const members = Object.fromEntries(
    ports.map((port, offset) => [`n${offset + 1}`, `127.0.0.1:${port}`]),
  );
  const started = await Promise.allSettled(
    Object.keys(members).map(async (id, at) =>
      startNode({
        id,
        members,
        dataDirectory: join(folder, id),
        ...(typeof clusterId === "string" ? { clusterId } : {}),
        ...(settings === undefined ? {} : { settings }),
        ...(options.etcd === true ? { etcdListen: etcdPorts[at] ?? 0 } : {}),
        ...(restoreFrom === undefined ? {} : { restoreFrom }),
        ...(onFailure === undefined ? {} : { onFailure }),
        ...(application === undefined ? {} : { application: application() }),
      }),
    ),
  );
  const nodes = started.flatMap((one) => (one.status === "fulfilled" ? [one.value] : []));
  const stop = async (): Promise<void> => {
    await Promise.all(nodes.map((node) => node.stop()));
    await rm(folder, { recursive: true, force: true });
  };
  const failure = started.find((one) => one.status === "rejected");
  const [first] = nodes;
  if (failure !== undefined || first === undefined) {
    await stop();
    throw failure?.reason ?? new RangeError("a cluster needs at least one node");
  }
  try {
    // Only a leader replies to this, and only once all of the store's features are enabled.
    await first.client.leases({ timeoutMs: 60_000 });
  } catch (error) {
    await stop();
    throw error;
  }
  const endpoints = Object.values(members);
  const etcdEndpoints = nodes.flatMap((node) => etcdUrlOf(node));
  const { client } = first;
  return {
    nodes,
    endpoints,
    etcdEndpoints,
    credentials,
    client,
    stop,
    [Symbol.asyncDispose]: stop,
  };
}

function etcdUrlOf(node: RunningNode): string[] {
  const { etcdAddress = null } = node;
  if (etcdAddress === null) return [];
  const { mode = "plaintext" } = node.status().security ?? {};
  return [`${mode === "plaintext" ? "http" : "https"}://${etcdAddress}`];
}

/** Returns the key's path. An invalid cluster id is left for `startNode` to report. */
async function createKey(folder: string, clusterId: unknown): Promise<string> {
  const isValid = typeof clusterId === "string" && isIdentifier(clusterId);
  const key = await createKeyOnThread(isValid ? clusterId : "quorate");
  const path = join(folder, "cluster.key");
  await writeFile(path, key, { mode: 0o600 });
  return path;
}

/** Ports that were free a moment ago. */
async function freePorts(count: number): Promise<number[]> {
  const servers = Array.from({ length: count }, () => createServer().listen(0, "127.0.0.1"));
  await Promise.all(servers.map((server) => once(server, "listening")));
  const ports = servers.map((server) => (server.address() as AddressInfo).port);
  await Promise.all(servers.map((server) => once(server.close(), "close")));
  return ports;
}
