import type { NodeId, NodeStatus } from "@quorate/wire";
import type { StepMessage } from "../../playback/episode.ts";
import type { Membership } from "../../playback/membership.ts";

/**
 * Everything that the dashboard's cluster diagram draws. The data comes from the nodes' live
 * status, or from their traces, which are recordings of their Raft activity.
 */
export interface Scene {
  /** The nodes are drawn as boxes in a ring, in this order, clockwise from the top. */
  readonly nodes: readonly SceneNode[];
  readonly links: readonly SceneLink[];
  /** Empty unless the cluster is partitioned. */
  readonly partitionSides: readonly SceneSide[];
  readonly messages: readonly SceneMessage[];
  readonly hasClient: boolean;
  /**
   * Whether this is the animated view of a cluster whose timers and messages are slowed down
   * (`quorate up --slow`). Node boxes then stay in place when a client appears.
   */
  readonly isAnimated?: boolean;
  /** The old and the new voters, while the newest leader is in a joint configuration (Raft §6). */
  readonly jointConfig?: {
    readonly old: readonly NodeId[];
    readonly new: readonly NodeId[];
  } | null;
}

/** A node. Values that it did not report are null. */
export interface SceneNode {
  readonly id: NodeId;
  /** `deposedLeader`: it acts as leader, but a higher term has a leader. */
  readonly role:
    | "leader"
    | "deposedLeader"
    | "follower"
    | "preCandidate"
    | "candidate"
    | "killed"
    | "down"
    | "paused"
    | "unknown";
  readonly membership: Membership;
  readonly term: number | null;
  readonly votedFor: NodeId | null;
  /**
   * A candidate's votes. `from` lists the nodes known to have voted for it. If that list may be
   * incomplete, `granted` gives the total number of votes.
   */
  readonly votes: {
    readonly from: readonly NodeId[];
    readonly needed: number;
    readonly granted?: number;
  } | null;
  /** The fraction of the election timeout that remains: 1 when just reset, 0 when about to expire. */
  readonly electionTimer: number | null;
  readonly lastIndex: number | null;
  readonly commitIndex: number | null;
  /** A short remark to show in the node's box, such as "no trace". */
  readonly note: string | null;
  /** Whether to show the log instead of the note, if the node's box has room for only one of them. */
  readonly prefersLogToNote?: boolean;
  /** Whether the node is selected, or is the subject of the event being shown. */
  readonly isFocused: boolean;
  /**
   * The terms of the node's latest entries. Used when a recording is replayed, where `internals` is
   * absent.
   */
  readonly logTail?: NodeStatus["logTail"] | undefined;
  /** The node's internal Raft state: its log, election timer and progress towards a majority. */
  readonly internals?: NodeInternals;
}

/** A node's internal Raft state. It changes too quickly to watch unless the cluster is slowed down. */
export interface NodeInternals {
  /** The end of its log, without gaps. A node that is down keeps its log. */
  readonly log: readonly SceneEntry[];
  /** The last entry included in the node's snapshot. */
  readonly snapshot?: { readonly index: number; readonly term: number } | null;
  /** Only on a leader: the next entry that it will send to each follower. */
  readonly nextIndex?: ReadonlyMap<NodeId, number>;
  /**
   * The election timer, which is drawn as a shrinking bar. A full bar stands for `longestMs`, the
   * longest possible timeout. All nodes use that scale, so the one with the shortest bar times out
   * first.
   */
  readonly electionTimer: { readonly leftMs: number; readonly longestMs: number } | null;
  readonly tally: Tally | null;
  /** For the node's own page. Absent without a trace. */
  readonly traced?: TracedState | undefined;
}

/** The rest of the state in Figure 2 of the paper. A node that is down keeps its last values. */
export interface TracedState {
  readonly role: NodeStatus["role"];
  readonly votedFor: NodeId | null;
  readonly lastApplied: number;
  readonly peers: readonly { id: NodeId; nextIndex: number; matchIndex: number }[];
  /** The indexes with which its trace last began, as after a restart. Null if that is long ago. */
  readonly start: { readonly lastIndex: number; readonly commitIndex: number } | null;
}

export interface QuorumCount {
  readonly count: number;
  readonly needed: number;
}

/**
 * A node's progress towards a majority. In a joint configuration, `count` and `needed` are those of
 * C_old.
 */
export interface Tally extends QuorumCount {
  /**
   * What is counted: a candidate's votes, the replicas of an entry that a leader knows of, or the
   * confirmations of its leadership for a read.
   */
  readonly counted: "votes" | "pre-votes" | "copies" | "confirmations";
  /** The entry whose copies are counted. */
  readonly index?: number;
  /** Only in a joint configuration: the count in C_new. */
  readonly inNewConfig?: QuorumCount;
}

export interface SceneEntry {
  readonly index: number;
  readonly term: number;
  /** A user's command, such as `x=1`. Null for any other entry. */
  readonly commandText: string | null;
  /**
   * The kind of an entry that is not a user's command. Absent for internal entries, such as session
   * keep-alives.
   * - `joint`: C_old,new.
   * - `new`: the C_new after it.
   * - `members`: any other configuration.
   * - `bare`: only its term is drawn, because its content is unknown or it comes from a figure of
   * the Raft paper.
   */
  readonly kind?: "noop" | "members" | "joint" | "new" | "bare";
  /**
   * How far this node has processed the entry. Applying a committed entry ends in `applied`, in
   * `duplicate` if the entry is a client's retry and was skipped, or in `refused` if the store
   * rejected the command.
   */
  readonly stage: "stored" | "committed" | "applied" | "duplicate" | "refused" | "failed";
}

/** One direction of a link. */
export interface SceneLink {
  readonly from: NodeId;
  readonly to: NodeId;
  /** `cut`: by an injected fault. `down`: there is no connection. */
  readonly state: "up" | "cut" | "down";
  /** The injected delay. */
  readonly delayMs: number | null;
  /** The injected loss, from 0 to 1. */
  readonly lossRate: number;
  /** Raft messages that arrive per second; null if unknown. */
  readonly messagesPerSecond: number | null;
  /** As measured by `from`. */
  readonly roundTripMs?: number | null;
  /** Whether `from` is a leader that replicates its log to `to`. */
  readonly isReplicating?: boolean;
}

/** One side of a partition. */
export interface SceneSide {
  readonly nodes: readonly NodeId[];
  /** By the configuration that this side uses, which the other sides may not have. */
  readonly hasQuorum: boolean;
}

/** A message in flight. If `from` or `to` is null, that end is the client. */
export interface SceneMessage extends StepMessage {
  /** 0: at the sender. 1: at the receiver. */
  readonly progress: number;
  /** Used where the full label does not fit. */
  readonly shortLabel?: string;
  /**
   * Whether it is a heartbeat, carries only internal entries, or replies to either. Such messages
   * are drawn faintly.
   */
  readonly isRoutine?: boolean;
}
