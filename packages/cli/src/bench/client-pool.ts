import type { QuorateClient } from "@quorate/client/lib";
import { connect } from "../connection/connect.ts";

/** Clients of one cluster, each with its own connections. */
export class ClientPool {
  readonly #clients: readonly QuorateClient[];

  /** With `isSpread`, each client starts at a different node, since any node can serve reads. */
  constructor(endpoints: readonly string[], { connections, timeoutMs, isSpread }: PoolOptions) {
    this.#clients = Array.from({ length: connections }, (_, at) => {
      const first = isSpread ? at % endpoints.length : 0;
      const own = isSpread ? endpoints.slice(first, first + 1) : [...endpoints];
      return connect({ endpoints: own, timeoutMs, clientName: "quorate-bench" });
    });
  }

  /** The client for worker `number`, assigned round-robin. */
  of(number: number): QuorateClient {
    const client = this.#clients[number % this.#clients.length];
    if (client === undefined) throw new RangeError("a pool needs at least one client");
    return client;
  }

  get all(): readonly QuorateClient[] {
    return this.#clients;
  }

  async close(): Promise<void> {
    await Promise.all(this.#clients.map((client) => client.close()));
  }
}

export interface PoolOptions {
  readonly connections: number;
  readonly timeoutMs: number;
  readonly isSpread: boolean;
}
