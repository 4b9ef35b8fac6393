import type { Configuration, NodeId } from "@quorate/wire";
import type { StoreLimits } from "@quorate/node/internal/kv/state/store-limits";
import type { RaftConfig } from "@quorate/node/internal/raft/index";
import type { LinkLimit } from "../network/sim-links.ts";
import type { NetworkFaults } from "../network/sim-network.ts";
import type { DiskSpeed } from "../disk/sim-storage.ts";
import type { SnapshotSettings } from "../machine/node-settings.ts";
import type { StreamFaults } from "../network/stream-faults.ts";

/**
 * Faults that can occur in any run. Each seed enables a random subset of about half of them, a
 * technique known as swarm testing.
 * - `bridge` splits the cluster into two sides, and leaves one node that can reach both.
 * - `transfer` transfers leadership.
 * - `peerDown` notifies other nodes when a node crashes.
 * - `damage` corrupts the log or snapshot of a crashed node.
 */
export const COMMON_FAULTS = [
  "crash",
  "crashDuringSync",
  "powerCut",
  "pause",
  "partition",
  "oneWayPartition",
  "bridge",
  "isolateLeader",
  "crashLeader",
  "transfer",
  "drop",
  "duplicate",
  "reorder",
  "replay",
  "longDelay",
  "slowDisk",
  "clockDrift",
  "peerDown",
  "damage",
  "snapshotDamage",
  "tornWrite",
  "diskFull",
  "diskStall",
  "syncFailure",
  "readOnlyDisk",
  "wipe",
  "clockJump",
  "clockStall",
  "longPause",
] as const;

/**
 * Additional faults for runs that simulate the network as byte streams.
 * - `oddRead` splits received data at unusual boundaries.
 * - `smallWindow` shrinks the TCP window.
 * - `resetAfterCut` resets connections after a network partition.
 * - `clientCut` partitions a client from some or all nodes.
 * - `strangers` floods a node with connections that never send a handshake.
 */
export const STREAM_FAULTS = [
  "streamReset",
  "oddRead",
  "slowReader",
  "smallWindow",
  "halfOpen",
  "resetAfterCut",
  "clientPause",
  "clientCut",
  "strangers",
] as const;

/**
 * Election faults, which only a few runs enable. `plainElections` turns pre-vote off. It counts as
 * a fault because such elections disrupt leaders.
 */
export const ELECTION_FAULTS = ["plainElections", "earlyTimeout"] as const;

/**
 * Faults that outlast the phase in which the others are injected.
 * - `lasting` leaves a minority sick while the majority must serve.
 * - `rollingChange` restarts members with other settings.
 */
export const LONG_FAULTS = ["lasting", "rollingChange"] as const;

/**
 * Faults that strike at random, and are then staged once more in a healthy cluster.
 * - `snapshotRot` corrupts the snapshot file of a running node.
 * - `memberChurn` changes members often, and loses a leader's change. It needs byte streams,
 *   because only they have the real admission of peers.
 */
export const STAGED_FAULTS = ["snapshotRot", "memberChurn"] as const;

/** `wallSkew` sets one machine's wall clock ahead or behind, again and again. */
export const WALL_CLOCK_FAULTS = ["wallSkew"] as const;

export type Fault = (
  | typeof COMMON_FAULTS
  | typeof STREAM_FAULTS
  | typeof ELECTION_FAULTS
  | typeof LONG_FAULTS
  | typeof STAGED_FAULTS
  | typeof WALL_CLOCK_FAULTS
)[number];
export const FAULTS: readonly Fault[] = [
  ...COMMON_FAULTS,
  ...STREAM_FAULTS,
  ...ELECTION_FAULTS,
  ...LONG_FAULTS,
  ...STAGED_FAULTS,
  ...WALL_CLOCK_FAULTS,
];

/** The network model: whole messages, byte streams, or `thin` (byte streams with limited bandwidth). */
export type Fabric = "messages" | "streams" | "thin";

/** Where the nodes store their logs: in simulated storage (`model`), or in real SQLite databases. */
export type StorageKind = "model" | "sqlite";

/**
 * Settings for runs that exercise the store's etcd-style features, such as transactions, watches
 * and leases.
 */
export interface StoreSettings {
  /** How much history the store retains. */
  readonly limits: StoreLimits;
  /** The number of simulated clients that use these features. */
  readonly userCount: number;
  /** The only node that advertises the etcd API. Default: none. */
  readonly etcdNodeId?: NodeId | undefined;
}

/**
 * Which links have limited bandwidth:
 * - `all`: every node's, in both directions.
 * - `uplinks` or `downlinks`: every node's, in that direction only.
 * - `oneNode`: only those of one node.
 * - `client`: only the client's.
 */
export const BANDWIDTH_LIMIT_SCOPES = ["all", "uplinks", "downlinks", "oneNode", "client"] as const;

export interface BandwidthLimits extends LinkLimit {
  /** Which links are limited. */
  readonly scope: (typeof BANDWIDTH_LIMIT_SCOPES)[number];
}

/** Everything that a seed determines before the run begins. All times are simulated. */
export interface SimulationPlan {
  readonly configuration: Configuration;
  readonly tickIntervalMs: number;
  readonly raft: Omit<RaftConfig, "nodeId">;
  readonly faults: ReadonlySet<Fault>;
  readonly network: NetworkFaults;
  /** Null if the run uses whole messages instead of byte streams. */
  readonly streamFaults: StreamFaults | null;
  /** Limits on the bandwidth of the network links. Null if it is unlimited. */
  readonly bandwidthLimits: BandwidthLimits | null;
  readonly disk: DiskSpeed;
  /**
   * Mean duration of an event loop iteration. This is the window in which messages and reads can
   * arrive before the node applies newly committed entries.
   */
  readonly loopIterationMeanUs: number;
  /** Mean interval between injected faults. */
  readonly faultGapMeanUs: number;
  readonly crashDuringSyncChance: number;
  readonly snapshots: SnapshotSettings;
  /** Whether the run ends by sending a server a snapshot that conflicts with its log. */
  readonly hasSnapshotConflict: boolean;
  /** Mean interval between membership changes. Null if the membership never changes. */
  readonly membershipChangeGapMeanUs: number | null;
  readonly clientCount: number;
  /** The number of clients that use sessions. */
  readonly sessionCount: number;
  /** TTL of the client library's sessions. */
  readonly sessionTtlMs: number;
  /**
   * Settings for the etcd-style store features above level 1; null if the run does not
   * use them.
   */
  readonly store: StoreSettings | null;
  readonly keyCount: number;
  /** Minimum size of a value. Larger values make snapshots take longer. */
  readonly valueBytes: number;
  /** Mean time between a reply and the client's next request. */
  readonly thinkTimeMeanUs: number;
  readonly readChance: number;
  /** Share of writes that are read back as soon as they are acknowledged. */
  readonly readBackShare: number;
  /** Probability that a client proposes an invalid command. */
  readonly invalidCommandChance: number;
  readonly requestTimeoutUs: number;
  /** Duration of the fault phase. */
  readonly faultPhaseUs: number;
  /** Whether the nodes store their logs in real SQLite databases instead of simulated storage. */
  readonly usesSqlite: boolean;
}

/** The node ids of a new cluster: n1, n2, and so on. */
export function nodeNames(count: number): NodeId[] {
  return Array.from({ length: count }, (_, offset) => `n${offset + 1}`);
}
