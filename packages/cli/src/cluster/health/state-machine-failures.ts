import { counted } from "@quorate/wire/text";
import { formatNodeNames } from "./missing-nodes.ts";
import { leaderStatus, statusOf } from "./node-health.ts";
import type { ClusterReport, NodeReport } from "./report-types.ts";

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

/** Trouble with timers. It blocks no restart, because a release may come as a rolling restart. */
export function timerWarnings(
  report: Pick<ClusterReport, "leader" | "nodes">,
): { code: "timers"; text: string; remedy: string }[] {
  const count = leaderStatus(report)?.stateMachineActivity?.postponedTimers ?? 0;
  const text = `${counted(count, "timer has", "timers have")} failed, and will run again`;
  const byMissing = Map.groupBy(report.nodes, (node) =>
    (statusOf(node)?.stateMachineActivity?.missingCommands ?? []).join(", "),
  );
  byMissing.delete("");
  return [
    ...[...byMissing].map(([names, nodes]) => ({
      code: "timers" as const,
      text: `timers name a command that the module of ${formatNodeNames(nodes)} lacks: ${names}`,
      remedy:
        "roll out a module that has it, and keep it while it is listed by quorate query --timers",
    })),
    ...(count === 0 ? [] : [{ code: "timers" as const, text, remedy: "quorate query --timers" }]),
  ];
}
