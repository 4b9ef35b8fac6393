import type { NodeId } from "@quorate/wire";
import type { QuorateClient } from "@quorate/wire/client";

import { connect } from "../../connect.ts";
import type { ClusterReport } from "../../cluster/cluster-report.ts";
import { reportCluster } from "../../cluster/cluster-report.ts";
import type { CommandContext, Target } from "../../shell/context.ts";
import { CommandError } from "../../shell/errors.ts";
import type { ExitReason } from "../../shell/exit-codes.ts";
import type { CutOutcome, LineCut, NodeAddress } from "../../cluster/line-cuts.ts";
import { setCuts } from "../../cluster/line-cuts.ts";
import { observeCluster } from "../../cluster/observe.ts";
import { resolveTarget } from "../../cluster/target.ts";
import { noNodeAnswers } from "../../cluster/unreachable.ts";

const REQUEST_TIMEOUT_MS = 1_000;

/** The cluster whose lines are to be changed. */
export interface AskedCluster {
  readonly context: CommandContext;
  readonly target: Target;
  readonly report: ClusterReport;
  readonly nodes: readonly NodeAddress[];
}

export async function look(context: CommandContext): Promise<AskedCluster> {
  const target = resolveTarget(context);
  const report = reportCluster(await observeCluster(target, context.options.timeoutMs));
  if (report.health === "unreachable") throw noNodeAnswers(target, report);
  const members = report.nodes.filter((node) => node.health !== "retired");
  return { context, target, report, nodes: members.map(({ id, address }) => ({ id, address })) };
}

/** The member that a name, or the word `leader`, means. */
export function resolveMember(name: string, { report, nodes }: AskedCluster): NodeId {
  if (name === "leader" && report.leader !== null) return report.leader.id;
  if (nodes.some(({ id }) => id === name)) return name;
  throw new CommandError("notFound", `there is no node "${name}"`, {
    why: [`nodes: ${nodes.map(({ id }) => id).join(", ")}; or leader`],
    try: ["quorate status"],
  });
}

/** A client for questions to single nodes, which answer at once or not at all. */
export function clientOf({
  context,
  target,
}: Pick<AskedCluster, "context" | "target">): QuorateClient {
  return connect({
    endpoints: [...target.endpoints],
    timeoutMs: Math.min(REQUEST_TIMEOUT_MS, context.options.timeoutMs),
  });
}

/** Asks these nodes, one by one, with a client of its own. */
export async function tell(
  asked: AskedCluster,
  nodes: readonly NodeAddress[],
  cuts: readonly LineCut[],
  ttlMs: number,
): Promise<CutOutcome[]> {
  await using client = clientOf(asked);
  return await setCuts(client, nodes, cuts, ttlMs);
}

/** Those that answer. */
export function reachable({ nodes, report }: AskedCluster): NodeAddress[] {
  const answering = report.nodes.filter(({ answer }) => answer.kind === "answered");
  return nodes.filter(({ id }) => answering.some((node) => node.id === id));
}

/** How the command ends if some nodes did not obey. */
export function failureOf(outcomes: readonly CutOutcome[]): ExitReason {
  if (outcomes.some(({ error }) => error?.outcome === "unknown")) return "outcomeUnknown";
  return outcomes.some(({ error }) => error === null) ? "failed" : "notApplied";
}
