import type { NetworkStack, StackTimer } from "@quorate/wire/net";
import type { NodeStatus } from "@quorate/wire";
import type { KnownNodes } from "./known-nodes.ts";

/**
 * How often the member list is refreshed. Replacing all members one by one takes far longer, so the
 * client always knows at least one current member.
 */
const REFRESH_INTERVAL_MS = 5000;

/**
 * Refreshes the member list periodically. Otherwise a client would learn of new members only when
 * searching for a node. No search happens while the client is idle or the leader is stable. So by
 * the time the client had to fail over, every member on its list might be gone.
 */
export class MemberSync {
  readonly #nodes: KnownNodes;
  readonly #stack: NetworkStack;
  /** Endpoints with a status request in flight. */
  readonly #inFlight: Set<string> = new Set();
  #timer: StackTimer | null = null;

  constructor(nodes: KnownNodes, stack: NetworkStack) {
    this.#nodes = nodes;
    this.#stack = stack;
  }

  /** Idempotent. */
  start(): void {
    if (this.#timer === null) this.#schedulePoll();
  }

  stop(): void {
    this.#timer?.cancel();
  }

  #schedulePoll(): void {
    this.#timer = this.#stack.after(REFRESH_INTERVAL_MS, () => {
      this.#schedulePoll();
      // Ask the leader or an already connected node first, and all nodes only as a fallback. Stale
      // reads can use any open connection, so a new connection could draw them away from the nearby
      // node that the user configured.
      const endpoint = this.#nodes.leaderEndpoint ?? this.#nodes.nextConnectedEndpoint();
      if (endpoint === null) this.#pollAll();
      else this.#poll(endpoint, () => this.#pollAll());
      // Also poll the configured endpoints that have not replied yet, to detect one that leads to
      // another cluster.
      for (const link of this.#nodes.sameClusterCheck.linksWithoutStatus) this.#poll(link.endpoint);
    });
    this.#timer.unref();
  }

  #pollAll(): void {
    for (const endpoint of this.#nodes.endpoints) this.#poll(endpoint);
  }

  /** Calls `onUnreliable` if the request fails or the node's member list may be out of date. */
  #poll(endpoint: string, onUnreliable?: () => void): void {
    if (this.#inFlight.has(endpoint)) return;
    this.#inFlight.add(endpoint);
    const onResult = (status: NodeStatus | null): void => {
      // Another cluster may have taken the address of a former member.
      const isOurCluster =
        status !== null && this.#nodes.learnFromStatus(endpoint, status) === null;
      if (!isOurCluster || status.retired || status.leaderId === null) onUnreliable?.();
      this.#inFlight.delete(endpoint);
    };
    this.#nodes.link(endpoint).request((requestId) => ({ type: "Status", requestId }), {
      onReply: (reply) => onResult(reply.type === "StatusReply" ? reply.status : null),
      onFailure: () => onResult(null),
    });
  }
}
