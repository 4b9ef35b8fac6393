import type { NetworkStack, StackTimer } from "@quorate/wire/net";
import type { NodeStatus } from "@quorate/wire";
import type { KnownNodes } from "./known-nodes.ts";

/** Far shorter than a rolling replacement of all members. */
const INTERVAL_MS = 5000;

/**
 * Refreshes the member list periodically. A client that is idle, or whose leader is stable, never
 * searches for a node, and would otherwise know only former members when it has to fail over.
 */
export class MemberSync {
  readonly #nodes: KnownNodes;
  readonly #stack: NetworkStack;
  /** Endpoints with a status request in flight. */
  readonly #asked: Set<string> = new Set();
  #timer: StackTimer | null = null;

  constructor(nodes: KnownNodes, stack: NetworkStack) {
    this.#nodes = nodes;
    this.#stack = stack;
  }

  /** Idempotent. */
  start(): void {
    if (this.#timer === null) this.#askLater();
  }

  stop(): void {
    this.#timer?.cancel();
  }

  #askLater(): void {
    this.#timer = this.#stack.after(INTERVAL_MS, () => {
      this.#askLater();
      // Dial other nodes only if necessary, so that a client given one nearby node keeps reading
      // from it.
      const endpoint = this.#nodes.leader ?? this.#nodes.anyConnected();
      if (endpoint === null) this.#askAll();
      else this.#ask(endpoint, () => this.#askAll());
      // An endpoint that was down at first may lead to another cluster.
      for (const link of this.#nodes.check.unheard) this.#ask(link.endpoint);
    });
    this.#timer.unref();
  }

  #askAll(): void {
    for (const endpoint of this.#nodes.endpoints) this.#ask(endpoint);
  }

  /** Calls `onUnreliable` if the request fails or the node's member list may be out of date. */
  #ask(endpoint: string, onUnreliable?: () => void): void {
    if (this.#asked.has(endpoint)) return;
    this.#asked.add(endpoint);
    const end = (status: NodeStatus | null): void => {
      // Another cluster may have taken the address of a former member.
      const isOurs = status !== null && this.#nodes.learn(endpoint, status) === null;
      if (!isOurs || status.retired || status.leaderId === null) onUnreliable?.();
      this.#asked.delete(endpoint);
    };
    this.#nodes.link(endpoint).request((requestId) => ({ type: "Status", requestId }), {
      onReply: (reply) => end(reply.type === "StatusReply" ? reply.status : null),
      onFailure: () => end(null),
    });
  }
}
