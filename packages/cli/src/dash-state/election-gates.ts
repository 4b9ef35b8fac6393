import type { AimedFault, NodeStatus } from "@quorate/wire";

import type { DashInput } from "./store.ts";

/**
 * Removes the gates that decide which node campaigns from what a story's nodes report. They are the
 * lab's script, and not a fault that the story is about.
 */
export function withoutElectionGates(input: DashInput): DashInput {
  if (input.kind !== "link") return input;
  const { report } = input;
  switch (report.kind) {
    case "state":
      return { ...input, report: { ...report, status: withoutGates(report.status) } };
    case "delta":
      return { ...input, report: { ...report, changed: withoutGates(report.changed) } };
    default:
      return input;
  }
}

function withoutGates<Status extends Partial<NodeStatus>>(status: Status): Status {
  const { aimedFaults } = status;
  if (aimedFaults === undefined) return status;
  return { ...status, aimedFaults: aimedFaults.filter((fault) => !isElectionGate(fault)) };
}

function isElectionGate(fault: AimedFault): boolean {
  return fault.kind === "gate" && fault.message === "PreVote" && fault.direction === "to";
}
