import { dirname } from "node:path";

import type { NodeId } from "@quorate/wire";

import { connect } from "../connect.ts";
import { greet } from "./greeting.ts";
import type { LocalCluster, LocalNodeReport } from "./local-cluster.ts";
import { wasStartedIn } from "./process-folder.ts";
import { observeProcess } from "./process-identity.ts";
import type { RunFile } from "./run-file.ts";

/** A node that was started, or that was found running without a `run.json`. */
export interface LaunchedNode {
  readonly id: NodeId;
  readonly run: RunFile;
  readonly adopted: boolean;
}

const GREETING_TIMEOUT_MS = 300;

/**
 * A process of this very node that runs without a note, because the command that started it was
 * killed before it could write `run.json`. It is recognised by the cluster id and node id in its
 * hello.
 */
async function findUnnoted(cluster: LocalCluster, node: LocalNodeReport): Promise<RunFile | null> {
  const { clusterId } = cluster.file;
  const target = { address: node.address, clusterId, nodeId: node.id };
  const hello = await greet(target, GREETING_TIMEOUT_MS).catch(() => null);
  if (hello === null || hello.from !== node.id || hello.clusterId !== clusterId) return null;
  const client = connect({ endpoints: [node.address], timeoutMs: GREETING_TIMEOUT_MS });
  const status = await client.status(node.address).catch(() => null);
  await client.close();
  const observed = status === null ? null : observeProcess(status.pid);
  if (status === null || observed === null) return null;
  // The same cluster may run from another folder: this may be a copy whose original is not known
  // here.
  if (wasStartedIn(status.pid, dirname(node.dataDirectory)) === false) return null;
  return {
    pid: status.pid,
    startTime: observed.startTime,
    bootId: status.bootId,
    address: node.address,
    softwareVersion: status.softwareVersion,
    startedAt: new Date(Date.now() - status.uptimeMs).toISOString(),
    lastExit: null,
  };
}

/**
 * Finds running processes of `nodes` that seem to be down only because their `run.json` is missing,
 * and writes it. The caller holds the cluster's lock.
 *
 * @throws CommandError `localConflict` for a copy of a cluster: whoever answers is the original.
 */
export async function adoptUnnoted(
  cluster: LocalCluster,
  nodes: readonly LocalNodeReport[],
): Promise<LaunchedNode[]> {
  cluster.claim();
  const found = await Promise.all(nodes.map((node) => findUnnoted(cluster, node)));
  const adopted: LaunchedNode[] = [];
  nodes.forEach(({ id }, offset) => {
    const run = found[offset] ?? null;
    if (run === null) return;
    cluster.adopt(id, run);
    adopted.push({ id, run, adopted: true });
  });
  return adopted;
}
