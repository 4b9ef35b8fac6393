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

/** Rows of the table of peers. */
export type PeerRows = readonly (readonly [NodeId, PeerIdentity])[];

/** What a node without data keeps across restarts. */
export interface WaitingRecord {
  /** The incarnation (unique id) that the node's data directory will have. */
  readonly incarnation: Incarnation;
  /** Six hexadecimal digits, which the node appends to its name if it joins an existing cluster. */
  readonly suffix: string;
  /**
   * Each reservation records that the node has agreed to be an initial member of a planned cluster.
   * Newest first, at most one per plan.
   */
  readonly reservations: readonly Reservation[];
}

/** The state with which a restored cluster begins. It is a snapshot that ends at `index` and `term`. */
export interface InitialState extends EntryId {
  /** The unique id of the restored cluster. */
  readonly origin: OriginId;
  readonly stateHash: string;
}

/** Stages a restore's initial state, from the end of the upload until the node becomes a member. */
export interface RestoreStaging {
  /** The durable state, or null. */
  readonly state: InitialState | null;
  /**
   * Replaces the state. It is durable when the promise resolves. Calls must not overlap, and each
   * chunk is valid until the next is asked for.
   */
  write(
    state: InitialState,
    chunks: Iterable<Uint8Array>,
    /** Runs after the last chunk. If it rejects, nothing is staged. */
    verify?: () => Promise<void>,
  ): Promise<void>;
}

/** The first contents of a member's data directory. */
export interface DirectoryPlan {
  readonly nodeId: NodeId;
  readonly incarnation: Incarnation;
  readonly configuration: Configuration;
  /** The node replaces a learner, and must not request promotion to voter. */
  readonly staysLearner: boolean;
  /** For a recovery: the rows of the `peers` table to carry over from the old cluster's directory. */
  readonly peers?: PeerRows;
  /** For a restore: the staged state, and the addresses of the new cluster's initial members. */
  readonly restored?: InitialState & { readonly addresses: readonly MemberAddress[] };
}

/** The locked directory of a node that has no data yet. Its writes are durable on return, or throw. */
export interface WaitingDirectory {
  /** Null at the first start. */
  readonly record: WaitingRecord | null;
  readonly stage: RestoreStaging;
  /** Whether its path leads to another directory by now, such as a volume that was mounted late. */
  isCovered(): boolean;
  save(record: WaitingRecord): void;
  /** Turns it into a member's directory, atomically. */
  create(plan: DirectoryPlan): void;
}
