import type { QuorateClient } from "@quorate/client/lib";
import { workingEndpoints } from "../../dash-state/addresses.ts";
import type { ClusterState } from "../../dash-state/cluster-state.ts";
import { streamClient } from "../../dash-state/stream.ts";

/**
 * The client for the dashboard's requests. A client stays with its first cluster, and an idle one
 * hears of no new members, so it is replaced after a rebuild or when all of its nodes are gone.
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

  /** Where members reply now, or else the endpoints that the user gave. */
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
      this.#current = { generation, client: streamClient(this.endpoints) };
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
