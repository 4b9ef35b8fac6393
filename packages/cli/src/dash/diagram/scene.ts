import type { NodeId } from "@quorate/wire";
import type { StepMessage } from "../../playback/episode.ts";

/** Everything that the diagram draws. It may come from live statuses or from traces. */
export interface Scene {
  /** Clockwise from the top of the ring. */
  readonly nodes: readonly SceneNode[];
  readonly links: readonly SceneLink[];
  /** Empty unless the cluster is partitioned. */
  readonly sides: readonly SceneSide[];
  readonly messages: readonly SceneMessage[];
  readonly hasClient: boolean;
  /** Whether it shows a slow cluster live. Its boxes then stay in place when a client appears. */
  readonly isMoving?: boolean;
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
  /** `joining` and `leaving`: a voter in only one half of a joint configuration (Raft §6). */
  readonly member: "voter" | "learner" | "joining" | "leaving";
  readonly term: number | null;
  readonly votedFor: NodeId | null;
  /** A candidate's votes. `granted` is their number, if not all of the voters are known by name. */
  readonly votes: {
    readonly from: readonly NodeId[];
    readonly needed: number;
    readonly granted?: number;
  } | null;
  /** 1: just reset. 0: about to expire. */
  readonly electionTimer: number | null;
  readonly lastIndex: number | null;
  readonly commitIndex: number | null;
  /** A few words, such as "no trace". */
  readonly note: string | null;
  /** Whether a small box shows its log rather than its note. */
  readonly isLogFirst?: boolean;
  /** Whether it is selected, or the subject of the current step. */
  readonly isFocus: boolean;
  readonly workings?: Workings;
}

/** What changes too quickly to be watched, except on a slow cluster. */
export interface Workings {
  /** The end of its log. */
  readonly log: readonly SceneEntry[];
  /** All timers are drawn to the scale of the longest timeout, so the shortest bar expires first. */
  readonly timer: { readonly leftMs: number; readonly longestMs: number } | null;
  /** The votes that it has received, or the copies of its latest write that a leader knows of. */
  readonly tally: {
    readonly of: "votes" | "copies";
    readonly count: number;
    readonly needed: number;
  } | null;
}

export interface SceneEntry {
  readonly index: number;
  readonly term: number;
  /** Such as `x=1`. Null for bookkeeping. */
  readonly name: string | null;
  readonly stage: "stored" | "committed" | "applied";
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
  readonly perSecond: number | null;
  /** As measured by `from`. */
  readonly roundTripMs?: number | null;
  /** Whether `from` is a leader that replicates its log to `to`. */
  readonly isReplicating?: boolean;
}

/** One side of a partition. */
export interface SceneSide {
  readonly nodes: readonly NodeId[];
  readonly hasQuorum: boolean;
}

/** A message in flight. A null end is the client. */
export interface SceneMessage extends StepMessage {
  /** 0: at the sender. 1: at the receiver. */
  readonly progress: number;
  /** For a place where the label does not fit. */
  readonly shortLabel?: string;
  /** A heartbeat, bookkeeping or a reply to them. It is drawn lightly. */
  readonly isRoutine?: boolean;
}
