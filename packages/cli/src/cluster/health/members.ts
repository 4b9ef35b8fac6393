import type { LogIndex, MemberRole, NodeId, NodeStatus, PeerStatus } from "@quorate/wire";

import { describeCatchUp } from "./catch-up.ts";
import { describeProvisional } from "./late-volumes.ts";
import type { ClusterReport } from "./report-types.ts";
import type { NodeHealth } from "./node-health.ts";
import { leaderStatus } from "./member-progress.ts";

/** One member, according to the leader or else the node with the latest configuration. */
export interface ReportedMember {
  readonly id: NodeId;
  readonly address: string;
  readonly role: MemberRole;
  readonly isLeader: boolean;
  readonly provisional?: true;
  /** Null if it was not queried, or is not known by this id. */
  readonly health: NodeHealth | null;
  /**
   * The reporting node's view of it. Null for that node itself, or if that node is not the leader.
   */
  readonly peer: PeerStatus | null;
  readonly note: string;
}

/** The cluster's members, and the node that reported them. */
export interface ReportedMembers {
  readonly configurationIndex: LogIndex;
  readonly reportedBy: NodeId;
  readonly members: readonly ReportedMember[];
}

function newestStatus(report: ClusterReport): NodeStatus | null {
  const statuses = report.nodes.flatMap(({ answer }) =>
    answer.kind === "answered" ? [answer.status] : [],
  );
  const newest = statuses.toSorted(
    (left, right) => right.configurationIndex - left.configurationIndex,
  );
  return newest[0] ?? null;
}

function noteOf(reporter: NodeStatus, id: NodeId, role: MemberRole): string {
  if (role === "staging") return describeCatchUp(reporter, id);
  return role === "leaving" ? "leaves once the change is committed" : "";
}

/**
 * The members according to the leader or, without a leader, the node with the latest configuration.
 */
export function findMembers(report: ClusterReport): ReportedMembers | null {
  const reporter = leaderStatus(report) ?? newestStatus(report);
  if (reporter === null) return null;
  const members = reporter.members.map(({ id, address, role, provisional }) => ({
    id,
    address,
    role,
    ...(provisional === undefined ? {} : { provisional }),
    isLeader: report.leader?.id === id,
    health: report.nodes.find((node) => node.id === id)?.health ?? null,
    peer: reporter.peers.find((peer) => peer.id === id) ?? null,
    note: provisional === true ? describeProvisional(id) : noteOf(reporter, id, role),
  }));
  return {
    configurationIndex: reporter.configurationIndex,
    reportedBy: reporter.nodeId,
    members: members.toSorted((left, right) =>
      left.id.localeCompare(right.id, "en", { numeric: true }),
    ),
  };
}
