import { constants } from "node:os";

import type { NodeId, Term } from "@quorate/wire";

import type { ClusterReport, NodeReport } from "../../cluster/health/report-types.ts";
import { describeFaultTolerance } from "../../cluster/reports/cluster-wording.ts";
import { describeMissing } from "../../cluster/health/missing-nodes.ts";
import { ClusterMonitor } from "../../cluster/observation/cluster-monitor.ts";
import type { CommandLine } from "../../input/command-line.ts";
import type { CommandContext } from "../../input/context.ts";
import { formatDuration } from "../../shell/durations.ts";
import { CommandError } from "../../shell/errors.ts";
import type { LocalCluster } from "../../local-cluster/local-cluster.ts";
import type { ProcessIdentity } from "../../process/process-identity.ts";
import { jsonCount, type JsonValue } from "../../output/json.ts";
import { requireLocalCluster } from "../../target/resolve-target.ts";
import {
  requireSelectors,
  resolveNodes,
  SELECTOR_HELP,
  targetOf,
} from "../../target/local-nodes.ts";

const EXAMPLES = `
Examples:
  quorate kill leader --wait     also report how long the cluster had no leader
  quorate kill n2 n3
  quorate kill all
  quorate kill n1 -s TERM        send a different signal

Undo: quorate start
`;

interface KillOptions {
  readonly signal: NodeJS.Signals;
  readonly wait: boolean;
}

/** A signalled process, and the node's state just before the signal. */
interface KilledNode {
  readonly id: NodeId;
  readonly nodeProcess: ProcessIdentity;
  readonly before: NodeReport | null;
}

interface KillContext {
  readonly context: CommandContext;
  readonly cluster: LocalCluster;
  readonly monitor: ClusterMonitor;
  readonly signal: NodeJS.Signals;
}

function signalArgument(text: string): NodeJS.Signals {
  const name = `SIG${text.toUpperCase().replace(/^SIG/u, "")}`;
  if (Object.hasOwn(constants.signals, name)) return name as NodeJS.Signals;
  throw new CommandError("usage", `"${text}" is not a signal`, { try: ["-s KILL", "-s TERM"] });
}

function describeKilled({ id, nodeProcess, before }: KilledNode, signal: NodeJS.Signals): string {
  const role = before?.role === null || before === null ? "" : `${before.role} `;
  const term = before?.term === null || before === null ? "" : `of term ${before.term}, `;
  const verb = signal === "SIGKILL" ? "Killed" : "Signalled";
  return `${verb} ${id} (${role}${term}pid ${nodeProcess.pid}, ${signal}).`;
}

function notRunning(id: NodeId): CommandError {
  return new CommandError("failed", `${id} is not running: nothing was signalled`, {
    try: [`quorate start ${id}`, "quorate ps"],
  });
}

/** Signals all of the nodes, or none if one of them is not running. */
function signalNodes(
  kill: KillContext,
  ids: readonly NodeId[],
  before: ClusterReport,
): KilledNode[] {
  const down = ids.find((id) => kill.cluster.node(id).state === "down");
  if (down !== undefined) throw notRunning(down);
  return ids.map((id) => {
    const nodeProcess = kill.cluster.signal(id, kill.signal);
    if (nodeProcess === null) throw notRunning(id);
    return {
      id,
      nodeProcess,
      before: before.nodes.find((node) => node.id === id) ?? null,
    };
  });
}

async function recordExits(kill: KillContext, killed: readonly KilledNode[]): Promise<void> {
  if (kill.signal !== "SIGKILL") return;
  await Promise.all(
    killed.map(async ({ id, nodeProcess }) => {
      await kill.cluster.waitForExit(nodeProcess, kill.context.options.timeoutMs);
      kill.cluster.recordExit(id, nodeProcess, "SIGKILL by quorate kill");
    }),
  );
}

/** The leader after the kill: a new one, or the old one if it was not killed. */
function findSuccessor(
  report: ClusterReport,
  killed: readonly NodeId[],
  oldTerm: Term | null,
): NodeReport | null {
  const { leader } = report;
  if (leader === null || killed.includes(leader.id)) return null;
  return oldTerm === null || (leader.term ?? 0) > oldTerm ? leader : null;
}

interface Failover {
  readonly leader: NodeReport;
  readonly report: ClusterReport;
  readonly tookMs: number;
  readonly isNewLeader: boolean;
}

