import type { NodeId } from "@quorate/wire";

import { CommandError } from "../shell/errors.ts";
import type { LaunchedNode } from "./adoption.ts";
import { adoptUnnoted } from "./adoption.ts";
import { checkPorts } from "./create.ts";
import type { LocalCluster } from "./local-cluster.ts";
import { UnfinishedStart } from "./readiness.ts";
import { describeStarts } from "./start-progress.ts";

export type { LaunchedNode };

/** A start that has made no progress for this long stands still. A busy machine needs seconds. */
const STILL_MS = 30_000;

export interface LaunchOptions {
  /**
   * How long the nodes may take to answer, even if they make progress. Absent or null: as long as
   * they need.
   */
  readonly longestMs?: number | null;
  /** Whether to leave a node alone once it reports a long start. Absent: this waits for it. */
  readonly leavesSlow?: boolean;
  readonly signal: AbortSignal | null;
  /** What the exits of a launch that failed are noted with. */
  readonly reason: string;
  /**
   * Whether the nodes are new and have no data. Then, if one fails, all that were started are ended
   * again.
   */
  readonly areNew?: boolean;
  /** Called once all processes run. What follows is only waiting, and needs no lock. */
  readonly onSpawned?: () => void;
}

/**
 * Starts nodes that are down, side by side; resolves when all of them answer. A start that makes
 * progress is waited for. When one does not get there, or `signal` aborts, the others go on, unless
 * they are new. The caller holds the cluster's lock until `onSpawned` is called.
 *
 * @throws CommandError that says what became of the others.
 */
export async function launchNodes(
  cluster: LocalCluster,
  ids: readonly NodeId[],
  options: LaunchOptions,
): Promise<LaunchedNode[]> {
  const adopted = await adoptUnnoted(
    cluster,
    ids.map((id) => cluster.node(id)),
  );
  const toStart = ids.filter((id) => !adopted.some((node) => node.id === id));
  const nodes = cluster.file.nodes.filter((node) => toStart.includes(node.id));
  await checkPorts(nodes, cluster);
  options.signal?.throwIfAborted();
  const { longestMs = null, leavesSlow = false, signal } = options;
  const over = new AbortController();
  const signals = signal === null ? [over.signal] : [over.signal, signal];
  const wait = { stillMs: STILL_MS, longestMs, leavesSlow, signal: AbortSignal.any(signals) };
  const launches = toStart.map(async (id) => ({
    id,
    run: await cluster.start(id, wait),
    adopted: false,
  }));
  if (!hasMoreToNote(cluster, toStart)) options.onSpawned?.();
  try {
    return [...adopted, ...(await Promise.all(launches))];
  } catch (error) {
    over.abort();
    const isUndone = options.areNew === true && !(error instanceof UnfinishedStart);
    if (isUndone) await rollBack(cluster, toStart, options.reason);
    await Promise.allSettled(launches);
    throw isUndone ? error : withOthers(cluster, toStart, error);
  }
}

/** Whether the cluster's own file is written once these nodes answer: only with its lock. */
function hasMoreToNote({ file }: LocalCluster, started: readonly NodeId[]): boolean {
  return !file.bootstrapped || file.nodes.some((node) => node.joining && started.includes(node.id));
}

/** The error, with what becomes of the other nodes that were started: they are not ended. */
export function withOthers(
  cluster: LocalCluster,
  started: readonly NodeId[],
  error: unknown,
): unknown {
  if (!(error instanceof CommandError)) return error;
  const running = cluster
    .nodes()
    .filter(({ id, state }) => started.includes(id) && state !== "down");
  const others = running.filter(({ id }) => !error.message.startsWith(`${id} `));
  if (others.length === 0) return error;
  const names = others.map(({ id }) => id).join(", ");
  const starts = describeStarts(others);
  const goOn = `${names} ${others.length === 1 ? "goes" : "go"} on`;
  return new CommandError(error.code, error.message, {
    why: [...error.why.slice(0, 2), starts === "" ? goOn : `${goOn} ${starts}`],
    try: error.remedies.length > 0 ? error.remedies : ["quorate status", "quorate down"],
    cause: error,
  });
}

/** Kills what a launch started. */
export async function rollBack(
  cluster: LocalCluster,
  ids: readonly NodeId[],
  reason: string,
): Promise<void> {
  await Promise.all(ids.map((id) => cluster.kill(id, `${reason} (rolled back)`)));
}
