import { setTimeout as sleep } from "node:timers/promises";
import type { NodeStatus } from "../protocol/node-status.ts";

const POLL_MS = 5;

/** A new test cluster, whose nodes may still be starting. */
export interface StartingCluster {
  /** The status of each node, or null for one that does not serve yet. */
  statuses(): Promise<readonly (NodeStatus | null)[]>;
  /** Makes the first node's election timer expire. */
  expireTimer(): unknown;
}

/**
 * Resolves like `started`, and meanwhile spares the cluster its first election timeout. The election
 * begins once all nodes are connected, because a request for votes is sent only once. If it fails,
 * the nodes' own timers still run.
 */
export async function withEarlyElection<T>(
  cluster: StartingCluster,
  started: Promise<T>,
): Promise<T> {
  const over = new AbortController();
  const elect = async (): Promise<void> => {
    for (; !over.signal.aborted; await sleep(POLL_MS)) {
      const statuses = await cluster.statuses();
      if (statuses.some((status) => status !== null && hasBegun(status))) return;
      const isConnected = (status: NodeStatus | null): boolean =>
        status?.peers.filter(({ connected }) => connected).length === statuses.length - 1;
      if (statuses.every(isConnected)) return void (await cluster.expireTimer());
    }
  };
  const [result] = await Promise.all([started.finally(() => over.abort()), elect()]);
  return result;
}

function hasBegun({ role, leaderId }: NodeStatus): boolean {
  return role !== "follower" || leaderId !== null;
}
