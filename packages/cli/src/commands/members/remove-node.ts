import type { NodeId } from "@quorate/wire";

import type { ClusterReport } from "../../cluster/health/report-types.ts";
import { describeFaultTolerance } from "../../cluster/reports/cluster-wording.ts";
import { ClusterMonitor } from "../../cluster/observation/cluster-monitor.ts";
import type { CommandLine } from "../../input/command-line.ts";
import { confirm } from "../../input/confirm.ts";
import type { CommandContext } from "../../input/context.ts";
import { formatDuration } from "../../shell/durations.ts";
import { CommandError } from "../../shell/errors.ts";
import type { LocalCluster } from "../../local-cluster/local-cluster.ts";
import { isRemoved } from "../../cluster/health/members.ts";
import { leaderStatus } from "../../cluster/health/node-health.ts";
import { observeCluster } from "../../cluster/observation/observe.ts";
import { reportFields } from "../../cluster/reports/status-table.ts";
import { requireLocalCluster } from "../../target/resolve-target.ts";
import {
  graceOption,
  acquireClusterLock,
  printKeptPaths,
  requireSelectors,
  targetOf,
} from "../../target/local-nodes.ts";
import { DEFAULT_CHANGE_FLAGS, requestChange } from "./member-request.ts";
import { selectLocalNodes } from "../local/stop.ts";
import { scaleIfSlow } from "../../connection/connection-settings.ts";

const EXAMPLES = `
Examples:
  quorate remove-node n4
  quorate remove-node leader       the others elect a new leader
  quorate remove-node n4 --purge   also delete its data and logs

The node is removed from the membership first, and then stopped. Its name cannot be reused.
`;

const REMOVAL_TIMEOUT_MS = 30_000;

export interface RemoveNodeOptions {
  readonly force: boolean;
  readonly purge: boolean;
  readonly yes: boolean;
  /** How many milliseconds the node gets to stop before it is sent SIGKILL. Null means the default. */
  readonly grace: number | null;
}

export const KEEP_DATA_OPTIONS: RemoveNodeOptions = {
  force: false,
  purge: false,
  yes: true,
  grace: null,
};

/**
 * Asks the nodes for their status now. A report from `ClusterMonitor` could be slightly out of
 * date.
 */
function fetchReport(cluster: LocalCluster): Promise<ClusterReport> {
  return observeCluster(targetOf(cluster));
}

/** Waits until another node leads and has committed the node's removal. */
async function waitUntilRemoved(
  context: CommandContext,
  cluster: LocalCluster,
  id: NodeId,
): Promise<ClusterReport> {
  const startedAtMs = performance.now();
  await using monitor = new ClusterMonitor(targetOf(cluster));
  const reportIfRemoved = (report: ClusterReport): ClusterReport | null =>
    isRemoved(report, id) ? report : null;
  const report = await monitor.until(reportIfRemoved, scaleIfSlow(REMOVAL_TIMEOUT_MS), null);
  if (report === null) {
    const waited = formatDuration(scaleIfSlow(REMOVAL_TIMEOUT_MS));
    throw new CommandError("checkFailed", `${id} is still a member after ${waited}`, {
      why: [describeFaultTolerance(monitor.report())],
      try: ["quorate member list", `quorate remove-node ${id}`],
    });
  }
  const { printer } = context;
  const took = formatDuration(performance.now() - startedAtMs);
  printer.line(`${printer.paint("good", "✓")} ${id} is no longer a member (after ${took}).`);
  return report;
}

/** Removes the node from the membership, unless it is already absent. */
async function removeMember(
  context: CommandContext,
  cluster: LocalCluster,
  id: NodeId,
  force: boolean,
): Promise<void> {
  const status = leaderStatus(await fetchReport(cluster));
  if (status !== null && !status.members.some((member) => member.id === id)) {
    context.printer.line(`${id} is already out of the cluster, so only the local node is removed.`);
    return;
  }
  const flags = { ...DEFAULT_CHANGE_FLAGS, force };
  await requestChange(context, targetOf(cluster), { kind: "remove", id }, flags);
  await waitUntilRemoved(context, cluster, id);
}

/**
 * Removes a node from the cluster and stops it. The caller holds the cluster's lock. The data is
 * kept unless `purge` is set.
 */
export async function removeLocalNode(
  context: CommandContext,
  cluster: LocalCluster,
  id: NodeId,
  options: RemoveNodeOptions,
): Promise<void> {
  await removeMember(context, cluster, id, options.force);
  const { pid } = cluster.node(id);
  const stopOutcome = await cluster.stop(id, options.grace, "quorate remove-node");
  const keptPaths = cluster.removeNode(id, { wasMember: true, purge: options.purge });
  const outcomeLabels = { stopped: "Stopped", killed: "Grace period expired: killed" } as const;
  const stoppedText =
    stopOutcome === null ? "" : `${outcomeLabels[stopOutcome]} ${id} (pid ${pid ?? "-"}). `;
  const deletedText =
    keptPaths.length === 0
      ? "Its data is deleted."
      : "Its data is deleted, except for the paths below.";
  const dataText = options.purge ? deletedText : `Its data is kept in ${keptPaths.join(", ")}`;
  context.printer.line(`${stoppedText}${dataText}`);
  if (options.purge) printKeptPaths(context, keptPaths);
}

async function removeNode(
  context: CommandContext,
  selector: string,
  options: RemoveNodeOptions,
): Promise<void> {
  requireSelectors([selector], "remove-node");
  const cluster = requireLocalCluster(context);
  if (options.purge) await confirm(context, `Delete the data of ${selector}?`, options.yes);
  using _lock = await acquireClusterLock(context, cluster.name, null);
  cluster.reload();
  const ids = await selectLocalNodes(context, cluster, [selector], ["running", "paused", "down"]);
  const [id] = ids;
  if (id === undefined || ids.length > 1) throw notOneNodeError(ids);
  await removeLocalNode(context, cluster, id, options);
  const report = await fetchReport(cluster);
  context.printer.line(`${describeFaultTolerance(report)}.`);
  context.printer.printJsonDocument("RemoveNodeResult", {
    id,
    purged: options.purge,
    status: reportFields(report),
  });
}

function notOneNodeError(ids: readonly NodeId[]): CommandError {
  return new CommandError(
    "usage",
    `remove-node takes exactly one node, but ${ids.length} were selected`,
    {
      why: ["each removal is a separate membership change"],
      try: ids.slice(0, 1).map((id) => `quorate remove-node ${id}`),
    },
  );
}

export function addRemoveNodeCommand({ program, runAction }: CommandLine): void {
  program
    .command("remove-node")
    .summary("remove a node from the cluster and stop it")
    .description("Removes a node from the cluster, even the leader, and stops its process.")
    .argument("<node>", "a node name, leader, follower or random")
    .option("--force", "proceed even if too few of the remaining nodes are reachable", false)
    .option("--purge", "also delete its data and logs", false)
    .option("-y, --yes", "do not ask before deleting", false)
    .addOption(graceOption())
    .addHelpText("after", EXAMPLES)
    .action((node: string, options: RemoveNodeOptions) =>
      runAction((context) => removeNode(context, node, options)),
    );
}
