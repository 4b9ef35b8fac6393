import type { NodeId } from "@quorate/wire";
import type { QuorateClient } from "@quorate/wire/client";

import { connect } from "../../connect.ts";
import type { ClusterReport } from "../../cluster/report-types.ts";
import { reportCluster } from "../../cluster/cluster-report.ts";
import type { CommandContext, Target } from "../../shell/context.ts";
import { CommandError } from "../../shell/errors.ts";
import type { ExitReason } from "../../shell/exit-codes.ts";
import type { CutOutcome, LinkCut, NodeAddress } from "../../cluster/link-cuts.ts";
import { setCuts } from "../../cluster/link-cuts.ts";
import { observeCluster } from "../../cluster/observe.ts";
import { resolveTarget } from "../../cluster/target.ts";
import { noNodeAnswers } from "../../cluster/unreachable.ts";

const REQUEST_TIMEOUT_MS = 1_000;

/** The target cluster, with its members and their current state. */
export interface ObservedCluster {
  readonly context: CommandContext;
  readonly target: Target;
  readonly report: ClusterReport;
  readonly nodes: readonly NodeAddress[];
}

export async function observeTarget(context: CommandContext): Promise<ObservedCluster> {
  const target = resolveTarget(context);
  const report = reportCluster(await observeCluster(target, context.options.timeoutMs));
  if (report.health === "unreachable") throw noNodeAnswers(target, report);
  const members = report.nodes.filter((node) => node.health !== "retired");
  return { context, target, report, nodes: members.map(({ id, address }) => ({ id, address })) };
}

/** Resolves a node name, or `leader`, to a member's id. */
export function resolveMember(name: string, { report, nodes }: ObservedCluster): NodeId {
  if (name === "leader" && report.leader !== null) return report.leader.id;
  if (nodes.some(({ id }) => id === name)) return name;
  throw new CommandError("notFound", `there is no node "${name}"`, {
    why: [`nodes: ${nodes.map(({ id }) => id).join(", ")}; or leader`],
    try: ["quorate status"],
  });
}

/** A client with a short timeout, for requests that a single node handles immediately. */
export function clientOf({
  context,
  target,
}: Pick<ObservedCluster, "context" | "target">): QuorateClient {
  return connect({
    endpoints: [...target.endpoints],
    timeoutMs: Math.min(REQUEST_TIMEOUT_MS, context.options.timeoutMs),
  });
}

/** Sends the cuts to each of these nodes, using a temporary client. */
export async function sendCuts(
  observed: ObservedCluster,
  nodes: readonly NodeAddress[],
  cuts: readonly LinkCut[],
  ttlMs: number,
): Promise<CutOutcome[]> {
  await using client = clientOf(observed);
  return await setCuts(client, nodes, cuts, ttlMs);
}

/** The members that replied to the status query. */
export function reachable({ nodes, report }: ObservedCluster): NodeAddress[] {
  const answering = report.nodes.filter(({ answer }) => answer.kind === "answered");
  return nodes.filter(({ id }) => answering.some((node) => node.id === id));
}

/** The exit reason when some nodes did not confirm. */
export function failureOf(outcomes: readonly CutOutcome[]): ExitReason {
  if (outcomes.some(({ error }) => error?.outcome === "unknown")) return "outcomeUnknown";
  return outcomes.some(({ error }) => error === null) ? "failed" : "notApplied";
}
