import type {
  ClusterId,
  LogIndex,
  MemberRole,
  MemberStatus,
  NodeId,
  Role,
  Term,
} from "@quorate/wire";

import type { LinkCut } from "./link-cuts.ts";
import type { NodeHealth, NodeObservation } from "./node-health.ts";

/**
 * One row of the status table. Fields that the node itself reports are null if it did not reply.
 */
export interface NodeReport extends NodeObservation {
  readonly health: NodeHealth;
  readonly role: Role | null;
  readonly term: Term | null;
  readonly commitIndex: LogIndex | null;
  readonly lastLogIndex: LogIndex | null;
  /** How many entries this node's commit index is behind the highest commit index of any node. */
  readonly commitLag: number | null;
  /** Last index of its latest snapshot; 0 if it has none. */
  readonly snapshotIndex: LogIndex | null;
  readonly leaderId: NodeId | null;
  /**
   * The node's role in the membership, such as voter or learner, according to the leader. Null if
   * the node is not a member, or there is no leader.
   */
  readonly memberRole: MemberRole | null;
  readonly note: string;
  /** The peers whose link with this node was cut by fault injection, in either direction. */
  readonly peersWithCutLink: readonly NodeId[];
  /**
   * A copy of {@link ClusterReport.isQuorumLost}, because the advice that is printed for this node
   * depends on it.
   */
  readonly isQuorumLost?: boolean;
  /**
   * Whether this node is down, and `quorate recover` has rebuilt the cluster without it. Set only
   * for a local cluster.
   */
  readonly isDroppedByRecovery?: boolean;
}

/**
 * The cluster's overall health. `waiting` means that the only nodes that reply have no data yet,
 * and wait to become part of a cluster.
 */
export type ClusterHealth =
  | "healthy"
  | "degraded"
  | "noLeader"
  | "noQuorum"
  | "waiting"
  | "unreachable";

/** The cluster as its nodes report it at one moment. */
export interface ClusterReport {
  readonly clusterId: ClusterId | null;
  readonly health: ClusterHealth;
  /**
   * Present if nodes of several clusters have replied: a message that names those clusters, and
   * says which one this report describes.
   */
  readonly mixedClustersWarning?: string;
  /** A description of each fault, worst first. Empty if the cluster is healthy. */
  readonly reasons: readonly string[];
  readonly nodes: readonly NodeReport[];
  /**
   * The members according to the leader or, without a leader, the node with the highest term. Empty
   * if no node replies.
   */
  readonly members: readonly MemberStatus[];
  /**
   * The leader with the highest term; null if there is none. A leader that is cut off from a
   * majority does not count.
   */
  readonly leader: NodeReport | null;
  /** The leader's term. If there is no leader, the highest term of any node. */
  readonly term: Term | null;
  /**
   * The highest term of any node. With pre-vote disabled, a partitioned voter can raise it above
   * the leader's term.
   */
  readonly highestTerm: Term | null;
  /** The number of voters. */
  readonly voterCount: number;
  /** The number of voters that reply. */
  readonly upVoterCount: number;
  /** The size of a majority of the voters (Raft §5.1). */
  readonly quorum: number;
  /**
   * How many of the replying voters are on the largest side of a partition. Equals `upVoterCount`
   * if no link is cut.
   */
  readonly votersOnLargestSide: number;
  /** Links that were cut by fault injection. */
  readonly cuts: readonly LinkCut[];
  /** Voters that are not keeping up with the leader's log, whether or not they reply. */
  readonly lagging: readonly NodeId[];
  /** Missing connections between otherwise working voters, apart from injected cuts. */
  readonly brokenLinks: readonly LinkCut[];
  /**
   * How many more node failures the cluster can survive, whichever nodes fail. Negative if quorum
   * is already lost. Nodes that lag, or can neither vote nor store entries, count as failed. During
   * a membership change, the old voters must keep a majority too.
   */
  readonly failureTolerance: number;
  /**
   * Whether too few members are left to form a quorum. A member counts as gone if it has lost its
   * data, or if it is missing and cannot be started from this machine. If those members never
   * return, only `quorate recover` helps.
   */
  readonly isQuorumLost: boolean;
}
