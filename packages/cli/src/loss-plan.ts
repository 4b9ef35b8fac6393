import type { NodeId } from "@quorate/wire";

import { type ClusterReport, reportCluster } from "./cluster-report.ts";
import { describeMargin } from "./cluster-wording.ts";
import type { JsonValue } from "./output/json.ts";
import type { Printer } from "./output/printer.ts";

/** The cluster as it would be if `id` were down. */
export function withoutNode({ nodes }: ClusterReport, id: NodeId): ClusterReport {
  const gone = { answer: { kind: "refused" }, localState: "down" } as const;
  return reportCluster(nodes.map((node) => (node.id === id ? { ...node, ...gone } : node)));
}

/** Prints the votes, the majority, and what the loss of each node would leave. Returns the same for JSON. */
export function printPlan(printer: Printer, found: ClusterReport): JsonValue {
  const stuck = found.nodes
    .filter(({ health }) => ["disk full", "disk stalled", "refused"].includes(health))
    .map(({ id }) => id);
  if (stuck.length > 0) printer.line(`${stuck.join(", ")} cannot vote now, which counts as down.`);
  const report = stuck.reduce(withoutNode, found);
  const voters = found.members.filter(({ role }) => role === "voter").map(({ id }) => id);
  printer.line(
    `Votes: ${voters.join(" ")}. A majority is ${report.quorum} of ${report.size}. Now: ${describeMargin(report)}.`,
  );
  const ifLost = report.nodes
    .filter(({ role }) => role !== null)
    .map(({ id }) => {
      const left = withoutNode(report, id);
      const election = id === report.leader?.id && left.lossesSafe >= 0 ? "an election; " : "";
      printer.line(`  without ${id}: ${election}${describeMargin(left)}`);
      return { id, lossesSafe: left.lossesSafe };
    });
  if (report.size % 2 === 0) {
    printer.line(`${report.size} voters bear no more losses than ${report.size - 1}.`);
  }
  return { voters, majority: report.quorum, ifLost };
}
