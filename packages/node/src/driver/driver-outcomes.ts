import type { LogEntry, LogIndex, NodeId, RaftMessage, Term } from "@quorate/wire";
import type { SnapshotName } from "../ports/snapshot-store.ts";
import type { ChangeRefusal, PersistBatch, RaftView } from "../raft/index.ts";

/**
 * The outcome of a proposal.
 * - `applied`: committed and applied on this node, with the state machine's result.
 * - `notApplied`: it can never be committed, so it is safe to retry.
 * - `unknown`: it may or may not be applied later.
 */
export type ProposalOutcome<Result> =
  | {
      readonly kind: "applied";
      readonly index: LogIndex;
      readonly term: Term;
      readonly result: Result;
    }
  | {
      readonly kind: "notApplied";
      readonly code:
        | "notLeader"
        | "noLeader"
        | "transferring"
        | "overloaded"
        | "proposalDropped"
        | "stopping";
      readonly leaderId: NodeId | null;
    }
  | {
      readonly kind: "unknown";
      readonly code: "leadershipLost" | "stopping";
      readonly leaderId: NodeId | null;
    };

/**
 * The outcome of a membership change.
 * - `applied`: the configuration entry is committed. If it holds a joint configuration, the current
 * leader or a later one completes the change (Raft §6).
 * - `refused`: nothing has changed.
 */
export type ChangeOutcome = ProposalOutcome<null> | ChangeRefusal;

/**
 * The outcome of a linearizable read request. `ready` means that the state machine contains every
 * write that was acknowledged before the request (Diss. §6.4): `appliedIndex` has reached
 * `readIndex`. The read may be served from this state or any later one.
 */
export type ReadOutcome =
  | { readonly kind: "ready"; readonly readIndex: LogIndex; readonly appliedIndex: LogIndex }
  | {
      readonly kind: "failed";
      readonly code: "noLeader" | "leadershipLost" | "stopping";
      /** An explanation of the failure. Present only if `code` alone would be misleading. */
      readonly message?: string;
      readonly leaderId: NodeId | null;
    };

/**
 * The outcome of a leadership transfer (Diss. §3.10). `moved` means that this node has learned that
 * another node leads a later term.
 */
export type TransferOutcome =
  | { readonly kind: "moved"; readonly leaderId: NodeId; readonly term: Term }
  | {
      readonly kind: "failed";
      readonly code: "notLeader" | "noLeader" | "transferFailed" | "stopping";
      readonly leaderId: NodeId | null;
      readonly reason: string;
    };

/** The size and duration of a snapshot operation. */
export interface SnapshotWork {
  readonly bytes: number;
  readonly durationMs: number;
}

/** Progress of a long operation, in bytes. */
export interface ByteProgress {
  readonly bytes: number;
  readonly totalBytes: number;
}

/** The state of a node's snapshots. */
export interface SnapshotStatus {
  /** Last index and size of the durable snapshot; 0 if there is none. */
  readonly index: LogIndex;
  readonly bytes: number;
  /** Index of the snapshot that is being written, or null. */
  readonly takingIndex: LogIndex | null;
  /** For each follower that is receiving a snapshot, how much it has stored. */
  readonly sending: ReadonlyMap<NodeId, ByteProgress>;
  readonly receiving: (ByteProgress & { readonly from: NodeId; readonly index: LogIndex }) | null;
  /** The snapshot that is being loaded into the state machine, from a leader or at startup. */
  readonly installing: (ByteProgress & { readonly index: LogIndex }) | null;
  /** If the latest snapshot failed verification, the reason. The log was then not compacted. */
  readonly failure?: string | null;
}

/**
 * Hooks for events and metrics. The driver, which runs the Raft core and performs its I/O, calls
 * them synchronously, so they must be fast.
 */
export interface DriverObserver<Result = unknown> {
  /**
   * Called each time the driver has advanced the Raft core by one step. `before` is the core's
   * state after the previous step, and `after` is its state now.
   */
  onStep?(before: RaftView, after: RaftView): void;
  onMessageReceived?(from: NodeId, message: RaftMessage): void;
  /** Called before the message is handed to the transport. */
  onMessageSent?(to: NodeId, message: RaftMessage): void;
  /** `batch` is durable, `durationMs` after it was handed to the storage. */
  onPersisted?(batch: PersistBatch, durationMs: number): void;
  /** `entry` has been applied; the result is null for a noop or configuration. */
  onApplied?(entry: LogEntry, result: Result | null): void;
  /**
   * A large entry is being applied over several event loop iterations, and one more part of it is
   * done.
   */
  onAppliedPart?(): void;
  /** This node's own snapshot is durable, and the log up to it may be compacted (Raft §7). */
  onSnapshotTaken?(name: SnapshotName, work: SnapshotWork): void;
  /** A leader's snapshot has become this node's state. */
  onSnapshotInstalled?(name: SnapshotName, work: SnapshotWork): void;
  /** This node has started sending a snapshot of `totalBytes` to a follower. */
  onSnapshotSending?(to: NodeId, name: SnapshotName, totalBytes: number): void;
  /** The snapshot from `from` failed verification, and will be sent again. */
  onSnapshotDamaged?(from: NodeId, name: SnapshotName): void;
  /**
   * A snapshot failed verification, so the log was not compacted. `failure` is the reason, worded
   * for use inside a longer message.
   */
  onSnapshotRejected?(name: SnapshotName, failure: string): void;
  /** An entry that is no longer in memory could not be read from disk. Called for each attempt. */
  onEntryUnreadable?(index: LogIndex, error: Error): void;
  onPeerConnected?(peer: NodeId): void;
  onPeerDown?(peer: NodeId, wasConnectionRefused: boolean): void;
}
