import type {
  Configuration,
  EntryId,
  InstallSnapshot,
  LogEntry,
  LogIndex,
  NodeId,
  RaftMessage,
  RequestId,
  Term,
} from "@quorate/wire";
import type { OutlineImage } from "./log-outline.ts";

/** Raft Figure 2's persistent state without the log, plus a lower bound on the commit index. */
export interface HardState {
  readonly currentTerm: Term;
  readonly votedFor: NodeId | null;
  /**
   * The commit index when this state was written. It never exceeds the last entry on disk. It may
   * be stale, because a new commit index alone does not cause an immediate write.
   */
  readonly commitIndex: LogIndex;
}

/** What a node finds on its disk when it starts. */
export interface RecoveredState {
  readonly hardState: HardState;
  /**
   * The newest snapshot. If there is none yet, this is a placeholder with index 0, term 0 and the
   * bootstrap configuration.
   */
  readonly snapshot: SnapshotPoint;
  /** The last entry that was compacted. Invariant: its index <= `snapshot.lastIncludedIndex`. */
  readonly beforeFirst: EntryId;
  /**
   * The log, contiguous from `beforeFirst.index + 1`. It never ends before
   * `snapshot.lastIncludedIndex`: if corruption cut the log shorter than that, it is reset to start
   * right after the snapshot. With an `outline`, this is only the end of the log, which includes
   * every entry after `hardState.commitIndex`.
   */
  readonly entries: readonly LogEntry[];
  /** Describes the whole log, if that is too long for memory. */
  readonly outline?: OutlineImage;
  /**
   * If corruption has truncated the log, the id of the last entry from before the truncation;
   * otherwise null. This node may have acknowledged the entries that it lost. So until its log has
   * caught up with that entry, the node does not campaign, and votes only for candidates whose logs
   * are at least as up to date as that entry. This keeps the election restriction of Raft §5.4.1.
   */
  readonly voteFloor: EntryId | null;
}

/** The last entry that a snapshot replaces, and the members at that point (Raft §7). */
export interface SnapshotPoint {
  readonly lastIncludedIndex: LogIndex;
  readonly lastIncludedTerm: Term;
  readonly configuration: Configuration;
  /** The log index at which `configuration` was appended; 0 for the bootstrap configuration. */
  readonly configurationIndex: LogIndex;
}

/** Replaces the start of the log with a snapshot, atomically with the rest of a batch. */
export interface SnapshotSwitch {
  /** The snapshot to switch to. Its file is complete and durable. */
  readonly point: SnapshotPoint;
  /**
   * The last entry to delete, just before the log's new first entry. Later entries are kept for
   * slow followers.
   */
  readonly beforeFirst: EntryId;
  /** False if the log conflicts with the snapshot or ends before it, and is discarded entirely. */
  readonly keepsLog: boolean;
}

/**
 * One atomic, durable write. It first switches to the new snapshot, if any, and then stores the
 * hard state and the entries.
 */
export interface PersistBatch {
  /** 1, 2, 3, … within a process. At most one batch is in flight. */
  readonly sequence: number;
  /** Null: unchanged. */
  readonly hardState: HardState | null;
  /** Replace whatever the log holds from `entries[0].index` on. Empty: the log is unchanged. */
  readonly entries: readonly LogEntry[];
  /** Absent: no snapshot was taken or received. */
  readonly snapshot?: SnapshotSwitch;
  /**
   * Tells storage to delete {@link RecoveredState.voteFloor}. Set once the log has caught up with
   * the entries that it lost to corruption.
   */
  readonly clearsVoteFloor?: true;
}

/**
 * A received snapshot chunk. The driver, which performs the Raft core's I/O, must store the chunk
 * and then notify the core.
 */
export interface SnapshotChunk {
  readonly from: NodeId;
  readonly message: InstallSnapshot;
}

/** A follower's acknowledgement of how many bytes of a snapshot it has stored. */
export interface SnapshotAck {
  readonly from: NodeId;
  readonly snapshotId: string;
  readonly nextOffset: number;
}

/** A request for durable entries that are no longer in memory. */
export interface LogRead {
  /** The follower that needs them, or null for this server's state machine. */
  readonly reader: NodeId | null;
  readonly fromIndex: LogIndex;
  readonly toIndex: LogIndex;
}

export interface Envelope {
  readonly to: NodeId;
  readonly message: RaftMessage;
}

/**
 * A message that must wait for a disk write, such as a granted vote or an acknowledgement of
 * entries.
 */
export interface DeferredEnvelope extends Envelope {
  /**
   * Send only after the batch with this sequence is durable. That batch is already in flight, or is
   * part of this output.
   */
  readonly afterSequence: number;
}

/**
 * A read that may be answered once the state machine has applied `readIndex` (Raft dissertation
 * §6.4).
 */
export interface ReadState {
  readonly requestId: RequestId;
  readonly readIndex: LogIndex;
}

/** Everything that the driver must do after a step of the core. README.md has the rules. */
export interface Output {
  /** May be sent at once, before anything in this output is persisted (Raft dissertation §10.2.1). */
  readonly messages: readonly Envelope[];
  readonly messagesAfterPersist: readonly DeferredEnvelope[];
  /** Make this durable, then call `persisted(sequence)`. */
  readonly persist: PersistBatch | null;
  /** Apply these in order, each once. If more committed entries remain, `hasOutput` stays true. */
  readonly committedEntries: readonly LogEntry[];
  readonly readStates: readonly ReadState[];
  /** Reads to retry, because the leader has changed, is unknown or is stuck. */
  readonly abortedReads: readonly RequestId[];
  /**
   * A snapshot that was received from the leader. Load it into the state machine before applying
   * anything else.
   */
  readonly installed: SnapshotPoint | null;
  /** Chunks to store. Then call `snapshotChunkStored`, or `snapshotReceived` for the last one. */
  readonly snapshotChunks: readonly SnapshotChunk[];
  /** Followers that need compacted entries, and must be sent the latest snapshot. */
  readonly snapshotsToSend: readonly NodeId[];
  /** The offsets that those followers have acknowledged. */
  readonly snapshotAcks: readonly SnapshotAck[];
  /** Entries to read from disk. Answer each request with one call of `entriesRead`. */
  readonly logReads: readonly LogRead[];
}
