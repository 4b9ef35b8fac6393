import type { Configuration, NodeId } from "@quorate/wire";
import type { StoreLimits } from "../../kv/store-limits.ts";
import type { RaftConfig } from "../../raft/index.ts";
import type { LinkLimit } from "../network/sim-links.ts";
import type { NetworkFaults } from "../network/sim-network.ts";
import type { DiskSpeed } from "../disk/sim-storage.ts";
import type { SnapshotSettings } from "../machine/snapshot-settings.ts";
import type { StreamFaults } from "../network/stream-faults.ts";

/** What every run may suffer. Each seed switches about half of them on (swarm testing). */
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

/** What a run over streams of bytes may suffer beside them. */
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

export type Fault = (typeof COMMON_FAULTS)[number] | (typeof STREAM_FAULTS)[number];
export const FAULTS: readonly Fault[] = [...COMMON_FAULTS, ...STREAM_FAULTS];

/** What carries the messages of a run. `thin`: streams over links of limited bandwidth. */
export type Fabric = "messages" | "streams" | "thin";

/** What the nodes of a run keep their logs in: a model of a database, or real ones. */
export type StorageKind = "model" | "sqlite";

/** How the store of etcd's kind is used. */
export interface StoreSettings {
  /** How much it remembers. */
  readonly limits: StoreLimits;
  /** Clients that use it as etcd's clients do. */
  readonly userCount: number;
}

/** Which links are thin: both directions of every node, one direction of each, or those of one machine. */
export const THIN_LINK_SHAPES = ["all", "uplinks", "downlinks", "oneNode", "client"] as const;

export interface ThinLinks extends LinkLimit {
  readonly shape: (typeof THIN_LINK_SHAPES)[number];
}

/** Everything that a seed decides before the run begins. Times in simulated units. */
export interface SimulationPlan {
  readonly configuration: Configuration;
  readonly tickIntervalMs: number;
  readonly raft: Omit<RaftConfig, "nodeId">;
  readonly faults: ReadonlySet<Fault>;
  readonly network: NetworkFaults;
  /** Of a run over streams of bytes; null: over whole messages. */
  readonly streams: StreamFaults | null;
  /** Null: machines have unlimited bandwidth. */
  readonly thinLinks: ThinLinks | null;
  readonly disk: DiskSpeed;
  /** Mean time that a turn of a node's loop takes: messages and reads come before it applies. */
  readonly turnMeanUs: number;
  /** Mean time between two faults that the injector causes. */
  readonly faultGapMeanUs: number;
  readonly crashDuringSyncChance: number;
  readonly snapshots: SnapshotSettings;
  /** At the end a server is sent a snapshot that its own log contradicts. */
  readonly meetsSnapshots: boolean;
  /** Mean time between two changes of members that the operator asks for; null: none. */
  readonly changeGapMeanUs: number | null;
  readonly clientCount: number;
  /** Clients with sessions. */
  readonly sessionCount: number;
  /** How long a session lasts that the client library lets fall silent. */
  readonly sessionTtlMs: number;
  /** What is done that the first release cannot; null: nothing. */
  readonly store: StoreSettings | null;
  readonly keyCount: number;
  /** Values are at least this long: what makes a snapshot take its time. */
  readonly valueBytes: number;
  /** Mean time between an answer and the next request of a client. */
  readonly thinkMeanUs: number;
  readonly readChance: number;
  /** After this share of all writes somebody reads at once what was written. */
  readonly promptReadShare: number;
  /** How likely a client proposes what is no command. */
  readonly nonsenseChance: number;
  readonly requestTimeoutUs: number;
  /** How long faults go on. */
  readonly safetyUs: number;
  /** The nodes keep their logs in real databases, instead of in a model of them. */
  readonly usesSqlite: boolean;
}

/** The ids of a new cluster. */
export function nodeNames(count: number): NodeId[] {
  return Array.from({ length: count }, (_, offset) => `n${offset + 1}`);
}
