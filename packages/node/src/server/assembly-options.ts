import { LIMITS } from "@quorate/wire";
import type { HelloRefused, NodeId } from "@quorate/wire";
import type { NetworkStack } from "@quorate/wire/net";
import type { MemoryBudget } from "../budget/memory-budget.ts";
import type { DriverObserver } from "../driver/driver-outcomes.ts";
import type { CreateCore } from "../driver/raft-driver.ts";
import type { ExitHandlers } from "../faults/injected-faults.ts";
import type { KvResult } from "../kv/commands/kv-result.ts";
import type { NodeEnvironment } from "../membership/replica.ts";
import type { RaftConfig } from "../raft/index.ts";
import type { SealOptions } from "../service/recovery-handler.ts";
import type { NodeTls } from "../security/port-security.ts";
import type { NodeTrace } from "../trace/node-trace.ts";
import type { PeerLinkLimits } from "../transport/link-limits.ts";
import type { Replacement } from "../transport/succession.ts";
import type { FailureBoundary } from "./failure-boundary.ts";
import type { ModuleVersions } from "../handlers/parent/module-versions.ts";

/** A peer's refusal of a connection from this node. */
export interface PeerRefusal {
  readonly peer: NodeId;
  readonly refusal: HelloRefused;
  /**
   * Whether this node knows its cluster's origin id. That id differs between a cluster and any
   * cluster that was restored or re-created in its place.
   */
  readonly hasOrigin: boolean;
}

/** Connection limits and timeouts of a node's port. */
export interface PortLimits {
  /**
   * Maximum number of open sockets, including those that have not yet sent the handshake message
   * (`Hello`).
   */
  readonly connectionsMax: number;
  /** A socket is closed if it has not sent `Hello` within this time. */
  readonly helloTimeoutMs: number;
  /** A client that sends nothing, or reads no replies, for `silenceMs` is disconnected. */
  readonly keepAlive: { readonly intervalMs: number; readonly silenceMs: number };
}

export const PORT_LIMITS: PortLimits = {
  connectionsMax: 4096,
  helloTimeoutMs: LIMITS.helloMs.value,
  keepAlive: { intervalMs: 2000, silenceMs: 10_000 },
};

/** The options of `NodeAssembly`, which creates a node's components and connects them to each other. */
export interface NodeAssemblyOptions extends NodeEnvironment {
  /** Required if the store has a state machine from `defineStateMachine`. The owner closes them. */
  readonly handlerProcesses?: ModuleVersions | undefined;
  /**
   * Whether the key-value store has already been loaded from the snapshot in the data directory.
   * Default: false, and the store is empty.
   */
  readonly isStoreRestored?: boolean;
  readonly raft: RaftConfig;
  /** Maximum bytes of a snapshot per message. Default: `CHUNK_MAX_BYTES`. */
  readonly snapshotChunkMaxBytes?: number;
  /**
   * Limits the memory used to serve clients. Default: a new budget, whose size is computed from the
   * store's quota, assuming that the host has no memory limit.
   */
  readonly budget?: MemoryBudget;
  readonly portLimits: PortLimits;
  /**
   * The node's certificate. Without one (the default), the node uses plaintext, so it loses all
   * connections if the cluster starts to require TLS.
   */
  readonly tls?: NodeTls | null;
  readonly peerLinkLimits: PeerLinkLimits;
  /**
   * The functions that fault injection calls to terminate the process. Absent if the node has no
   * process of its own; fault injection is then disabled.
   */
  readonly exitHandlers?: ExitHandlers;
  /**
   * Catches the exceptions of a node that is embedded in another program. If this option is absent,
   * an exception terminates the process. If it is set, `clock` must be `failureBoundary.clock`.
   */
  readonly failureBoundary?: FailureBoundary | undefined;
  readonly onRefused?: ((refused: PeerRefusal) => void) | undefined;
  /**
   * Called when a recovered or restored cluster has superseded this node's cluster. The callback
   * must halt the node, which must never be started on this data again.
   */
  readonly onClusterReplaced?: (replacement: Replacement) => void;
  /**
   * Called when the leader's log conflicts with entries that this node has committed. The node has
   * stopped storing anything, and the callback must halt it. Default: throw an exception.
   */
  readonly onCommittedLogConflict?: (evidence: string) => void;
  /**
   * Lets `quorate recover` seal the node, which means that the node stops running Raft, even across
   * restarts. Its log then cannot change during the recovery. Omit this option if nothing would
   * restart the node after the recovery. Without the option, the node refuses to be sealed.
   */
  readonly sealing?: SealOptions | undefined;
  /**
   * Records the recent steps of the Raft core that `createCore` returns. Absent if the node is not
   * traced.
   */
  readonly trace?: NodeTrace;
  readonly stack: NetworkStack;
  readonly residentBytes: () => number;
  /**
   * Additional observers of the `RaftDriver`, which runs the Raft core and performs its I/O. They
   * are notified after the node's built-in observers.
   */
  readonly observers?: readonly DriverObserver<KvResult>[];
  /** Creates the Raft core. Default: the standard core, without any wrapper. */
  readonly createCore?: CreateCore;
}
