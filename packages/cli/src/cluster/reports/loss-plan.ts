import type { NodeId } from "@quorate/wire";

import { reportCluster } from "../health/cluster-report.ts";
import type { ClusterReport } from "../health/report-types.ts";
import { describeFaultTolerance } from "./cluster-wording.ts";
import { cannotParticipate } from "../health/node-health.ts";
import type { JsonValue } from "../../output/json.ts";
import type { Printer } from "../../output/printer.ts";
import { votingGroups } from "../health/safe-losses.ts";

/** The cluster as it would be if `id` were down. */
export function withoutNode({ nodes, lagging }: ClusterReport, id: NodeId): ClusterReport {
  const downState = { answer: { kind: "refused" }, localState: "down" } as const;
  const nodesAfterLoss = nodes.map((node) => (node.id === id ? { ...node, ...downState } : node));
  return reportCluster(nodesAfterLoss, lagging);
}

/**
 * Prints the voters, the majority, and the effect of losing each node. Returns the same data for
 * JSON output.
 */
export function printLossPlan(printer: Printer, report: ClusterReport): JsonValue {
  const stuck = report.nodes.filter(cannotParticipate).map(({ id }) => id);
  if (stuck.length > 0) printer.line(`${stuck.join(", ")} cannot vote now, which counts as down.`);
  const [voters = [], oldVoters] = votingGroups(report.members);
  if (oldVoters !== undefined) {
    printer.line(
      `A membership change is in progress, so a majority of the old voters is needed too: ${oldVoters.join(" ")}.`,
    );
  }
  printer.prose(
    `Voters: ${voters.join(" ")}. A majority is ${report.quorum} of ${report.voterCount}. Now: ${describeFaultTolerance(report)}.`,
  );
  const ifLost = report.nodes
    .filter(({ role }) => role !== null)
    .map(({ id }) => {
      const reportAfterLoss = withoutNode(report, id);
      const election =
        id === report.leader?.id && reportAfterLoss.failureTolerance >= 0 ? "new election; " : "";
      printer.line(`  without ${id}: ${election}${describeFaultTolerance(reportAfterLoss)}`);
      return { id, lossesSafe: reportAfterLoss.failureTolerance };
    });
  if (report.voterCount % 2 === 0) {
    printer.line(
      `${report.voterCount} voters tolerate no more failures than ${report.voterCount - 1}.`,
    );
  }
  return { voters, majority: report.quorum, ifLost };
}
