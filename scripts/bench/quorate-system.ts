import { existsSync } from "node:fs";
import { join } from "node:path";
import { LocalNodes } from "../measure/local-nodes.ts";
import type { RunningSystem, System } from "./system.ts";

const LOAD = join(import.meta.dirname, "quorate-load.ts");

/** Three nodes of a built clone, under the load of its own client library. */
export class QuorateSystem implements System {
  readonly name: string;
  readonly #clone: string;
  readonly #basePort: number;

  constructor(name: string, clone: string, basePort: number) {
    this.name = name;
    this.#clone = clone;
    this.#basePort = basePort;
  }

  whyMissing(): string | null {
    return null;
  }

  async start(): Promise<RunningSystem> {
    const nodes = new LocalNodes(this.#clone, this.#basePort);
    const statuses = await nodes.statuses();
    const pids = statuses
      .toSorted((a, b) => Number(b.role === "leader") - Number(a.role === "leader"))
      .map(({ pid }) => pid);
    return {
      pids: () => pids,
      loadCommand: (workload) => [
        process.execPath,
        LOAD,
        libraryOf(this.#clone),
        nodes.endpoints.join(","),
        JSON.stringify(workload),
      ],
      stop: () => nodes.remove(),
    };
  }
}

/** Release 787ceaa has no bundle. */
function libraryOf(clone: string): string {
  const bundle = join(clone, "dist/client.js");
  return existsSync(bundle) ? bundle : join(clone, "packages/wire/dist/client/index.js");
}
