import type { NodeConfig } from "../config/node-config.ts";
import { CopyWriter } from "../recovery/copy-writer.ts";
import type { Seal } from "../storage/directory/seal.ts";
import { SealedNode } from "../recovery/sealed-node.ts";
import { coveredError, readSeal, SealedDirectory, StorageError } from "../storage/index.ts";
import type { WaitingDependencies } from "./await-membership.ts";
import { awaitMembership } from "./await-membership.ts";

/**
 * If `quorate recover` has sealed the data directory, waits until it is a member's again: of the new
 * lineage, or of the old one if the recovery is cancelled. Returns the configuration to go on with.
 *
 * @throws StorageError, ListenError, or the reason of `signal`.
 */
export async function awaitRecovery(
  config: NodeConfig,
  dependencies: WaitingDependencies,
): Promise<NodeConfig> {
  const { dataDirectory } = config;
  const seal = readSeal(dataDirectory);
  if (seal === null) return config;
  checkOwner(config, seal);
  const kept = await SealedDirectory.open(dataDirectory);
  if (kept !== null) {
    await waitSealed(config, kept, dependencies);
    await SealedDirectory.open(dataDirectory);
  }
  return { ...config, bootstrap: false, join: false };
}

async function waitSealed(
  config: NodeConfig,
  kept: SealedDirectory,
  dependencies: WaitingDependencies,
): Promise<void> {
  const { clock, log, signal: stopped, application = null } = dependencies;
  const unsealed = new AbortController();
  const copy = new CopyWriter({ kept, application, clock, log, wallMs: Date.now });
  const sealed = new SealedNode({ kept, copy, log, onUnsealed: () => unsealed.abort() });
  const signal = AbortSignal.any([unsealed.signal, ...(stopped === undefined ? [] : [stopped])]);
  try {
    const end = await awaitMembership(config, { ...dependencies, sealed, signal });
    if (end === "covered") throw coveredError(config.dataDirectory);
  } catch (error) {
    if (error !== unsealed.signal.reason) throw error;
  } finally {
    await copy.close();
  }
}

function checkOwner(config: NodeConfig, { clusterId, log }: Seal): void {
  if (clusterId === config.clusterId && log.name === config.nodeId) return;
  throw new StorageError({
    code: clusterId === config.clusterId ? "otherNode" : "otherCluster",
    subject: config.dataDirectory,
    verb: `was sealed by quorate recover for node ${log.name} of cluster ${clusterId}`,
    remedy: "Correct the name, the cluster id or the data directory",
  });
}
