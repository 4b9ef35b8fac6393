import type { NodeId } from "@quorate/wire";
import type { EffectiveConfig } from "../config/settings.ts";
import type { RaftDriver } from "../driver/raft-driver.ts";
import type { KvResult } from "../kv/commands/kv-result.ts";
import type { KvStateMachine } from "../kv/kv-state-machine.ts";
import type { Clock } from "../ports/clock.ts";
import type { Random } from "../ports/random.ts";
import type { SnapshotStore } from "../ports/snapshot-store.ts";
import type { Storage } from "../ports/storage.ts";
import type { Log } from "../reports/log.ts";
import type { Meter } from "../reports/meter.ts";
import type { NodeIdentity } from "../reports/node-status.ts";
import type { Telemetry } from "../reports/telemetry.ts";
import type { PortSecurity } from "../security/port-security.ts";
import type { Shortage, Volume } from "../storage/index.ts";
import type { PeerBoot } from "../transport/peer-admission.ts";
import type { TcpTransport } from "../transport/tcp-transport.ts";

/** A node's durable state. */
export interface NodeDirectory extends Storage {
  /** `bootNumber` counts how often a node has started with this directory. */
  readonly identity: { readonly bootNumber: number };
  readonly snapshots: SnapshotStore;
  /** The member addresses that this node was started with. */
  readonly addresses: ReadonlyMap<NodeId, string>;
  /**
   * The recorded identity of the peer's data directory and process, or null if the peer was never
   * recorded.
   */
  peerIdentity(id: NodeId): PeerBoot | null;
  /** Durable when `done` is called. */
  rememberPeer(id: NodeId, peerBoot: PeerBoot, done: () => void): void;
  /**
   * Raises the directory's required store level, which is its data format version. From now on,
   * releases that do not support `level` refuse to open the directory.
   */
  requireStoreLevel(level: number): void;
  /** The highest level that was ever passed to `requireStoreLevel`. */
  readonly requiredLevel: number;
  state(): "ok" | "full";
  /** The exhausted resource that storage is waiting for, or null. */
  shortage(): Shortage | null;
  /** Absent if the free space cannot be measured. */
  readonly volume?: Volume;
  /** Calls `onLost` once if a file is lost beyond repair. No write completes after that. */
  whenLost?(onLost: (loss: string) => void): void;
  /**
   * Reports the loss and repair of the snapshot file. If only that file is lost, `onChange` gets a
   * description of the loss. It gets null once a snapshot at the same or a later index has durably
   * replaced the file. Between the two calls, writes still complete, but the node must not
   * acknowledge them.
   */
  whenSnapshotLost?(onChange: (loss: string | null) => void): void;
}

/** The dependencies that all components of a node share, real or simulated. */
export interface NodeEnvironment {
  readonly config: EffectiveConfig;
  readonly identity: NodeIdentity;
  readonly directory: NodeDirectory;
  readonly store: KvStateMachine;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  /** Wall clock in ms since 1970. Used for display and for certificates' expiry, never for consensus. */
  readonly wallMs: () => number;
  /** The URL that this node advertises to etcd clients. Absent without `etcd-listen`. */
  readonly etcdUrl?: string | undefined;
  /** How long an idle client session lasts. Default: ten minutes. */
  readonly sessionTtlMs?: number | undefined;
  /** Collects metrics. Absent without `http-listen`. */
  readonly meter?: Meter | undefined;
}

/**
 * The lowest-level components of a running node, which the higher-level ones call directly.
 * `NodeAssembly` creates them one by one. A constructor that receives this object may therefore use
 * only the fields that were created before it.
 */
export interface Replica extends NodeEnvironment {
  readonly security: PortSecurity;
  readonly transport: TcpTransport;
  readonly telemetry: Telemetry;
  readonly driver: RaftDriver<KvResult>;
}
