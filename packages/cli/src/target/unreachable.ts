import type { ClusterReport, NodeReport } from "../cluster/health/report-types.ts";
import { otherNodesFlag, repairCommands } from "../cluster/health/missing-nodes.ts";
import type { Target } from "../cluster/target.ts";
import { explainDenial } from "../connection/denial.ts";
import { CommandError } from "../shell/errors.ts";

/**
 * The value of `Target.endpointsSource` when no endpoints were given and there is no local cluster.
 * It is shown in error messages.
 */
export const DEFAULT_ENDPOINT_SOURCE =
  "the default: no --endpoints, no QUORATE_ENDPOINTS, no local cluster";

/** Suggestions for a new user, who has probably not started a cluster yet. */
export function newUserSuggestions({ endpointsSource }: Target): string[] {
  return endpointsSource === DEFAULT_ENDPOINT_SOURCE ? ["quorate up"] : [];
}

/**
 * The error to report if no node returned its status and at least one denied access. Otherwise
 * null.
 */
function denialError(target: Target, { nodes, health }: ClusterReport): CommandError | null {
  const [denial] = nodes.flatMap(({ answer }) =>
    answer.kind === "unreachable" ? (answer.authError ?? []) : [],
  );
  return health === "unreachable" && denial !== undefined ? explainDenial(denial, target) : null;
}

/** @throws CommandError `denied` if no node returned its status and at least one denied access. */
export function throwIfDenied(target: Target, report: ClusterReport): void {
  const denied = denialError(target, report);
  if (denied !== null) throw denied;
}

export function hasDeniedAccess({ answer }: NodeReport): boolean {
  return answer.kind === "unreachable" && answer.authError !== undefined;
}

/** The error to report if only nodes of another cluster reply on a local cluster's ports. */
export function otherNodesError(target: Target, report: ClusterReport): CommandError | null {
  const flag = otherNodesFlag(report);
  if (flag === null) return null;
  return new CommandError(
    "unreachable",
    `other nodes run on the ports of ${target.endpointsSource}`,
    {
      try: [`repeat this command with ${flag}`, "or stop those nodes, then run: quorate up"],
    },
  );
}

/** Why the given endpoints are of no use, such as that they belong to another cluster. */
export function describeRefusals({ cluster }: Target, { nodes }: ClusterReport): string[] {
  return nodes.flatMap(({ address, answer }) =>
    cluster === null && answer.kind === "unreachable" ? `${address}: ${answer.detail}` : [],
  );
}

/** Builds the error to report when a command needed a reply from at least one member, and got none. */
export function noReplyError(target: Target, report: ClusterReport): CommandError {
  const { nodes } = report;
  const explained = denialError(target, report) ?? otherNodesError(target, report);
  if (explained !== null) return explained;
  const nodesWithoutData = nodes.flatMap(({ waiting }) => (waiting === undefined ? [] : [waiting]));
  if (nodesWithoutData.length > 0) {
    const why = nodesWithoutData.map(({ name, text }) => `${name} ${text}`);
    return new CommandError("unreachable", "no member answers", { why, try: ["quorate status"] });
  }
  const isLocal = target.cluster !== null || target.endpointsSource === DEFAULT_ENDPOINT_SOURCE;
  const check = isLocal ? "quorate ps -a" : "check the addresses, and that the nodes are running";
  return new CommandError("unreachable", "no node answers", {
    why: [...describeRefusals(target, report), `endpoints: ${target.endpointsSource}`],
    try: [...repairCommands(nodes), ...newUserSuggestions(target), check],
  });
}
