import { dirname } from "node:path";

import type { NodeId } from "@quorate/wire";

import { connect } from "../connection/connect.ts";
import { handshake } from "./processes/handshake.ts";
import type { LocalCluster, LocalNodeReport } from "./local-cluster.ts";
import { wasStartedIn } from "./processes/process-folder.ts";
import { observeProcess } from "../process/process-identity.ts";
import type { RunFile } from "./folders/run-file.ts";

/**
 * A node that this command started or adopted. Each node's process is recorded in a `run.json`
 * file. If a node is found running without that file, the command adopts it by writing the file.
 */
export interface LaunchedNode {
  readonly id: NodeId;
  readonly runFile: RunFile;
  readonly adopted: boolean;
}

const HANDSHAKE_TIMEOUT_MS = 300;

/**
 * Finds a process of this node that is running without a `run.json`, because the command that
 * started it was killed before writing one. The process is identified by the cluster id and node id
 * in its handshake reply.
 */
async function findUnrecordedProcess(
  cluster: LocalCluster,
  node: LocalNodeReport,
): Promise<RunFile | null> {
  const { clusterId } = cluster.file;
  const { keyPath } = cluster;
  const target = { address: node.address, clusterId, nodeId: node.id, keyPath };
  const hello = await handshake(target, HANDSHAKE_TIMEOUT_MS).catch(() => null);
  if (hello === null || hello.from !== node.id || hello.clusterId !== clusterId) return null;
  const client = connect({
    endpoints: [node.address],
    credentials: keyPath ?? false,
    timeoutMs: HANDSHAKE_TIMEOUT_MS,
  });
  const status = await client.status(node.address).catch(() => null);
  await client.close();
  const processInfo = status === null ? null : observeProcess(status.pid);
  if (status === null || processInfo === null) return null;
  // Do not adopt a process that was started in another folder, even though its ids match. If a user
  // has copied a cluster's folder, the original cluster's nodes have the same ids as the copy's.
  if (wasStartedIn(status.pid, dirname(node.dataDirectory)) === false) return null;
  return {
    pid: status.pid,
    startTime: processInfo.startTime,
    bootId: status.bootId,
    address: node.address,
    softwareVersion: status.softwareVersion,
    startedAt: new Date(Date.now() - status.uptimeMs).toISOString(),
    lastExit: null,
  };
}

/**
 * Finds running processes of `nodes` that appear to be down only because their `run.json` is
 * missing, and writes that file. The caller must hold the cluster's lock.
 * @throws CommandError `localConflict` if the cluster's folder is a copy of another folder: any
 * node that replies belongs to the original.
 */
export async function adoptRunningNodes(
  cluster: LocalCluster,
  nodes: readonly LocalNodeReport[],
): Promise<LaunchedNode[]> {
  cluster.prepareForChange();
  const found = await Promise.all(nodes.map((node) => findUnrecordedProcess(cluster, node)));
  const adopted: LaunchedNode[] = [];
  nodes.forEach(({ id }, offset) => {
    const runFile = found[offset] ?? null;
    if (runFile === null) return;
    cluster.recordRunningProcess(id, runFile);
    adopted.push({ id, runFile, adopted: true });
  });
  return adopted;
}
