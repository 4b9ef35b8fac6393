import type { HelloRefused, NodeId } from "@quorate/wire";
import type { NetworkStack } from "@quorate/wire/net";
import type { Policy } from "../service/request-context.ts";
import type { DriverObserver } from "../driver/driver-outcomes.ts";
import type { CreateCore } from "../driver/raft-driver.ts";
import type { Endings } from "../faults/aimed-faults.ts";
import type { KvResult } from "../kv/commands/kv-result.ts";
import type { KvStateMachine } from "../kv/kv-state-machine.ts";
import type { StoreLimits } from "../kv/store-limits.ts";
import type { Clock } from "../ports/clock.ts";
import type { Random } from "../ports/random.ts";
import type { SnapshotStore } from "../ports/snapshot-store.ts";
import type { Storage } from "../ports/storage.ts";
import type { RaftConfig } from "../raft/index.ts";
import type { Log } from "../reports/log.ts";
import type { NodeIdentity } from "../reports/node-status.ts";
import type { Shortage } from "../storage/index.ts";
import type { NodeTrace } from "../trace/node-trace.ts";
import type { PeerStart } from "../transport/peer-admission.ts";
import type { PeerLinkLimits } from "../transport/peer-link.ts";
import type { FailureBoundary } from "./failure-boundary.ts";

/** A peer has refused a connection of this node. */
export interface PeerRefusal {
  readonly peer: NodeId;
  readonly refusal: HelloRefused;
  /** Whether this node knows the origin of its own history. */
  readonly hasOrigin: boolean;
}

/** What a node keeps on disk. */
export interface NodeDirectory extends Storage {
  /** Counts the starts of the directory. */
  readonly identity: { readonly bootNumber: number };
  readonly snapshots: SnapshotStore;
  /** Where members are reached, as far as this node was told when it was started. */
  readonly addresses: ReadonlyMap<NodeId, string>;
  /** Null: it was never remembered. */
  peerIdentity(id: NodeId): PeerStart | null;
  /** Durable when `done` is called. */
  rememberPeer(id: NodeId, start: PeerStart, done: () => void): void;
  /** From now on, releases without this level of the store refuse to open the directory. */
  requireStoreLevel(level: number): void;
  state(): "ok" | "full";
  /** What something waits for that the machine has none of now; null: for nothing. */
  shortage(): Shortage | null;
}

/** Sockets of a node's port, and when they are given up. */
export interface PortLimits {
  /** Sockets at once, of peers, clients and strangers. */
  readonly connectionsMax: number;
  /** A socket without a hello is closed after this. */
  readonly helloTimeoutMs: number;
  /** A client that was not heard, or has not read its answers, for `silenceMs` is let go. */
  readonly keepAlive: { readonly intervalMs: number; readonly silenceMs: number };
}

export const PORT_LIMITS: PortLimits = {
  connectionsMax: 4096,
  helloTimeoutMs: 5000,
  keepAlive: { intervalMs: 2000, silenceMs: 10_000 },
};

export interface NodeAssemblyOptions {
  /** Default: every caller may do everything. */
  readonly policy?: Policy | undefined;
  readonly identity: NodeIdentity;
  readonly directory: NodeDirectory;
  readonly store: KvStateMachine;
  /** The store has the state of the directory's snapshot already. Default: it is empty. */
  readonly isRestored?: boolean;
  readonly raft: RaftConfig;
  readonly tickIntervalMs: number;
  readonly snapshotLogBytes: number;
  readonly snapshotSendBytesPerSecond: number;
  /** Default: the driver's. */
  readonly snapshotPieceMaxBytes?: number;
  /** How long clients' sessions last in which nothing happens. Default: ten minutes. */
  readonly sessionTtlMs?: number;
  /** Default: {@link STORE_LIMITS}. */
  readonly storeLimits?: StoreLimits;
  readonly port: PortLimits;
  readonly links: PeerLinkLimits;
  /** Lines to peers can be made to fail, so that failures can be tried out. */
  readonly allowFaults: boolean;
  /** Absent: the node has no process of its own, and takes no aimed faults. */
  readonly endings?: Endings;
  /** Absent: an exception ends the process. Present: `clock` is the boundary's. */
  readonly boundary?: FailureBoundary | undefined;
  readonly onRefused?: ((refused: PeerRefusal) => void) | undefined;
  /** Of the core that `createCore` makes. Absent: it keeps none. */
  readonly trace?: NodeTrace;
  readonly clock: Clock;
  readonly random: Random;
  readonly stack: NetworkStack;
  readonly log: Log;
  /** Wall clock in ms since 1970, for people: it decides nothing. */
  readonly wallMs: () => number;
  readonly residentBytes: () => number;
  /** Told what the driver does after the node's own parts. */
  readonly observers?: readonly DriverObserver<KvResult>[];
  /** Default: the core as it is. */
  readonly createCore?: CreateCore;
}
