import type { LogIndex, NodeId, RequestId, Term } from "./ids.ts";
import type { Configuration, LogEntry } from "./log-entry.ts";

/** Raft Figure 2, RequestVote RPC. */
export interface RequestVote {
  readonly type: "RequestVote";
  readonly term: Term;
  readonly candidateId: NodeId;
  readonly lastLogIndex: LogIndex;
  readonly lastLogTerm: Term;
  /**
   * The leader requested this election, so voters grant it even if they just heard from the leader
   * (Diss. §4.2.3).
   */
  readonly leadershipTransfer: boolean;
}

export interface RequestVoteReply {
  readonly type: "RequestVoteReply";
  /** The voter's `currentTerm`. */
  readonly term: Term;
  readonly voteGranted: boolean;
}

/** Asks whether a vote would be granted; changes no state on either side (Diss. §9.6). */
export interface PreVote {
  readonly type: "PreVote";
  /** The term that the sender would campaign in: its `currentTerm` + 1. */
  readonly term: Term;
  readonly candidateId: NodeId;
  readonly lastLogIndex: LogIndex;
  readonly lastLogTerm: Term;
}

export interface PreVoteReply {
  readonly type: "PreVoteReply";
  /** The voter's `currentTerm`. */
  readonly term: Term;
  /** The `term` of the {@link PreVote} that this replies to. */
  readonly preVoteTerm: Term;
  readonly voteGranted: boolean;
}

/** Raft Figure 2, AppendEntries RPC; without entries it is the heartbeat. */
export interface AppendEntries {
  readonly type: "AppendEntries";
  readonly term: Term;
  readonly leaderId: NodeId;
  readonly prevLogIndex: LogIndex;
  readonly prevLogTerm: Term;
  readonly entries: readonly LogEntry[];
  readonly leaderCommit: LogIndex;
  /**
   * The leader's latest confirmation round. Followers echo it immediately, and a majority of echoes
   * proves that it was still the leader after the round began (Diss. §6.4).
   */
  readonly round: number;
  /** In a heartbeat: the leader's own log is durable up to here. Raft's rules do not use it. */
  readonly durableIndex?: LogIndex;
}

export interface AppendEntriesReply {
  readonly type: "AppendEntriesReply";
  readonly term: Term;
  /** Whether the log has an entry with term `prevLogTerm` at `prevLogIndex` (Raft §5.3). */
  readonly success: boolean;
  /** The `prevLogIndex` of the request that this replies to. */
  readonly prevLogIndex: LogIndex;
  /** On success, the log matches the leader's and is durable up to this index. 0 on failure. */
  readonly matchIndex: LogIndex;
  /** On failure, the term of the conflicting entry, or null if the log is too short. */
  readonly conflictTerm: Term | null;
  /**
   * On failure, the first index of that term, or the last index + 1 if the log is too short. 0 if
   * the request had a stale term: the reply then carries no information about the log.
   */
  readonly conflictIndex: LogIndex;
  readonly round: number;
  /** The sender's free disk space, only if its next snapshot lacks room. The core ignores it. */
  readonly freeBytes?: number;
}

/** The leader asks a caught-up follower to campaign at once (Diss. §3.10). */
export interface TimeoutNow {
  readonly type: "TimeoutNow";
  readonly term: Term;
  readonly leaderId: NodeId;
}

/** A follower asks the leader for a read index (Diss. §6.4). */
export interface ReadIndex {
  readonly type: "ReadIndex";
  readonly term: Term;
  /** Unique for each attempt, also across restarts of the sender. */
  readonly requestId: RequestId;
}

export interface ReadIndexReply {
  readonly type: "ReadIndexReply";
  readonly term: Term;
  readonly requestId: RequestId;
  /**
   * The index that the follower must apply before serving the read. Null if the sender is not the
   * leader: retry.
   */
  readonly readIndex: LogIndex | null;
}

/**
 * Raft Figure 13, InstallSnapshot RPC: one chunk of a snapshot, starting at offset 0. It also
 * serves as a heartbeat.
 */
export interface InstallSnapshot {
  readonly type: "InstallSnapshot";
  readonly term: Term;
  readonly leaderId: NodeId;
  readonly lastIncludedIndex: LogIndex;
  readonly lastIncludedTerm: Term;
  /** The members at `lastIncludedIndex`. */
  readonly configuration: Configuration;
  /** Log index of `configuration`, or 0 for the bootstrap configuration. */
  readonly configurationIndex: LogIndex;
  /**
   * Distinguishes the sender's file from others with the same index: a transfer can resume only on
   * identical bytes.
   */
  readonly snapshotId: string;
  readonly totalBytes: number;
  readonly offset: number;
  readonly data: Uint8Array;
  /** True for the last chunk. */
  readonly done: boolean;
}

export interface InstallSnapshotReply {
  readonly type: "InstallSnapshotReply";
  readonly term: Term;
  /**
   * Copied from the chunk that this replies to. 0 if that had a stale term: only `term` is then
   * meaningful.
   */
  readonly lastIncludedIndex: LogIndex;
  readonly snapshotId: string;
  /** Offset of the next chunk. All earlier bytes are stored. */
  readonly nextOffset: number;
  /**
   * The follower durably has everything up to `lastIncludedIndex`, from this snapshot or from its
   * log.
   */
  readonly installed: boolean;
}

/** The messages between servers. */
export type RaftMessage =
  | RequestVote
  | RequestVoteReply
  | PreVote
  | PreVoteReply
  | AppendEntries
  | AppendEntriesReply
  | TimeoutNow
  | ReadIndex
  | ReadIndexReply
  | InstallSnapshot
  | InstallSnapshotReply;
