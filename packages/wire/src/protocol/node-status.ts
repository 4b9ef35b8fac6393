import type { AimedFault } from "./aimed-fault.ts";
import type { ClusterId, Incarnation, LogIndex, NodeId, Term } from "./ids.ts";
import type { LinkFault } from "./requests/set-faults.ts";

export type Role = "follower" | "preCandidate" | "candidate" | "leader";

/** `staging`: a learner that becomes a voter once it has caught up. `leaving`: not a member of
 *  the configuration that is being changed to. */
export type MemberRole = "voter" | "learner" | "staging" | "leaving";

export interface MemberStatus {
  readonly id: NodeId;
  readonly address: string;
  /** Whether it votes now: in either half of a joint configuration. */
  readonly voter: boolean;
  readonly role: MemberRole;
  /** During a change: it is among the new voters, and not among the old. Absent: it is not so. */
  readonly incoming?: true;
}

/** What a leader knows of one peer, or (all but `connected` null) what any other node knows. */
export interface PeerStatus {
  readonly id: NodeId;
  /** Whether this node's own connection to the peer is up. */
  readonly connected: boolean;
  readonly matchIndex: LogIndex | null;
  readonly nextIndex: LogIndex | null;
  readonly replication: "probe" | "replicate" | "snapshot" | null;
  /** Entries sent and not yet acknowledged. */
  readonly inFlightEntries: number | null;
  /** Milliseconds since the peer was last heard from, on any connection. */
  readonly lastContactMs: number | null;
  readonly roundTripMs: number | null;
  /** Of the snapshot that is sent to it: what it has, and the whole. Null: none is sent. */
  readonly snapshotOffset: number | null;
  readonly snapshotBytes: number | null;
  /** Rounds of catching up that a staging learner has had (Diss. §4.2.1). */
  readonly catchUpRounds: number | null;
  /** Why the peer refuses this node, and what helps; null: it does not, as far as is known. */
  readonly refusal: string | null;
  /** This node leads, and the peer is not keeping up with its log. Absent: false. */
  readonly lagging?: boolean;
}

/** `stalled`: a write takes longer than an election may. `full`: it waits for space. */
export type StorageState = "ok" | "stalled" | "full";

/** A run of neighbouring log entries of one term. */
export interface TermRun {
  readonly term: Term;
  readonly count: number;
}

/** Everything that a node reports about itself. Durations in ms, sizes in bytes. */
export interface NodeStatus {
  readonly clusterId: ClusterId;
  readonly nodeId: NodeId;
  readonly incarnation: Incarnation;
  readonly bootId: string;
  readonly softwareVersion: string;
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
  /** The newest entries as runs of terms, oldest first, ending at `lastLogIndex`. */
  readonly logTail: readonly TermRun[];
  readonly revision: number;
  readonly keyCount: number;
  readonly members: readonly MemberStatus[];
  readonly peers: readonly PeerStatus[];
  /** Part of the election timeout that is left: 0 to 1; null on a leader. */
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
  /** Of the last 1,000 persists: median and 99th percentile until durable; null before the first. */
  readonly persistP50Ms: number | null;
  readonly persistP99Ms: number | null;
  /** Of the last 1,000 writes at this leader: from proposal to applied. */
  readonly commitP50Ms: number | null;
  readonly commitP99Ms: number | null;
  /** Names the configuration in force: the index of its entry; 0: the one of the bootstrap. */
  readonly configurationIndex: LogIndex;
  /** Last index of the newest snapshot, and its size; 0: there is none. */
  readonly snapshotIndex: LogIndex;
  readonly snapshotBytes: number;
  readonly storageState: StorageState;
  /**
   * What its disk waits for, in words: space, a quota, a file descriptor. Null or absent: nothing.
   */
  readonly storageShortage?: string | null;
  /** Whether it is a member no more, for ever: it may be stopped. */
  readonly retired: boolean;
  /** Sessions that are open in the store. */
  readonly sessions: number;
  /** Of the store at `lastApplied`: equal on all nodes that have applied as much; "": not told. */
  readonly stateHash: string;
  /** Of the application at `lastApplied`. Null or absent: there is none, or it has no `hash` method. */
  readonly applicationHash?: string | null;
  /** Whose state this node's is not, at the same entry of the log; null or absent: none is known. */
  readonly differsFrom?: NodeId | null;
  /** Bytes of keys and values, older ones that can still be read included. */
  readonly storeBytes?: number;
  /** With more a leader refuses puts. */
  readonly storeMaxBytes?: number;
  /** The oldest revision that can be read. */
  readonly compactRevision?: number;
  readonly leases?: number;
  readonly watches?: number;
  /** Whether the node obeys {@link SetFaultsRequest}. */
  readonly faultsAllowed: boolean;
  /** Faults that were set on its lines. */
  readonly faults: readonly LinkFault[];
  /** Those of `AimFault`. Its weak lines are among `faults` too. */
  readonly aimedFaults?: readonly AimedFault[];
}
