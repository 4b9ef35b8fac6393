import type { NodeId } from "@quorate/wire";

import { ClusterMonitor } from "../../cluster/observation/cluster-monitor.ts";
import type { CommandLine } from "../../input/command-line.ts";
import type { CommandContext } from "../../input/context.ts";
import type { LocalCluster, LocalNodeState } from "../../local-cluster/local-cluster.ts";
import { awaitsRestart, RESTART_COMMAND } from "../../local-cluster/folders/run-file.ts";
import { needsRoles } from "../../target/node-selector.ts";
import { checkAppBeforeStopping } from "../../local-cluster/processes/check-app.ts";
import { requireLocalCluster } from "../../target/resolve-target.ts";
import {
  graceOption,
  acquireClusterLock,
  requireSelectors,
  resolveNodes,
  SELECTOR_HELP,
  targetOf,
} from "../../target/local-nodes.ts";
import { startNodes } from "./start.ts";

const STOP_EXAMPLES = `
Examples:
  quorate stop n2
  quorate stop leader        it transfers leadership first
  quorate stop all -t 10s

Undo: quorate start
`;

const RESTART_EXAMPLES = `
Examples:
  quorate restart n2
  quorate restart leader
  quorate restart all        a node that you stopped or killed stays down
`;

interface StopOptions {
  /** How many milliseconds a node may take to stop before it is killed. Null selects the default. */
  readonly grace: number | null;
}

/**
 * Resolves selectors such as `n2`, `all` or `leader` to node ids. The nodes are asked for their
 * roles only if a selector names a role.
 */
export async function selectLocalNodes(
  context: CommandContext,
  cluster: LocalCluster,
  selectors: readonly string[],
  eligibleStates: readonly LocalNodeState[],
): Promise<NodeId[]> {
  await using monitor = needsRoles(selectors) ? new ClusterMonitor(targetOf(cluster)) : null;
  return await resolveNodes(context, { cluster, selectors, eligibleStates, monitor });
}

/** The nodes that a failed restart left down, if the selectors include `all`. */
function selectLeftDown(cluster: LocalCluster, selectors: readonly string[]): NodeId[] {
  if (!selectors.includes("all")) return [];
  return cluster.nodes().flatMap(({ id, latestRun }) => (awaitsRestart(latestRun) ? [id] : []));
}

async function stopNodes(
  context: CommandContext,
  cluster: LocalCluster,
  ids: readonly NodeId[],
  { graceMs, requestedBy }: { readonly graceMs: number | null; readonly requestedBy: string },
): Promise<{ id: NodeId; ending: string }[]> {
  return await Promise.all(
    ids.map(async (id) => {
      const { pid } = cluster.node(id);
      const stopOutcome = await cluster.stop(id, graceMs, requestedBy);
      const outcomeLabels = { stopped: "Stopped", killed: "Grace period expired: killed" } as const;
      context.printer.line(
        stopOutcome === null
          ? `${id} was not running.`
          : `${outcomeLabels[stopOutcome]} ${id} (pid ${pid ?? "-"}).`,
      );
      return { id, ending: stopOutcome ?? "notRunning" };
    }),
  );
}

async function stop(
  context: CommandContext,
  selectors: readonly string[],
  options: StopOptions,
): Promise<void> {
  requireSelectors(selectors, "stop");
  const cluster = requireLocalCluster(context);
  using _lock = await acquireClusterLock(context, cluster.name, null);
  const ids = await selectLocalNodes(context, cluster, selectors, ["running", "paused"]);
  for (const id of selectLeftDown(cluster, selectors)) cluster.keepDown(id, "quorate stop");
  const stopped = await stopNodes(context, cluster, ids, {
    graceMs: options.grace,
    requestedBy: "quorate stop",
  });
  context.printer.printJsonDocument("StopResult", { stopped });
}

async function restart(
  context: CommandContext,
  selectors: readonly string[],
  options: StopOptions & { readonly wait: boolean },
): Promise<void> {
  requireSelectors(selectors, "restart");
  const cluster = requireLocalCluster(context);
  using clusterLock = await acquireClusterLock(context, cluster.name, null);
  const running = await selectLocalNodes(context, cluster, selectors, ["running", "paused"]);
  const ids = [...new Set([...selectLeftDown(cluster, selectors), ...running])];
  const stopOptions = { graceMs: options.grace, requestedBy: RESTART_COMMAND };
  const stoppedId = await checkAppBeforeStopping(cluster.file.app, cluster.nodes(), ids, (id) =>
    stopNodes(context, cluster, [id], stopOptions),
  );
  const otherIds = ids.filter((id) => id !== stoppedId);
  await stopNodes(context, cluster, otherIds, stopOptions);
  const omitted = selectors.includes("all")
    ? cluster.nodes().filter(({ id }) => !ids.includes(id))
    : [];
  for (const { id } of omitted) {
    const { printer } = context;
    printer.line(printer.hints.rewrite(`! ${id} was down, and stays down: quorate start ${id}`));
  }
  try {
    await startNodes(context, cluster, ids, { ...options, clusterLock });
  } catch (error) {
    for (const { id, latestRun, state } of ids.map((one) => cluster.node(one))) {
      if (state !== "down" || latestRun?.lastExit !== null) continue;
      cluster.recordExit(id, latestRun, `failed to start during ${RESTART_COMMAND}`);
    }
    throw error;
  }
}

export function addStopCommand({ program, runAction }: CommandLine): void {
  program
    .command("stop")
    .summary("stop nodes of a local cluster gracefully")
    .description(
      "Sends SIGTERM: a leader transfers leadership, and each node flushes its data and exits.",
    )
    .argument("[nodes...]", SELECTOR_HELP)
    .addOption(graceOption())
    .addHelpText("after", STOP_EXAMPLES)
    .action((nodes: string[], options: StopOptions) =>
      runAction((context) => stop(context, nodes, options)),
    );
}

export function addRestartCommand({ program, runAction }: CommandLine): void {
  program
    .command("restart")
    .summary("stop nodes and start them again")
    .description("Stops nodes gracefully and starts them again with their data.")
    .argument("[nodes...]", SELECTOR_HELP)
    .addOption(graceOption())
    .option("--no-wait", "do not wait until they have caught up")
    .addHelpText("after", RESTART_EXAMPLES)
    .action((nodes: string[], options: StopOptions & { readonly wait: boolean }) =>
      runAction((context) => restart(context, nodes, options)),
    );
}
