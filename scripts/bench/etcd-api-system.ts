import { LocalNodes } from "../measure/local-nodes.ts";
import { buildGoLoad, goLoadCommand, checkGoLoadTools } from "./go-load.ts";
import { fetchPids } from "./quorate-system.ts";
import type { RunningSystem, System } from "./system.ts";
import type { Workload } from "./workloads.ts";

/** The offset from a node's native port to the port of its etcd API. */
const PORT_OFFSET = 5;

/**
 * Three Quorate nodes from a built checkout, benchmarked through their etcd API with the same Go
 * client as etcd.
 */
export class EtcdApiSystem implements System {
  readonly name: string;
  readonly #clone: string;
  readonly #basePort: number;

  constructor(name: string, clone: string, basePort: number) {
    this.name = name;
    this.#clone = clone;
    this.#basePort = basePort;
  }

  unavailableReason(): string | null {
    return checkGoLoadTools();
  }

  supports({ operation }: Workload): boolean {
    return operation !== "failover" && operation !== "keyCommand";
  }

  async start(): Promise<RunningSystem> {
    buildGoLoad();
    const first = this.#basePort + PORT_OFFSET;
    const nodes = new LocalNodes(this.#clone, this.#basePort, false, [`--etcd-base-port=${first}`]);
    const endpoints = nodes.endpoints.map((_, at) => `127.0.0.1:${first + at}`).join(",");
    const pids = await fetchPids(nodes);
    return {
      pids: () => pids,
      loadCommand: (workload) => goLoadCommand(endpoints, workload),
      stop: () => nodes.remove(),
    };
  }
}
