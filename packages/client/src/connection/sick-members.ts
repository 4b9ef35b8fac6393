import type { NetworkStack } from "@quorate/wire/net";
import type { NodeId, RequestErrorCode } from "@quorate/wire";
import type { NodeLink } from "./node-link.ts";

/** After a member has failed a request, the client prefers other members for this long. */
const AVOID_MS = 60_000;

/**
 * The client looks for a new connection only after it has had no service for this long. That is
 * longer than an election, which therefore does not make all clients reconnect.
 */
export const RECONNECT_AFTER_MS = 1000;

/** The errors by which a member says that it cannot serve, although other members may. */
export const SICKNESS_CODES: ReadonlySet<RequestErrorCode> = new Set([
  "noLeader",
  "leadershipLost",
  "behind",
  "tooStale",
  "notMember",
] as const);

/** What the memory needs from `KnownNodes`. */
interface Nodes {
  readonly endpoints: readonly string[];
  readonly leaderEndpoint: string | null;
  readonly isForwarding: boolean;
  link(endpoint: string): NodeLink;
  nodeIdAt(endpoint: string): NodeId | null;
  isMemberAddress(endpoint: string): boolean;
  isConnectedToOtherNode(endpoint: string): boolean;
  paced(usualMs: number): number;
}

/**
 * The members that have recently failed this client, whatever the kind of request. It remembers
 * members instead of endpoints, because a load balancer's endpoint leads to a different member each time.
 */
export class SickMembers {
  readonly #nodes: Nodes;
  readonly #stack: NetworkStack;
  /** Each member's latest series of failures. */
  readonly #failures = new Map<NodeId | null, { sinceMs: number; lastMs: number }>();
  #reconnectedAtMs = -Infinity;

  constructor(nodes: Nodes, stack: NetworkStack) {
    this.#nodes = nodes;
    this.#stack = stack;
  }

  /** When the member at `endpoint` last failed, or -Infinity. Of two members, prefer the lower value. */
  failedAtMs(endpoint: string): number {
    if (this.#failures.size === 0) return -Infinity;
    const nodeId = this.#nodes.nodeIdAt(endpoint);
    const lastMs = this.#failures.get(nodeId)?.lastMs ?? -Infinity;
    if (this.#stack.nowMs() - lastMs < this.#nodes.paced(AVOID_MS)) return lastMs;
    this.#failures.delete(nodeId);
    return -Infinity;
  }

  /**
   * Records that the member at `endpoint` has failed a request, for which the client has waited
   * since `waitStartMs`. If the member keeps failing, opens connections to others.
   */
  noteFailure(endpoint: string, waitStartMs: number = this.#stack.nowMs()): void {
    const nodes = this.#nodes;
    const nodeId = nodes.nodeIdAt(endpoint);
    if (nodeId === null) return;
    const patienceMs = nodes.paced(RECONNECT_AFTER_MS);
    const lastMs = this.#stack.nowMs();
    // A long poll may fail before its wait would have begun to count.
    const startMs = Math.min(waitStartMs, lastMs);
    const earlier = this.#failures.get(nodeId);
    const isSeries = earlier !== undefined && startMs - earlier.lastMs < patienceMs;
    const sinceMs = isSeries ? Math.min(startMs, earlier.sinceMs) : startMs;
    this.#failures.set(nodeId, { sinceMs, lastMs });
    // Every other member depends on the leader, so none would do better.
    const isLeader = nodes.leaderEndpoint === endpoint && !nodes.isForwarding;
    if (!isLeader && lastMs - sinceMs >= patienceMs) this.reconnect(endpoint);
  }

  /** Records that the member has served a linearizable read, which proves that it is up to date. */
  noteHealthy(endpoint: string): void {
    if (this.#failures.size > 0) this.#failures.delete(this.#nodes.nodeIdAt(endpoint));
  }

  /**
   * Tries to reach another member than the one at `endpoint`: dials the others, and lets a load
   * balancer pick again. A member's own address always leads to that member, so its connection stays.
   */
  reconnect(endpoint: string): void {
    const nodes = this.#nodes;
    const nowMs = this.#stack.nowMs();
    if (nowMs - this.#reconnectedAtMs < nodes.paced(RECONNECT_AFTER_MS)) return;
    if (!nodes.link(endpoint).isConnected) return;
    this.#reconnectedAtMs = nowMs;
    for (const other of nodes.endpoints) nodes.link(other).startConnecting();
    if (nodes.isMemberAddress(endpoint) || nodes.isConnectedToOtherNode(endpoint)) return;
    nodes.link(endpoint).reconnect();
  }
}
