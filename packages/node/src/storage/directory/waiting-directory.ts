import type {
  Configuration,
  EntryId,
  Incarnation,
  MemberAddress,
  NodeId,
  OriginId,
  Reservation,
} from "@quorate/wire";
import type { PeerIdentity } from "../contracts/thread-messages.ts";

/**
 * Rows of the `peers` table. Each row holds a peer's node id, and the identity that the peer sent
 * when it last connected.
 */
export type PeerRows = readonly (readonly [NodeId, PeerIdentity])[];

/** What a node keeps across restarts while it has no data and waits to create or join a cluster. */
export interface WaitingRecord {
  /** The unique id that the node's data directory will have. */
  readonly incarnation: Incarnation;
  /**
   * Six hexadecimal digits. If the node joins an existing cluster, it appends them to its name to
   * form a new member id, such as `n1.3fa9c2`.
   */
  readonly suffix: string;
  /**
   * Before a new cluster is bootstrapped, each initial member must promise to take part. These are
   * this node's promises, newest first. There is at most one for each proposed cluster.
   */
  readonly reservations: readonly Reservation[];
}

/** The state with which a restored cluster begins. It is a snapshot that ends at `index` and `term`. */
export interface InitialState extends EntryId {
  /** The unique id of the restored cluster. */
  readonly origin: OriginId;
  readonly stateHash: string;
}

/**
 * Temporary disk storage for the state that is uploaded to this node during a restore. The state
 * stays staged here until the node becomes a member of the restored cluster.
 */
export interface RestoreStaging {
  /** The uploaded state that is durably on disk, or null if there is none. */
  readonly state: InitialState | null;
  /**
   * Replaces the staged state, which is durable when the promise resolves. Calls must not overlap.
   * The caller may reuse a chunk's buffer as soon as the next chunk is requested.
   */
  write(
    state: InitialState,
    chunks: Iterable<Uint8Array>,
    /** Runs after the last chunk. If it rejects, nothing is staged. */
    verify?: () => Promise<void>,
  ): Promise<void>;
}

/** The initial contents of the data directory that a node creates when it becomes a member. */
export interface DirectoryPlan {
  readonly nodeId: NodeId;
  readonly incarnation: Incarnation;
  readonly configuration: Configuration;
  /** The node replaces a learner, and must not request promotion to voter. */
  readonly staysLearner: boolean;
  /**
   * Set when the cluster is recovered from a loss of quorum: the rows of the `peers` table to copy
   * from the node's old data directory.
   */
  readonly peers?: PeerRows;
  /**
   * Set when the cluster is restored from a backup: the uploaded state, and the addresses of the
   * new cluster's initial members.
   */
  readonly restored?: InitialState & { readonly addresses: readonly MemberAddress[] };
}

/**
 * The data directory of a node that has no data yet, and waits to create or join a cluster. The
 * directory is locked against other processes. Each write is durable when the method returns, and
 * throws if it fails.
 */
export interface WaitingDirectory {
  /** Null at the first start. */
  readonly record: WaitingRecord | null;
  /** Holds the uploaded state if the cluster is being restored from a backup. */
  readonly stage: RestoreStaging;
  /**
   * Whether the directory's path now leads to a different directory, for example because a volume
   * was mounted over it after the node started.
   */
  isCovered(): boolean;
  save(record: WaitingRecord): void;
  /** Atomically turns this directory into a member's data directory with the contents in `plan`. */
  create(plan: DirectoryPlan): void;
}
