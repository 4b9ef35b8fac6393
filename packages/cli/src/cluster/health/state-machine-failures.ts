import { formatNodeNames } from "./missing-nodes.ts";
import { statusOf } from "./node-health.ts";
import type { NodeReport } from "./report-types.ts";

/** The members that cannot run their state machine, grouped by the reason. */
export function stateMachineFailures(
  members: readonly NodeReport[],
): { code: "stateMachine"; text: string; remedy: string }[] {
  const byFailure = Map.groupBy(members, (node) => statusOf(node)?.stateMachineActivity?.failure);
  byFailure.delete(undefined);
  return [...byFailure].map(([failure, nodes]) => ({
    code: "stateMachine",
    text: `${formatNodeNames(nodes)} cannot run the state machine (${failure})`,
    remedy: `check the module, the installation and the memory limit there, and restart ${nodes.length === 1 ? "that node" : "one node at a time"}`,
  }));
}
