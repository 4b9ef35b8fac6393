import type { NodeId } from "@quorate/wire";
import { configurationOf } from "@quorate/wire";
import type { NodeConfig } from "../config/node-config.ts";
import {
  bootstrapDirectory,
  isBootstrapped,
  openStorage,
  removeWaitingRecord,
} from "../storage/index.ts";
import type { DirectoryListener, SqliteStorage } from "../storage/index.ts";

/**
 * Opens the data directory, creating it first if `config.bootstrap` or `config.join` is set. Before
 * returning, it persists any node addresses that have changed since the last start.
 * @throws StorageError if the directory does not match the configuration, or cannot be used.
 */
export async function openDirectory(
  config: NodeConfig,
  onFailure: (error: Error) => void,
  listener?: DirectoryListener,
): Promise<SqliteStorage> {
  const { dataDirectory: directory, clusterId, nodeId, initialCluster } = config;
  const addresses = startupAddresses(config);
  if (config.bootstrap || config.join) {
    // A joining server starts with no members and learns them from the leader (Diss. §4.2.1).
    const voters = config.join ? [] : initialCluster.map(({ id }) => id);
    const configuration = configurationOf({ voters });
    bootstrapDirectory({ directory, clusterId, nodeId, configuration, addresses });
  }
  if (isBootstrapped(directory)) removeWaitingRecord(directory);
  const storage = await openStorage({
    directory,
    expect: { clusterId, nodeId },
    onFailure,
    ...(listener === undefined ? {} : { listener }),
  });
  const changedAddresses = [...addresses].filter(
    ([id, address]) => storage.addresses.get(id) !== address,
  );
  await Promise.all(changedAddresses.map(([id, address]) => storage.persistAddress(id, address)));
  return storage;
}

/**
 * Maps each configured node name, including this node's, to its address. A node that joined
 * automatically has a member id with a suffix, such as `n1.3fa9c2`. Its address is listed under the
 * plain name, `n1`.
 */
export function startupAddresses(config: NodeConfig): Map<NodeId, string> {
  const addresses = new Map(config.initialCluster.map(({ id, address }) => [id, address]));
  return addresses.set(config.nodeId, config.advertiseAddress);
}