async function awaitFailover(
  kill: KillContext,
  killed: readonly KilledNode[],
  signalledAt: number,
): Promise<Failover> {
  const { timeoutMs } = kill.context.options;
  const ids = killed.map(({ id }) => id);
  const oldLeader = killed.find(({ before }) => before?.role === "leader")?.before ?? null;
  const nodes = kill.cluster.nodes();
  const runningCount = nodes.filter((node) => node.state === "running").length;
  if (runningCount <= nodes.length / 2) throw noQuorum(kill.monitor.report());
  const found = await kill.monitor.until(
    (report) => {
      const leader = findSuccessor(report, ids, oldLeader?.term ?? null);
      const tookMs = performance.now() - signalledAt;
      return leader === null ? null : { leader, report, tookMs, isNewLeader: oldLeader !== null };
    },
    timeoutMs,
    null,
  );
  if (found !== null) return found;
  throw new CommandError("checkFailed", `no new leader after ${formatDuration(timeoutMs)}`, {
    why: [describeFaultTolerance(kill.monitor.report())],
    try: ["quorate status", "quorate start"],
  });
}

function noQuorum(report: ClusterReport): CommandError {
  const missing = describeMissing(report.nodes);
  return new CommandError(
    "checkFailed",
    `no leader can be elected: ${describeFaultTolerance(report)}`,
    {
      why: missing === null ? [] : [missing],
      try: ["quorate start"],
    },
  );
}

function printFailover(kill: KillContext, failover: Failover, ids: readonly NodeId[]): void {
  const { printer } = kill.context;
  const { leader, report, tookMs, isNewLeader } = failover;
  const leaderText = isNewLeader
    ? `${leader.id} leads term ${leader.term ?? "-"} after ${formatDuration(tookMs)}`
    : `${leader.id} still leads term ${leader.term ?? "-"}`;
  const undo = printer.paint("dim", printer.hints.rewrite(`Undo: quorate start ${ids.join(" ")}`));
  printer.line(
    `${printer.paint("good", "✓")} ${leaderText}. ${describeFaultTolerance(report)}.   ${undo}`,
  );
}

function killFields(
  killed: readonly KilledNode[],
  signal: NodeJS.Signals,
  failover: Failover | null,
): Record<string, JsonValue> {
  return {
    signal,
    killed: killed.map(({ id, nodeProcess, before }) => ({
      id,
      pid: nodeProcess.pid,
      role: before?.role ?? null,
      term: jsonCount(before?.term ?? null),
    })),
    leader: failover?.leader.id ?? null,
    term: jsonCount(failover?.leader.term ?? null),
    failoverUs: failover?.isNewLeader === true ? Math.round(failover.tookMs * 1_000) : null,
    up: failover?.report.up ?? null,
    lossesSafe: failover?.report.lossesSafe ?? null,
  };
}

const ROLES_TIMEOUT_MS = 500;

/**
 * Waits briefly for every running node to report its role. Call it before the kill, for two
 * reasons: the output names each killed node's role, and the status streams must already be open to
 * time the failover.
 */
async function waitForRoles(monitor: ClusterMonitor): Promise<void> {
  const areAllRolesKnown = (report: ClusterReport): true | null =>
    report.nodes.every((node) => node.localState !== "running" || node.role !== null) ? true : null;
  await monitor.until(areAllRolesKnown, ROLES_TIMEOUT_MS, null);
}

async function signalAndReport(
  kill: KillContext,
  selectors: readonly string[],
  wait: boolean,
): Promise<void> {
  const { context, cluster, monitor, signal } = kill;
  const ids = await resolveNodes(context, {
    cluster,
    selectors,
    eligibleStates: ["running", "paused"],
    monitor,
  });
  if (ids.length === 0) {
    throw new CommandError("failed", "no node is running", { try: ["quorate start"] });
  }
  await waitForRoles(monitor);
  const before = monitor.report();
  const signalledAt = performance.now();
  const killed = signalNodes(kill, ids, before);
  for (const one of killed) context.printer.line(describeKilled(one, signal));
  await recordExits(kill, killed);
  const failover = wait ? await awaitFailover(kill, killed, signalledAt) : null;
  if (failover !== null) printFailover(kill, failover, ids);
  context.printer.document("KillResult", killFields(killed, signal, failover));
}

async function killNodes(
  context: CommandContext,
  selectors: readonly string[],
  options: KillOptions,
): Promise<void> {
  requireSelectors(selectors, "kill");
  const cluster = requireLocalCluster(context);
  await using monitor = new ClusterMonitor(targetOf(cluster));
  const kill: KillContext = { context, cluster, monitor, signal: options.signal };
  await signalAndReport(kill, selectors, options.wait);
}

export function addKillCommand({ program, runAction }: CommandLine): void {
  program
    .command("kill")
    .summary("crash nodes of a local cluster (SIGKILL)")
    .description(
      "Kills node processes at once, as in a crash: they flush nothing and notify no peer.",
    )
    .argument("[nodes...]", SELECTOR_HELP)
    .option("-s, --signal <name>", "signal to send", signalArgument, "SIGKILL" as NodeJS.Signals)
    .option("--wait", "wait up to --timeout for a new leader, and report the failover time", false)
    .addHelpText("after", EXAMPLES)
    .action((nodes: string[], options: KillOptions) =>
      runAction((context) => killNodes(context, nodes, options)),
    );
}
