import type { ClusterId, NodeId } from "@quorate/wire";
import type { RaftDriver } from "../../driver/raft-driver.ts";
import type { KvStateMachine } from "../../kv/kv-state-machine.ts";
import type { Handshakes } from "../../membership/handshakes.ts";
import type { Clock } from "../../ports/clock.ts";
import type { Random } from "../../ports/random.ts";
import type { Log } from "../../reports/log.ts";
import type { NodeTls } from "../../security/port-security.ts";
import type { NodeService } from "../../service/node-service.ts";

/**
 * The node components that the etcd API depends on. Every request must first pass through
 * `service`, the handler of native requests. A range request may then read its keys directly from
 * `store`.
 */
export interface NodeParts {
  readonly clusterId: ClusterId;
  readonly nodeId: NodeId;
  readonly service: NodeService;
  readonly driver: Pick<RaftDriver<unknown>, "live" | "view">;
  readonly store: Pick<
    KvStateMachine,
    "revision" | "compactRevision" | "requestedCompaction" | "level" | "isLoading" | "openView"
  >;
  /** The most keys and values, old ones included, that the store has room for. */
  readonly payloadMaxBytes: () => number;
  /** Whether the node runs in slow mode (`quorate up --slow`), which needs longer timeouts. */
  readonly isSlowMode?: boolean;
  /** The node's certificate, which signs tokens. Null for a plaintext node. */
  readonly tls: Pick<NodeTls, "current"> | null;
  /** In ms since 1970. */
  readonly wallMs: () => number;
  readonly handshakes: Pick<Handshakes, "isRemoved">;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}
