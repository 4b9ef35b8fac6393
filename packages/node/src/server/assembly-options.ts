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

/** A peer's refusal of a connection from this node. */
export interface PeerRefusal {
  readonly peer: NodeId;
  readonly refusal: HelloRefused;
  /**
   * Whether this node knows its cluster's origin: the id that distinguishes the cluster from a
   * restored or re-created one.
   */
  readonly hasOrigin: boolean;
}

/** Connection limits and timeouts of a node's port. */
export interface PortLimits {
  /** Maximum number of open sockets, including those that have not sent a hello. */
  readonly connectionsMax: number;
  /** A socket is closed if it has not sent a hello (the handshake message) within this time. */
  readonly helloTimeoutMs: number;
  /** A client that sends nothing, or reads no replies, for `silenceMs` is disconnected. */
  readonly keepAlive: { readonly intervalMs: number; readonly silenceMs: number };
}

export const PORT_LIMITS: PortLimits = {
  connectionsMax: 4096,
  helloTimeoutMs: LIMITS.helloMs.value,
  keepAlive: { intervalMs: 2000, silenceMs: 10_000 },
};

export interface NodeAssemblyOptions extends NodeEnvironment {
  /** The store has already been restored from the directory's snapshot. Default: it is empty. */
  readonly isStoreRestored?: boolean;
  readonly raft: RaftConfig;
  /** Default: the driver's. */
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
   * How injected faults terminate the process. Absent if the node has no process of its own; fault
   * injection is then disabled.
   */
  readonly exitHandlers?: ExitHandlers;
  /**
   * Catches the node's exceptions. Without a boundary, an exception terminates the process. With
   * one, `clock` must be `boundary.clock`.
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
   * Lets `quorate recover` seal the node. A sealed node stays out of Raft, even across restarts, so
   * that its log cannot change during the recovery. Omit this if nothing would restart the node
   * afterwards. The node then refuses to be sealed.
   */
  readonly sealing?: SealOptions | undefined;
  /**
   * Records the recent steps of the Raft core that `createCore` returns. Absent if the node is not
   * traced.
   */
  readonly trace?: NodeTrace;
  readonly stack: NetworkStack;
  readonly residentBytes: () => number;
  /** Additional observers of the driver, notified after the node's own. */
  readonly observers?: readonly DriverObserver<KvResult>[];
  /** Creates the Raft core. Default: the standard core, without any wrapper. */
  readonly createCore?: CreateCore;
}
