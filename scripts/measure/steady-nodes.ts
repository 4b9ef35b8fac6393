import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { QuorateClient } from "@quorate/client/lib";
import { Daemon } from "@quorate/testkit/daemon";
import { onProcessExit } from "@quorate/testkit/process-exit";
import { LAUNCHER_PREFIX } from "./sizing-run.ts";

const FLAGS = [
  "--cluster-id=measure",
  `--snapshot-log-bytes=${2 ** 40}`,
  `--history-bytes=${8 * 2 ** 20}`,
];

/**
 * Three nodes that take no snapshots and keep a small history, so that overwrites cost the same in
 * every second. A local cluster does not accept these settings.
 */
export class SteadyNodes {
  readonly endpoints: readonly string[];
  readonly client: QuorateClient;
  readonly #nodes: readonly Daemon[];
  readonly #folder = mkdtempSync(join(tmpdir(), "quorate-steady-"));
  readonly #removeExitHook: () => void;

  constructor(basePort: number) {
    this.#nodes = ["n1", "n2", "n3"].map(
      (id, at) =>
        new Daemon({
          id,
          address: `127.0.0.1:${basePort + at}`,
          dataDirectory: join(this.#folder, id),
          logFile: join(this.#folder, `${id}.log`),
          flags: FLAGS,
          commandPrefix: LAUNCHER_PREFIX,
          onUnexpectedExit: () => void process.stderr.write(`${this.#nodes[at]?.outputTail}\n`),
        }),
    );
    for (const node of this.#nodes) {
      node.initialCluster = this.#nodes.map(({ id, address }) => `${id}=${address}`).join();
      node.launch({ flags: ["--bootstrap"] });
    }
    this.#removeExitHook = onProcessExit(() => this.#removeFolder());
    this.endpoints = this.#nodes.map(({ address }) => address);
    this.client = new QuorateClient({ endpoints: this.endpoints, timeoutMs: 30_000 });
  }

  #removeFolder(): void {
    rmSync(this.#folder, { recursive: true, force: true, maxRetries: 5 });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.client.close();
    await Promise.all(this.#nodes.map((node) => node.terminate()));
    this.#removeFolder();
    this.#removeExitHook();
  }
}
