import type { AimedFault } from "./aimed-fault.ts";
import type { WaitingStatus } from "./founding.ts";
import type { ClusterId, Incarnation, LogIndex, NodeId, OriginId, Term } from "./ids.ts";
import type { LinkFault } from "./requests/lab/set-faults.ts";

export type Role = "follower" | "preCandidate" | "candidate" | "leader";

/**
 * `staging`: a learner that becomes a voter once it has caught up. `leaving`: not a member of the
 * new configuration during a change.
 */
export type MemberRole = "voter" | "learner" | "staging" | "leaving";

export interface MemberStatus {
  readonly id: NodeId;
  readonly address: string;
  /** Whether it currently votes, in either half of a joint configuration. */
  readonly voter: boolean;
  readonly role: MemberRole;
  /** Present during a change if the member is a new voter, but not an old one. */
  readonly incoming?: true;
  /** Where it serves etcd's API. Absent if it does not, or has not connected since this node started. */
  readonly etcdUrl?: string;
  /** Present on a voter that took another's place automatically, until an operator promotes it. */
  readonly provisional?: true;
}

/** A node's view of one peer. The replication fields are null unless the node is the leader. */
export interface PeerStatus {
  readonly id: NodeId;
  /** Whether this node's outbound connection to the peer is up. */
  readonly connected: boolean;
  readonly matchIndex: LogIndex | null;
  readonly nextIndex: LogIndex | null;
  readonly replication: "probe" | "replicate" | "snapshot" | null;
  /** Entries sent and not yet acknowledged. */
  readonly inFlightEntries: number | null;
  /** Milliseconds since the peer was last heard from, on any connection. */
  readonly lastContactMs: number | null;
  readonly roundTripMs: number | null;
  /**
   * Bytes received and total size of the snapshot being sent to the peer. Null if there is none.
   */
  readonly snapshotOffset: number | null;
  readonly snapshotBytes: number | null;
  /** Catch-up rounds of a staging learner so far (Diss. §4.2.1). */
  readonly catchUpRounds: number | null;
  /** Why the peer refuses this node, with a remedy. Null if no refusal is known. */
  readonly refusal: string | null;
  /** The code of that refusal, such as `wrongIncarnation`. Absent if it is not known. */
  readonly refusalCode?: string;
  /** This node is the leader, and the peer is not keeping up with its log. Absent means false. */
  readonly lagging?: boolean;
  /** Raft messages received from the peer in the last complete second. Null or absent if unknown. */
  readonly receivedPerSecond?: number | null;
}

/**
 * `stalled`: a write is taking longer than an election timeout. `full`: the disk has no room for a
 * write, or for the next snapshot.
 */
export type StorageState = "ok" | "stalled" | "full";

/** A run of consecutive log entries with the same term. */
export interface TermRun {
  readonly term: Term;
  readonly count: number;
}

/** A client that is connected without TLS. */
export interface PlaintextClient {
  /** The name in its hello. */
  readonly name: string;
  readonly address: string;
}

/** How a node protects its connections. */
export interface SecurityStatus {
  /** `plaintext`: it has no certificate. `optional`: it accepts both TLS and plaintext. */
  readonly mode: "plaintext" | "optional" | "required";
  readonly isAuthEnabled: boolean;
  readonly listensBeyondLoopback: boolean;
  /** The id of the CA that signed the node's certificate. Null without one. */
  readonly signer: string | null;
  /** The ids of the CAs that the node trusts. */
  readonly trusted: readonly string[];
  /** In ms since 1970. Null without a certificate. */
  readonly certificateExpiresAtMs: number | null;
  /** The peers that are connected without TLS, in either direction. Empty in mode `plaintext`. */
  readonly plaintextPeers: readonly NodeId[];
  /** The first 16 of `plaintextClientCount`. Empty and 0 in mode `plaintext`. */
  readonly plaintextClients: readonly PlaintextClient[];
  readonly plaintextClientCount: number;
}

