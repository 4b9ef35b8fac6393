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
  "notMember",
] as const);

/** What the memory needs from `KnownNodes`. */
interface Nodes {
  readonly endpoints: readonly string[];
  readonly leaderEndpoint: string | null;
  readonly isForwarding: boolean;
  link(endpoint: string): NodeLink;
  isMemberAddress(endpoint: string): boolean;
  isConnectedToMajority(): boolean;
  paced(usualMs: number): number;
}

/** The latest series of failures of one process. A restart gives a member a new start. */
interface Failures {
  readonly nodeId: NodeId;
  readonly bootId: string;
  readonly sinceMs: number;
  readonly lastMs: number;
}

/**
 * The members that have recently failed this client, whatever the kind of request. It remembers
 * members instead of endpoints, because a load balancer's endpoint leads to a different member each time.
 * Once it has forgotten a member that is still sick, one stale read may wait a second there.
 */
export class SickMembers {
  readonly #nodes: Nodes;
  readonly #stack: NetworkStack;
  readonly #failures = new Map<NodeId, Failures>();
  #reconnectedAtMs = -Infinity;

  constructor(nodes: Nodes, stack: NetworkStack) {
    this.#nodes = nodes;
    this.#stack = stack;
  }

  /** When the member at `endpoint` last failed, or -Infinity. Of two members, prefer the lower value. */
  failedAtMs(endpoint: string): number {
    const lastMs = this.#failuresAt(endpoint)?.lastMs;
    if (lastMs === undefined) return -Infinity;
    return this.#stack.nowMs() - lastMs < this.#nodes.paced(AVOID_MS) ? lastMs : -Infinity;
  }

  /**
   * Records that the member at `endpoint` has failed a request, for which the client has waited
   * since `waitStartMs`. If the member keeps failing, opens connections to others.
   */
  noteFailure(endpoint: string, waitStartMs: number = this.#stack.nowMs()): void {
    const nodes = this.#nodes;
    const hello = nodes.link(endpoint).nodeHello;
    if (hello === null) return;
    const patienceMs = nodes.paced(RECONNECT_AFTER_MS);
    const lastMs = this.#stack.nowMs();
    // A long poll may fail before its wait would have begun to count.
    const startMs = Math.min(waitStartMs, lastMs);
    const earlier = this.#failuresAt(endpoint);
    const isSeries = earlier !== undefined && startMs - earlier.lastMs < patienceMs;
    const sinceMs = isSeries ? Math.min(startMs, earlier.sinceMs) : startMs;
    const { from: nodeId, bootId } = hello;
    this.#failures.set(nodeId, { nodeId, bootId, sinceMs, lastMs });
    // Every other member depends on the leader, so none would do better.
    const isLeader = nodes.leaderEndpoint === endpoint && !nodes.isForwarding;
    if (!isLeader && lastMs - sinceMs >= patienceMs) this.reconnect(endpoint);
  }

  /**
   * Like {@link noteFailure}, for a read whose own limit of age or time may be too tight for any
   * member. That is too little evidence to break other work on the connection. If the member is sick,
   * that work fails too, and is noted itself.
   */
  noteMissedLimit(endpoint: string, waitStartMs: number): void {
    const nodes = this.#nodes;
    if (nodes.link(endpoint).hasWorkToLose(nodes.paced(RECONNECT_AFTER_MS))) return;
    this.noteFailure(endpoint, waitStartMs);
  }

  /**
   * Records that the member has served a linearizable read, which proves that it is up to date. That
   * does not end a series of failures, because it may still be unable to forward writes.
   */
  noteHealthy(endpoint: string): void {
    const failures = this.#failuresAt(endpoint);
    if (failures === undefined) return;
    const quietMs = this.#stack.nowMs() - failures.lastMs;
    if (quietMs >= this.#nodes.paced(RECONNECT_AFTER_MS)) this.#failures.delete(failures.nodeId);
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
    // If any majority is healthy, every majority includes one of its members.
    if (nodes.isMemberAddress(endpoint) || nodes.isConnectedToMajority()) return;
    nodes.link(endpoint).reconnect();
  }

  #failuresAt(endpoint: string): Failures | undefined {
    const hello = this.#failures.size === 0 ? null : this.#nodes.link(endpoint).nodeHello;
    const failures = hello === null ? undefined : this.#failures.get(hello.from);
    return failures?.bootId === hello?.bootId ? failures : undefined;
  }
}
