import { randomInt } from "node:crypto";

import type { NodeId, Role } from "@quorate/wire";
import { Option } from "commander";

import type { ClusterReport } from "../cluster/health/report-types.ts";
import { CatchUpTracker } from "../cluster/health/cluster-progress.ts";
import type { ClusterMonitor } from "../cluster/observation/cluster-monitor.ts";
import type { Target } from "../cluster/target.ts";
import { durationArgument } from "../input/command-line.ts";
import type { CommandContext } from "../input/context.ts";
import { formatDuration } from "../shell/durations.ts";
import { CommandError } from "../shell/errors.ts";
import { type ClusterLock, lockCluster } from "../local-cluster/folders/cluster-lock.ts";
import type { LocalCluster, LocalNodeState } from "../local-cluster/local-cluster.ts";
import { lastRoles } from "../local-cluster/folders/last-role.ts";
import { supersededDataError } from "../local-cluster/folders/node-data.ts";
import { needsRoles, selectNodes } from "./node-selector.ts";

/** Help text for selectors: the command-line arguments that choose which nodes to act on. */
export const SELECTOR_HELP = "one or more of: a node name, leader, follower, random, all";

/**
 * How long to wait for the lock that lets only one command at a time change a local cluster.
 * Commands release the lock before any long wait for nodes, so this timeout is enough.
 */
export const LOCK_TIMEOUT_MS = 30_000;

/** Acquires the cluster's lock, and prints a note if it has to wait for another command. */
export function acquireClusterLock(
  context: CommandContext,
  clusterName: string,
  signal: AbortSignal | null,
): Promise<ClusterLock> {
  return lockCluster({
    stateRoot: context.stateRoot,
    clusterName,
    waitMs: LOCK_TIMEOUT_MS,
    signal,
    onWait: (holderPid) =>
      context.printer.note(
        `Another command (pid ${holderPid}) is changing cluster "${clusterName}": waiting for it.`,
      ),
  });
}

/** Lists the paths that were left in place when the data of a cluster or node was deleted. */
export function printKeptPaths({ printer }: CommandContext, paths: readonly string[]): void {
  for (const path of paths) printer.line(`Kept ${path}: it may not belong to this cluster.`);
}

/** The nodes of a local cluster as a target for requests. */
export function targetOf(cluster: LocalCluster): Target {
  return {
    endpoints: cluster.nodes().map((node) => node.address),
    endpointsSource: `the local cluster "${cluster.name}"`,
    cluster,
    ...(cluster.keyPath === null ? {} : { credentialsSource: "from the local cluster's key" }),
  };
}

interface SelectionRequest {
  readonly cluster: LocalCluster;
  readonly selectors: readonly string[];
  /** States that the command can act on. */
  readonly eligibleStates: readonly LocalNodeState[];
  /** Reports the nodes' roles. May be null if no selector is `leader` or `follower`. */
  readonly monitor: ClusterMonitor | null;
}

/** Whether enough nodes have reported the roles that the selectors ask for. */
function areRolesKnown(report: ClusterReport, selectors: readonly string[]): boolean {
  const followersWanted = selectors.filter((selector) => selector === "follower").length;
  const followers = report.nodes.filter((node) => node.role === "follower").length;
  const isLeaderKnown = report.leader !== null || !selectors.includes("leader");
  return isLeaderKnown && followers >= followersWanted;
}

/**
 * Resolves selectors to node ids. `leader` and `follower` wait up to `--timeout` for a node to
 * report that role.
 */
export async function resolveNodes(
  context: CommandContext,
  request: SelectionRequest,
): Promise<NodeId[]> {
  const { cluster, selectors, eligibleStates, monitor } = request;
  const isKnown = (report: ClusterReport): true | null =>
    areRolesKnown(report, selectors) ? true : null;
  if (needsRoles(selectors)) await monitor?.until(isKnown, context.options.timeoutMs, null);
  const report = monitor?.report() ?? null;
  const nodes = cluster.nodes().map((node) => ({
    id: node.id,
    state: node.state,
    role: roleOf(report, node.id),
  }));
  return selectNodes({
    selectors,
    nodes,
    eligibleStates,
    randomIndex: (count) => randomInt(Math.max(1, count)),
  });
}

