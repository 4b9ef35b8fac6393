import { isIdentifier, type NodeId } from "@quorate/wire";

import type { ClusterReport } from "../../cluster/health/report-types.ts";
import { describeFaultTolerance } from "../../cluster/reports/cluster-wording.ts";
import { ClusterMonitor } from "../../cluster/observation/cluster-monitor.ts";
import { type CommandLine, durationArgument } from "../../input/command-line.ts";
import type { CommandContext } from "../../input/context.ts";
import { formatDuration } from "../../shell/durations.ts";
import { CommandError } from "../../shell/errors.ts";
import {
  addressOf,
  type ClusterFile,
  type LocalNode,
} from "../../local-cluster/folders/cluster-file.ts";
import { type LaunchedNode, launchNodes } from "../../local-cluster/launch.ts";
import type { LocalCluster } from "../../local-cluster/local-cluster.ts";
import { type PromotionProgress, promotionProgress } from "../../cluster/health/members.ts";
import { observeCluster } from "../../cluster/observation/observe.ts";
import { processJson } from "../../cluster/reports/nodes-table.ts";
import { reportFields } from "../../cluster/reports/status-table.ts";
import { requireLocalCluster } from "../../target/resolve-target.ts";
import { acquireClusterLock, targetOf } from "../../target/local-nodes.ts";
import { DEFAULT_CHANGE_FLAGS, requestChange } from "./member-request.ts";
import { LOCAL_HOST } from "../../local-cluster/create.ts";
import { firstTakenPort, PORT_MAX } from "../../local-cluster/processes/ports.ts";
import { portsOf } from "../../local-cluster/folders/stored-cluster.ts";
import { scaleIfSlow } from "../../connection/connection-settings.ts";

const EXAMPLES = `
Examples:
  quorate add-node             use the next free name: n4, n5, …
  quorate add-node n7
  quorate add-node --learner   the node has no vote until: quorate member promote

The cluster keeps serving while the new node receives the data. The node becomes a voter once it
has caught up. A name cannot be reused, even after remove-node.
`;

/** The wait for promotion fails after this long without replication progress. */
const STALL_TIMEOUT_MS = 60_000;

interface AddNodeOptions {
  readonly learner: boolean;
  /** The duration given to `--wait`, in ms. False with `--no-wait`, otherwise true. */
  readonly wait: number | boolean;
}

export const ADD_AND_WAIT: AddNodeOptions = { learner: false, wait: true };

/** Kills and deletes a node that was started but never became a member. */
async function rollBackNode(cluster: LocalCluster, id: NodeId): Promise<void> {
  await cluster.kill(id, "the rollback of quorate add-node");
  cluster.removeNode(id, { wasMember: false, purge: true });
}

async function launchJoiningNode(
  context: CommandContext,
  cluster: LocalCluster,
  node: LocalNode,
  signal: AbortSignal,
): Promise<LaunchedNode> {
  cluster.addNode(node);
  try {
    const options = { signal, rollbackReason: "quorate add-node", areNodesNew: true };
    const [launched] = await launchNodes(cluster, [node.id], options);
    if (launched === undefined) throw new Error(`${node.id} was not started`);
    const listeningMessage = `${node.id} is listening on ${addressOf(node)} (pid ${launched.runFile.pid})`;
    context.printer.line(`${context.printer.paint("good", "✓")} ${listeningMessage}`);
    return launched;
  } catch (error) {
    await rollBackNode(cluster, node.id);
    throw error;
  }
}

/** Asks the cluster to add the node, and rolls the node back if that definitely failed. */
async function addMemberOrRollBack(
  context: CommandContext,
  cluster: LocalCluster,
  node: LocalNode,
  asLearner: boolean,
): Promise<void> {
  const change = { kind: "add", id: node.id, address: addressOf(node), asLearner } as const;
  try {
    await requestChange(context, targetOf(cluster), change, DEFAULT_CHANGE_FLAGS);
  } catch (error) {
    const mayBeMember = error instanceof CommandError && error.code === "outcomeUnknown";
    if (!mayBeMember) await rollBackNode(cluster, node.id);
    throw error;
  }
}

