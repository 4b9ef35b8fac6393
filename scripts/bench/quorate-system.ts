import { existsSync } from "node:fs";
import { join } from "node:path";
import { LocalNodes } from "../measure/local-nodes.ts";
import type { LoadFigures, RunningSystem, System } from "./system.ts";
import { PREFIX, type Workload } from "./workloads.ts";

const LOAD = join(import.meta.dirname, "quorate-load.ts");
const KEY_WRITER = join(import.meta.dirname, "key-writer.ts");

/** Three Quorate nodes from a built checkout, benchmarked with that checkout's client library. */
export class QuorateSystem implements System {
  readonly name: string;
  readonly #clone: string;
  readonly #basePort: number;
  readonly #isSecure: boolean;

  /** With `isSecure`, all connections use TLS, and the load comes from an ordinary user. */
  constructor(name: string, clone: string, basePort: number, isSecure = false) {
    this.#isSecure = isSecure;
    this.name = name;
    this.#clone = clone;
    this.#basePort = basePort;
  }

  unavailableReason(): string | null {
    return null;
  }

  supports({ operation }: Workload): boolean {
    return operation !== "create";
  }

  async start({ operation }: Workload): Promise<RunningSystem> {
    const flags = operation === "keyCommand" ? ["--app", KEY_WRITER] : [];
    const nodes = new LocalNodes(this.#clone, this.#basePort, this.#isSecure, flags);
    const credentials = this.#isSecure ? [nodes.addUser("bench", PREFIX)] : [];
    const pids = await fetchPids(nodes);
    return {
      pids: () => pids,
      loadCommand: (workload) => [
        ...nativeLoadCommand(this.#clone, nodes.endpoints, workload),
        ...credentials,
      ],
      failOver: (times) => failOver(nodes, times),
      stop: () => nodes.remove(),
    };
  }
}

export function nativeLoadCommand(
  clone: string,
  endpoints: readonly string[],
  workload: Workload,
): [string, ...string[]] {
  return [
    process.execPath,
    LOAD,
    clientLibraryPath(clone),
    endpoints.join(","),
    JSON.stringify(workload),
  ];
}

/** The nodes' process ids, with the leader's first. */
export async function fetchPids(nodes: LocalNodes): Promise<number[]> {
  return (await nodes.statuses())
    .toSorted((a, b) => Number(b.role === "leader") - Number(a.role === "leader"))
    .map(({ pid }) => pid);
}

function failOver(nodes: LocalNodes, times: number): LoadFigures {
  const printed = nodes.run("bench", "failover", "--rounds", String(times), "-o", "json");
  const { p50Us, p99Us, maxUs } = JSON.parse(printed) as Record<
    `${"p50" | "p99" | "max"}Us`,
    number
  >;
  const latencies = { p50Ms: p50Us / 1000, p99Ms: p99Us / 1000, maxMs: maxUs / 1000 };
  return { perSecond: 0, ...latencies, failed: 0, clientUs: 0 };
}

/** Release 787ceaa has no bundle. */
function clientLibraryPath(clone: string): string {
  const bundle = join(clone, "dist/client.js");
  return existsSync(bundle) ? bundle : join(clone, "packages/wire/dist/client/index.js");
}
