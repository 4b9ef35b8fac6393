import type { ClusterReport, NodeReport } from "../cluster/health/report-types.ts";
import { repairCommands } from "../cluster/health/missing-nodes.ts";
import type { Target } from "../cluster/target.ts";
import { explainDenial } from "../connection/denial.ts";
import { CommandError } from "../shell/errors.ts";

/**
 * The text that error messages give as the source of the endpoint, when none was given and there is
 * no local cluster.
 */
export const DEFAULT_ENDPOINT_SOURCE =
  "the default: no --endpoints, no QUORATE_ENDPOINTS, no local cluster";

/** Suggestions for a new user, who has probably not started a cluster yet. */
export function firstSteps({ rule }: Target): string[] {
  return rule === DEFAULT_ENDPOINT_SOURCE ? ["quorate up"] : [];
}

/** The error if no node answers and at least one denies the command. Otherwise null. */
function denialError(target: Target, { nodes, health }: ClusterReport): CommandError | null {
  const [denial] = nodes.flatMap(({ answer }) =>
    answer.kind === "unreachable" ? (answer.denial ?? []) : [],
  );
  return health === "unreachable" && denial !== undefined ? explainDenial(denial, target) : null;
}

/** @throws CommandError `denied` if no node answers and at least one denies the command. */
export function throwIfDenied(target: Target, report: ClusterReport): void {
  const denied = denialError(target, report);
  if (denied !== null) throw denied;
}

export function hasDenied({ answer }: NodeReport): boolean {
  return answer.kind === "unreachable" && answer.denial !== undefined;
}

/** The error for a command that needs a reply from at least one node. */
export function noReplyError(target: Target, report: ClusterReport): CommandError {
  const { nodes } = report;
  const denied = denialError(target, report);
  if (denied !== null) return denied;
  const nodesWithoutData = nodes.flatMap(({ waiting }) => (waiting === undefined ? [] : [waiting]));
  if (nodesWithoutData.length > 0) {
    const why = nodesWithoutData.map(({ name, text }) => `${name} ${text}`);
    return new CommandError("unreachable", "no member answers", { why, try: ["quorate status"] });
  }
  const isLocal = target.cluster !== null || target.rule === DEFAULT_ENDPOINT_SOURCE;
  const check = isLocal ? "quorate ps -a" : "check the addresses, and that the nodes are running";
  return new CommandError("unreachable", "no node answers", {
    why: [`endpoints: ${target.rule}`],
    try: [...repairCommands(nodes), ...firstSteps(target), check],
  });
}
