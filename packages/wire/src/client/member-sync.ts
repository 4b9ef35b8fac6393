import type { NetworkStack, StackTimer } from "../net/index.ts";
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
      // Any node but the leader may have been removed, or be cut off.
      const { leader, endpoints } = this.#nodes;
      for (const endpoint of leader === null ? endpoints : [leader]) this.#ask(endpoint);
    });
    this.#timer.unref();
  }

  #ask(endpoint: string): void {
    if (this.#asked.has(endpoint)) return;
    this.#asked.add(endpoint);
    this.#nodes.link(endpoint).request((requestId) => ({ type: "Status", requestId }), {
      onReply: (reply) => {
        this.#asked.delete(endpoint);
        if (reply.type === "StatusReply") this.#nodes.learn(endpoint, reply.status);
        else this.#nodes.forgetLeader(endpoint);
      },
      onFailure: () => this.#asked.delete(endpoint),
    });
  }
}