function notPromotedError(
  id: NodeId,
  promotion: PromotionProgress | null,
  waitedMs: number,
): CommandError {
  const isPromotionAbandoned = promotion?.kind === "learner";
  const message = isPromotionAbandoned
    ? `${id} remains a learner: it did not catch up within ten rounds`
    : `${id} is still not a voter after ${formatDuration(waitedMs)}`;
  const progress = promotion?.kind === "staging" ? [promotion.progress] : [];
  return new CommandError("checkFailed", message, {
    why: isPromotionAbandoned
      ? []
      : [...progress, "it becomes a voter as soon as it has caught up"],
    try: [...(isPromotionAbandoned ? [`quorate member promote ${id}`] : []), "quorate member list"],
  });
}

/** Waits until the new member is a voter, showing progress on a terminal. */
async function waitForPromotion(
  context: CommandContext,
  cluster: LocalCluster,
  id: NodeId,
  totalMs: number | null,
): Promise<ClusterReport> {
  const startedAtMs = performance.now();
  await using monitor = new ClusterMonitor(targetOf(cluster));
  let lastProgress = "";
  let wasSeenCatchingUp = false;
  const checkPromotion = (report: ClusterReport): PromotionProgress | null => {
    const promotion = promotionProgress(report, id);
    // Wait until every node has replied, or the slower ones would be shown as down.
    if (promotion === null || !monitor.hasObservedAll()) return null;
    if (promotion.kind === "staging") {
      wasSeenCatchingUp = true;
      if (promotion.progress !== lastProgress) {
        context.printer.progress(`${id} ${promotion.progress}`);
      }
      lastProgress = promotion.progress;
      return null;
    }
    // A report may be older than the request that added the node. So accept a result other than
    // `voter` only after an earlier report has shown the node catching up (`staging`).
    return promotion.kind === "voter" || wasSeenCatchingUp ? promotion : null;
  };
  const stallMs = totalMs === null ? scaleIfSlow(STALL_TIMEOUT_MS) : Infinity;
  const { result } = await monitor.untilOrStalled(checkPromotion, { stallMs, totalMs }, null);
  const report = monitor.report();
  const tookMs = performance.now() - startedAtMs;
  if (result?.kind !== "voter") throw notPromotedError(id, promotionProgress(report, id), tookMs);
  const took = formatDuration(tookMs);
  const { printer } = context;
  printer.line(
    `${printer.paint("good", "✓")} ${id} became a voter after ${took}. ${describeFaultTolerance(report)}.`,
  );
  return report;
}

/**
 * Starts a new node, adds it to the cluster, and waits until it is a voter. The caller holds the
 * cluster's lock.
 */
export async function addLocalNode(
  context: CommandContext,
  cluster: LocalCluster,
  id: NodeId | null,
  options: AddNodeOptions,
): Promise<{ id: NodeId; report: ClusterReport }> {
  const signal = context.interrupts.enableGracefulStop();
  const node = await newNode(cluster, id);
  await launchJoiningNode(context, cluster, node, signal);
  await addMemberOrRollBack(context, cluster, node, options.learner);
  const shouldWait = !options.learner && options.wait !== false;
  const totalMs = typeof options.wait === "number" ? options.wait : null;
  if (shouldWait) {
    return { id: node.id, report: await waitForPromotion(context, cluster, node.id, totalMs) };
  }
  const outcomeText = options.learner
    ? "joined as a learner"
    : "joined, and becomes a voter once it has caught up";
  context.printer.line(`${context.printer.paint("good", "✓")} ${node.id} ${outcomeText}.`);
  return { id: node.id, report: await observeCluster(targetOf(cluster)) };
}

async function addNode(
  context: CommandContext,
  id: string | undefined,
  options: AddNodeOptions,
): Promise<void> {
  const cluster = requireLocalCluster(context);
  using _lock = await acquireClusterLock(context, cluster.name, null);
  cluster.reload();
  const added = await addLocalNode(context, cluster, id ?? null, options);
  const undo = context.printer.hints.rewrite(`Undo: quorate remove-node ${added.id}`);
  context.printer.line(context.printer.paint("dim", undo));
  context.printer.printJsonDocument("AddNodeResult", {
    id: added.id,
    process: processJson(cluster.node(added.id)),
    status: reportFields(added.report),
  });
}