/**
 * Resolves selectors among the nodes that are down or paused. Such nodes cannot report their roles,
 * so `leader` and `follower` refer to the last role in each node's log file.
 */
export function selectByLastRole(
  cluster: LocalCluster,
  selectors: readonly string[],
  wantedState: "down" | "paused",
): NodeId[] {
  const localNodes = cluster.nodes();
  const roles = lastRoles(
    needsRoles(selectors) ? localNodes.filter(({ state }) => state === wantedState) : [],
  );
  const idsByPreference = [...roles.keys()];
  const nodes = localNodes.map(({ id, state }) => ({ id, state, role: roles.get(id) ?? null }));
  return selectNodes({
    selectors,
    nodes: nodes.toSorted((a, b) => idsByPreference.indexOf(a.id) - idsByPreference.indexOf(b.id)),
    eligibleStates: [wantedState],
    randomIndex: (count) => randomInt(Math.max(1, count)),
  });
}

/**
 * Returns the node's reported role, or null. If two nodes claim to be leader, the one with the
 * lower term gets null.
 */
function roleOf(report: ClusterReport | null, id: NodeId): Role | null {
  if (report === null) return null;
  const role = report.nodes.find((node) => node.id === id)?.role ?? null;
  return role === "leader" && report.leader?.id !== id ? null : role;
}

/**
 * Waits until the started nodes have caught up, and prints the outcome. Gives up after `--timeout`
 * without progress.
 * @throws CommandError `failed` if a restore or recovery of the cluster has superseded a node's
 * data. Such a node's `health` is `replaced`.
 */
export async function reportCatchUp(
  context: CommandContext,
  { cluster, monitor }: { readonly cluster: LocalCluster; readonly monitor: ClusterMonitor },
  ids: readonly NodeId[],
  signal: AbortSignal | null,
): Promise<ClusterReport> {
  const startedAtMs = performance.now();
  const { printer, options } = context;
  const catchUp = new CatchUpTracker();
  const nodesWithSupersededData = ({ nodes }: ClusterReport): NodeId[] =>
    nodes.filter(({ id, health }) => health === "replaced" && ids.includes(id)).map(({ id }) => id);
  const reportIfFinished = (report: ClusterReport): ClusterReport | null =>
    nodesWithSupersededData(report).length > 0 ||
    (catchUp.isDone(report, ids) && monitor.hasObservedAll())
      ? report
      : null;
  const limits = { stallMs: options.timeoutMs, totalMs: null };
  const { result } = await monitor.untilOrStalled(reportIfFinished, limits, signal);
  const report = result ?? monitor.report();
  const [supersededId] = nodesWithSupersededData(report);
  if (supersededId !== undefined) {
    throw supersededDataError(supersededId, cluster.node(supersededId).dataDirectory);
  }
  const took = formatDuration(performance.now() - startedAtMs);
  if (result === null) {
    printer.line(`${printer.paint("warning", "!")} not caught up after ${took}`);
  } else {
    const commit = report.leader?.commitIndex ?? 0;
    printer.line(`${printer.paint("good", "✓")} caught up at commit ${commit} after ${took}`);
  }
  return report;
}

/** How long a graceful shutdown may take. */
export function graceOption(): Option {
  return new Option(
    "-t, --grace <duration>",
    "send SIGKILL if a node has not stopped after this long",
  )
    .default(null, "5s")
    .argParser(durationArgument);
}

/** @throws CommandError `usage` if no node was named. */
export function requireSelectors(selectors: readonly string[], command: string): void {
  if (selectors.length > 0) return;
  throw new CommandError("usage", `${command}: no node was given`, {
    why: [`expected ${SELECTOR_HELP}`],
    try: [`quorate ${command} leader`, `quorate ${command} n1`, "quorate ps"],
  });
}
