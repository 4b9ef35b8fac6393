import type { QuorateClient } from "@quorate/client/lib";
import { workingEndpoints } from "../../dash-state/addresses.ts";
import type { ClusterState } from "../../dash-state/cluster-state.ts";
import { createStreamClient } from "../../dash-state/stream.ts";

/**
 * Holds the client for the dashboard's requests. A client is bound to the first cluster that it
 * reaches, and does not discover new members while idle. So the client is replaced when the cluster
 * is deleted and created again, which changes `generation`. It is also replaced when none of its
 * endpoints works any more.
 */
export class ClusterClient {
  readonly #cluster: () => ClusterState;
  readonly #initialEndpoints: readonly string[];
  #current: { readonly generation: number; readonly client: QuorateClient } | null = null;
  #isClosed = false;

  constructor(initialEndpoints: readonly string[], cluster: () => ClusterState) {
    this.#initialEndpoints = initialEndpoints;
    this.#cluster = cluster;
  }

  /** The addresses at which members currently reply, or else the endpoints that the user gave. */
  get endpoints(): readonly string[] {
    const working = workingEndpoints(this.#cluster());
    return working.length > 0 ? working : this.#initialEndpoints;
  }

  get(): QuorateClient {
    const { generation } = this.#cluster();
    if (
      this.#current?.generation !== generation ||
      this.#lacksWorkingEndpoint(this.#current.client)
    ) {
      void this.#current?.client.close();
      this.#current = { generation, client: createStreamClient(this.endpoints) };
      if (this.#isClosed) void this.close();
    }
    return this.#current.client;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#current?.client.close();
  }

  #lacksWorkingEndpoint({ endpoints }: QuorateClient): boolean {
    const working = workingEndpoints(this.#cluster());
    return working.length > 0 && !working.some((address) => endpoints.includes(address));
  }
}
