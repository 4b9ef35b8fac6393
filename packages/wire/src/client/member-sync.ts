import type { NetworkStack, StackTimer } from "../net/index.ts";
import type { NodeStatus } from "../protocol/node-status.ts";
import type { KnownNodes } from "./known-nodes.ts";

/** Far less than it takes to replace every member of a cluster, one after the other. */
const INTERVAL_MS = 5000;

/**
 * Asks now and then who the members are. A client that is idle, or whose leader stays, looks for no
 * node. Without this it would know only former members on the day that it needs another.
 */
export class MemberSync {
  readonly #nodes: KnownNodes;
  readonly #stack: NetworkStack;
  /** Endpoints that have not answered the last question. */
  readonly #asked: Set<string> = new Set();
  #timer: StackTimer | null = null;

  constructor(nodes: KnownNodes, stack: NetworkStack) {
    this.#nodes = nodes;
    this.#stack = stack;
  }

  /** Harmless when repeated. */
  start(): void {
    if (this.#timer === null) this.#askLater();
  }

  stop(): void {
    this.#timer?.cancel();
  }

  #askLater(): void {
    this.#timer = this.#stack.after(INTERVAL_MS, () => {
      this.#askLater();
      // A client that was given one node nearby keeps reading there: it dials others only where it must.
      const endpoint = this.#nodes.leader ?? this.#nodes.anyConnected();
      if (endpoint === null) this.#askAll();
      else this.#ask(endpoint, () => this.#askAll());
    });
    this.#timer.unref();
  }

  #askAll(): void {
    for (const endpoint of this.#nodes.endpoints) this.#ask(endpoint);
  }

  /** `onDoubt`: the node may not know who the members are. */
  #ask(endpoint: string, onDoubt?: () => void): void {
    if (this.#asked.has(endpoint)) return;
    this.#asked.add(endpoint);
    const end = (status: NodeStatus | null): void => {
      // Another cluster may have taken the address of a former member.
      const isOurs = status !== null && this.#nodes.learn(endpoint, status) === null;
      if (!isOurs || status.retired || status.leaderId === null) onDoubt?.();
      this.#asked.delete(endpoint);
    };
    this.#nodes.link(endpoint).request((requestId) => ({ type: "Status", requestId }), {
      onReply: (reply) => end(reply.type === "StatusReply" ? reply.status : null),
      onFailure: () => end(null),
    });
  }
}
