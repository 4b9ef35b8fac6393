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

/** A node's data directory, which holds its durable state. */
export interface NodeDirectory extends Storage {
  /** `bootNumber` counts how often a node has started with this directory. */
  readonly identity: { readonly bootNumber: number };
  readonly snapshots: SnapshotStore;
  /** The member addresses that this node was started with. */
  readonly addresses: ReadonlyMap<NodeId, string>;
  /**
   * What {@link rememberPeer} recorded about the peer: the ids of its data directory and of its
   * process. Null if nothing was recorded.
   */
  peerIdentity(id: NodeId): PeerBoot | null;
  /**
   * Records the ids of the peer's data directory and process. Calls `done` once the record is
   * durable.
   */
  rememberPeer(id: NodeId, peerBoot: PeerBoot, done: () => void): void;
  /**
   * Records that the directory needs store level `level`. From now on, releases that do not support
   * that level refuse to open the directory.
   */
  requireStoreLevel(level: number): void;
  /** The highest level that was ever passed to `requireStoreLevel`. */
  readonly requiredLevel: number;
  state(): "ok" | "full";
  /**
   * The resource, such as disk space, that has run out and is blocking writes. Null if there is
   * none.
   */
  shortage(): Shortage | null;
  /** Reports the disk's free space. Absent if the free space cannot be measured. */
  readonly volume?: Volume;
  /**
   * Registers `onLost`, which is called once if a file is deleted or replaced and the node cannot
   * recreate it. `loss` describes what happened. No write completes after that.
   */
  whenLost?(onLost: (loss: string) => void): void;
  /**
   * Registers a callback for when the snapshot file is lost, but the other files are intact.
   * `onChange` is first called with a description of the loss. It is called again with null once a
   * snapshot at the same or a later index has durably replaced the file. Between the two calls,
   * writes still complete, but the node must not acknowledge them.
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
  /** The URL that this node advertises to etcd clients. Absent unless `etcd-listen` is set. */
  readonly etcdUrl?: string | undefined;
  /** How long an idle client session lasts. Default: ten minutes. */
  readonly sessionTtlMs?: number | undefined;
  /** Collects metrics. Absent unless `http-listen` is set. */
  readonly meter?: Meter | undefined;
}

/**
 * The basic components of a running node, which its other components call directly. `NodeAssembly`
 * fills in the fields one by one, and passes the unfinished object to each component's constructor.
 * So a constructor may use only the components that were created earlier.
 */
export interface Replica extends NodeEnvironment {
  readonly security: PortSecurity;
  readonly transport: TcpTransport;
  readonly telemetry: Telemetry;
  readonly driver: RaftDriver<KvResult>;
}