/** A node's status. Durations are in ms, sizes in bytes. */
export interface NodeStatus {
  readonly clusterId: ClusterId;
  readonly nodeId: NodeId;
  readonly incarnation: Incarnation;
  readonly bootId: string;
  readonly softwareVersion: string;
  /**
   * The data format that its store has now, or while an upgrade is held, its directory. Null or absent
   * from 0.2.0 and earlier, and without data.
   */
  readonly format?: number | null;
  /** The newest data format that its version supports. Null or absent whenever `format` is. */
  readonly newestFormat?: number | null;
  /** Whether its store keeps its format until an operator finishes the upgrade. Absent means false. */
  readonly isUpgradeHeld?: boolean;
  readonly pid: number;
  readonly uptimeMs: number;
  readonly address: string;
  readonly dataDirectory: string;
  readonly role: Role;
  readonly currentTerm: Term;
  readonly votedFor: NodeId | null;
  readonly leaderId: NodeId | null;
  /** Votes (or pre-votes) granted so far, while a candidate or pre-candidate. */
  readonly votesGranted: number | null;
  readonly commitIndex: LogIndex;
  readonly lastApplied: LogIndex;
  readonly firstLogIndex: LogIndex;
  readonly lastLogIndex: LogIndex;
  readonly lastLogTerm: Term;
  /** Highest index known to be on this node's disk. */
  readonly durableIndex: LogIndex;
  /** The latest entries as runs of terms, oldest first, ending at `lastLogIndex`. */
  readonly logTail: readonly TermRun[];
  readonly revision: number;
  readonly keyCount: number;
  readonly members: readonly MemberStatus[];
  readonly peers: readonly PeerStatus[];
  /** Remaining fraction of the election timeout, from 0 to 1. Null on a leader. */
  readonly electionTimerLeft: number | null;
  readonly electionTimeoutMs: number;
  readonly heartbeatIntervalMs: number;
  readonly clientConnections: number;
  readonly subscribers: number;
  readonly writesApplied: number;
  readonly readsServed: number;
  readonly requestsFailed: number;
  readonly residentBytes: number;
  readonly storageBytes: number;
  /** Median and 99th percentile latency of the last 1,000 persists. Null before the first. */
  readonly persistP50Ms: number | null;
  readonly persistP99Ms: number | null;
  /** Latency from proposal to apply, over this leader's last 1,000 writes. */
  readonly commitP50Ms: number | null;
  readonly commitP99Ms: number | null;
  /** Log index of the current configuration, or 0 for the bootstrap configuration. */
  readonly configurationIndex: LogIndex;
  /** Last index and size of the latest snapshot, or 0 if there is none. */
  readonly snapshotIndex: LogIndex;
  readonly snapshotBytes: number;
  /** Describes the latest snapshot if it failed its check. The node then keeps its log. */
  readonly snapshotFailure?: string | null;
  /** If the node is excluded as a clone or a reverted disk: the reason and the repair. */
  readonly exclusion?: string | null;
  readonly storageState: StorageState;
  /**
   * Describes the resource that storage is waiting for: disk space, a quota or a file descriptor.
   * Null or absent if there is none.
   */
  readonly storageShortage?: string | null;
  /** Which file was deleted or replaced under the node. Its storage is then `stalled` for good. */
  readonly storageLoss?: string | null;
  /** Whether the node has been permanently removed from the cluster, and can be stopped. */
  readonly retired: boolean;
  /** The origin of its lineage. Null or absent if it knows none, or runs 0.1. */
  readonly origin?: OriginId | null;
  /** The lineages that its own has replaced by a restore or recovery, newest first. */
  readonly replaces?: readonly OriginId[];
  /** Present while the node has no data and is not a member. It then reports an empty log. */
  readonly waiting?: WaitingStatus | null;
  /** Number of open client sessions. */
  readonly sessions: number;
  /**
   * Hash of the store at `lastApplied`, equal on all nodes at the same index. Empty if not
   * reported.
   */
  readonly stateHash: string;
  /**
   * Hash of the application at `lastApplied`. Null or absent without an application or a `hash`
   * method.
   */
  readonly applicationHash?: string | null;
  /**
   * A node whose state differs from this node's at the same log index. Null or absent if none is
   * known.
   */
  readonly differsFrom?: NodeId | null;
  /** Size of the current keys and values, as counted against the quota. */
  readonly storeBytes?: number;
  /** The size above which a leader rejects puts. */
  readonly storeMaxBytes?: number;
  /** The oldest revision that can be read. */
  readonly compactRevision?: number;
  /** When the store was at that revision, in ms since 1970. Null if that was not recorded. */
  readonly oldestRevisionAtMs?: number | null;
  /** The memory that history takes. It uses what `storeBytes` leaves of the quota. Null from 0.2. */
  readonly historyBytes?: number | null;
  /**
   * `quota`, `history-bytes` or (0.3.0) `memory` if this node, as the leader, has compacted revisions that
   * `history-ms` would still keep. Otherwise null.
   */
  readonly historyShortenedBy?: string | null;
  readonly leases?: number;
  readonly watches?: number;
  /**
   * When the newest backup was taken that a client has saved from this process, in ms since 1970.
   * Null if there is none. Stale backups do not count.
   */
  readonly lastBackupAtMs?: number | null;
  /** Whether the node accepts {@link SetFaultsRequest}. */
  readonly faultsAllowed: boolean;
  /** Faults injected into the node's links. */
  readonly faults: readonly LinkFault[];
  /** Faults injected by `AimFault`. Its link faults also appear in `faults`. */
  readonly aimedFaults?: readonly AimedFault[];
  /** Null or absent from a node that runs 0.1. */
  readonly security?: SecurityStatus | null;
}
