import type { NodeId } from "@quorate/wire";

import { CommandError } from "../shell/errors.ts";
import { adoptRunningNodes, type LaunchedNode } from "./adoption.ts";
import { checkPorts } from "./create.ts";
import type { LocalCluster } from "./local-cluster.ts";
import { UnfinishedStartError } from "./processes/readiness.ts";
import { requireSidePortsFree } from "./side-ports.ts";
import { describeStartingNodes } from "./processes/start-progress.ts";

export type { LaunchedNode };

/**
 * A node whose startup makes no progress for this long counts as stalled. The limit is generous,
 * because startup can take several seconds on a busy machine.
 */
const STALL_TIMEOUT_MS = 30_000;

export interface LaunchOptions {
  /** Overall timeout, even for nodes that make progress. Default: none. */
  readonly totalTimeoutMs?: number | null;
  /**
   * A node whose startup takes long reports its progress. If true, stop waiting for a node at its
   * first progress report, and let the node finish starting in the background. Default: false.
   */
  readonly detachIfSlow?: boolean;
  readonly signal: AbortSignal | null;
  /** The exit reason recorded for nodes that are killed because the launch failed. */
  readonly rollbackReason: string;
  /**
   * Whether the nodes are new and have no data. If so, and one node fails to start, all nodes of
   * this launch are killed.
   */
  readonly areNodesNew?: boolean;
  /**
   * Called once all processes are running, so that the caller can release its lock on the local
   * cluster's folder while the nodes become ready. Not called if `cluster.json` must be updated
   * once the nodes are ready, because that update needs the lock.
   */
  readonly onSpawned?: () => void;
}

/**
 * Starts stopped nodes in parallel, and resolves when all of them reply. Keeps waiting as long as
 * they make progress. If a node fails or `signal` aborts, the other nodes keep running, unless
 * `areNodesNew` is set. The caller must hold the cluster's lock until `onSpawned` is called or the
 * launch ends.
 * @throws CommandError that also reports the state of the other nodes.
 */
export async function launchNodes(
  cluster: LocalCluster,
  ids: readonly NodeId[],
  options: LaunchOptions,
): Promise<LaunchedNode[]> {
  const alreadyRunning = await adoptRunningNodes(
    cluster,
    ids.map((id) => cluster.node(id)),
  );
  const toStart = ids.filter((id) => !alreadyRunning.some((node) => node.id === id));
  const nodes = cluster.file.nodes.filter((node) => toStart.includes(node.id));
  await checkPorts(nodes, { stateRoot: cluster.stateRoot, existing: cluster });
  await requireSidePortsFree(nodes, cluster.file, cluster.name);
  options.signal?.throwIfAborted();
  const { totalTimeoutMs = null, detachIfSlow = false, signal } = options;
  const cancel = new AbortController();
  const signals = signal === null ? [cancel.signal] : [cancel.signal, signal];
  const waitOptions = {
    stallMs: STALL_TIMEOUT_MS,
    totalMs: totalTimeoutMs,
    detachIfSlow,
    signal: AbortSignal.any(signals),
  };
  let failedId: NodeId | undefined;
  const launches = toStart.map(async (id) => ({
    id,
    runFile: await cluster.start(id, waitOptions).catch((error: unknown) => {
      if (signal?.aborted !== true) failedId ??= id;
      throw error;
    }),
    adopted: false,
  }));
  if (!mustUpdateClusterFile(cluster, toStart)) options.onSpawned?.();
  try {
    return [...alreadyRunning, ...(await Promise.all(launches))];
  } catch (error) {
    // Other nodes may be about to fail for the same reason, so let them finish if they are to stay.
    if (options.areNodesNew === true) cancel.abort();
    const mustRollBack = options.areNodesNew === true && !(error instanceof UnfinishedStartError);
    if (mustRollBack) await killLaunchedNodes(cluster, toStart, options.rollbackReason);
    await Promise.allSettled(launches);
    const otherStartedIds = toStart.filter((id) => id !== failedId);
    throw mustRollBack ? error : addRunningNodesToError(cluster, otherStartedIds, error);
  }
}

/** Whether `cluster.json` must be updated once these nodes reply, which requires the lock. */
function mustUpdateClusterFile({ file }: LocalCluster, started: readonly NodeId[]): boolean {
  return !file.bootstrapped || file.nodes.some((node) => node.joining && started.includes(node.id));
}

/** Extends the error with a list of the `started` nodes that are still running. */
export function addRunningNodesToError(
  cluster: LocalCluster,
  started: readonly NodeId[],
  error: unknown,
): unknown {
  if (!(error instanceof CommandError)) return error;
  const runningNodes = cluster
    .nodes()
    .filter(({ id, state }) => started.includes(id) && state !== "down");
  if (runningNodes.length === 0) return error;
  const names = runningNodes.map(({ id }) => id).join(", ");
  const startupProgress = describeStartingNodes(runningNodes);
  const stillRunning = `${names} ${runningNodes.length === 1 ? "is" : "are"} still running`;
  return new CommandError(error.code, error.message, {
    why: [
      ...error.why.slice(0, 2),
      startupProgress === "" ? stillRunning : `${stillRunning} (${startupProgress})`,
    ],
    try: error.remedies.length > 0 ? error.remedies : ["quorate status", "quorate down"],
    cause: error,
  });
}

/** Kills the processes that a launch started. */
export async function killLaunchedNodes(
  cluster: LocalCluster,
  ids: readonly NodeId[],
  reason: string,
): Promise<void> {
  await Promise.all(ids.map((id) => cluster.kill(id, `${reason} (rolled back)`)));
}