export function addAddNodeCommand({ program, runAction }: CommandLine): void {
  program
    .command("add-node")
    .summary("start a new node and add it to the cluster")
    .description(
      "Starts a node on this machine and adds it to the cluster. It votes once it has caught up.",
    )
    .argument("[id]", "name of the node (default: the next unused one)")
    .option("--learner", "add it as a learner, which replicates the log but does not vote", false)
    .option(
      "--wait [duration]",
      "how long to wait for it to become a voter (default: while it makes progress)",
      durationArgument,
    )
    .option("--no-wait", "return as soon as it is a member")
    .addHelpText("after", EXAMPLES)
    .action((id: string | undefined, options: AddNodeOptions) =>
      runAction((context) => addNode(context, id, options)),
    );
}

/** Whether this id is or was used in the cluster, as far as this machine knows. */
function wasIdEverUsed(cluster: LocalCluster, id: NodeId): boolean {
  const { nodes, removedIds } = cluster.file;
  const isInClusterFile = nodes.some((node) => node.id === id) || removedIds.includes(id);
  return isInClusterFile || cluster.hasNodeFolder(id);
}

/** The first of n1, n2, … that was never used. */
export function nextFreeId(cluster: LocalCluster, reserved: readonly NodeId[] = []): NodeId {
  for (let number = 1; ; number += 1) {
    const id = `n${number}`;
    if (!wasIdEverUsed(cluster, id) && !reserved.includes(id)) return id;
  }
}

function checkNewId(cluster: LocalCluster, id: NodeId): void {
  if (!isIdentifier(id)) {
    throw new CommandError("usage", `"${id}" is not a valid node name`, {
      why: ["a name has 1 to 64 letters, digits, dots, dashes and underscores"],
      try: [`quorate add-node ${nextFreeId(cluster)}`],
    });
  }
  if (cluster.file.nodes.some((node) => node.id === id)) {
    throw new CommandError(
      "localConflict",
      `cluster "${cluster.name}" already has a node "${id}"`,
      {
        try: [`quorate start ${id}`, `quorate add-node ${nextFreeId(cluster)}`],
      },
    );
  }
  if (!wasIdEverUsed(cluster, id)) return;
  throw new CommandError("localConflict", `the node name "${id}" was used before`, {
    why: ["names cannot be reused: peers may remember the old node's votes and acknowledgements"],
    try: [`quorate add-node ${nextFreeId(cluster)}`],
  });
}

/**
 * Finds the first free port above `highestNodePort`. A node's HTTP and etcd ports are computed from
 * this port, so they must be free too.
 */
async function findNodePort(file: ClusterFile, highestNodePort: number): Promise<number | null> {
  // A stopped node's ports are not in use, but stay reserved for it.
  const reserved = new Set(file.nodes.flatMap((node) => portsOf(file, node)));
  for (let port = highestNodePort + 1; ; port += 1) {
    const ports = portsOf(file, { port });
    if (Math.max(...ports) > PORT_MAX) return null;
    if (ports.some((candidate) => reserved.has(candidate))) continue;
    if ((await firstTakenPort(LOCAL_HOST, ports)) === null) return port;
  }
}

/**
 * Chooses the settings of a new node: an unused id, and the first free port above the existing
 * nodes' ports.
 *
 * @throws CommandError `localConflict` if the id was used before, or no port is free.
 */
export async function newNode(cluster: LocalCluster, id: NodeId | null): Promise<LocalNode> {
  if (id !== null) checkNewId(cluster, id);
  const highestNodePort = Math.max(...cluster.file.nodes.map((node) => node.port));
  const port = await findNodePort(cluster.file, highestNodePort);
  if (port === null) {
    throw new CommandError("localConflict", `no port above ${highestNodePort} is free`, {
      try: ["quorate ps -a"],
    });
  }
  return { id: id ?? nextFreeId(cluster), host: LOCAL_HOST, port, joining: true };
}
