import { execFile, execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import type { NodeStatus } from "@quorate/wire";
import { QuorateClient } from "@quorate/client/lib";

const SIGNALS = ["SIGINT", "SIGTERM"] as const;
const execFileAsync = promisify(execFile);

/** A local three-node cluster of a built clone, for measurements. */
export class LocalNodes {
  readonly endpoints: readonly string[];
  readonly client: QuorateClient;
  readonly #clone: string;
  readonly #stateHome = mkdtempSync(join(tmpdir(), "quorate-measure-"));
  readonly #onInterrupt = (): void => void this.remove().finally(() => process.exit(1));

  /** With `isSecure`, the nodes require TLS and authentication, and `client` is the admin. */
  constructor(clone: string, basePort: number, isSecure = false, upFlags: readonly string[] = []) {
    this.#clone = resolve(clone);
    this.endpoints = [0, 1, 2].map((offset) => `127.0.0.1:${basePort + offset}`);
    this.run("up", "--base-port", String(basePort), ...(isSecure ? ["--secure"] : []), ...upFlags);
    const access = isSecure && {
      credentials: join(this.#stateHome, "quorate/measure/cluster.key"),
    };
    this.client = new QuorateClient({ endpoints: this.endpoints, timeoutMs: 30_000, ...access });
    for (const signal of SIGNALS) process.once(signal, this.#onInterrupt);
  }

  /** The status of each node, in the order of `endpoints`. */
  statuses(): Promise<NodeStatus[]> {
    return Promise.all(this.endpoints.map((endpoint) => this.client.status(endpoint)));
  }

  /** Adds a user who may read and write only `prefix`. Returns the path of its credentials. */
  addUser(name: string, prefix: string): string {
    const path = join(this.#stateHome, `${name}.creds`);
    this.run("user", "add", name, "--readwrite", prefix, "--out", path);
    return path;
  }

  /** Runs a command of the clone on these nodes, and returns what it prints. */
  run(...args: readonly string[]): string {
    return execFileSync(this.#program, args, { env: this.#env, stdio: "pipe", encoding: "utf8" });
  }

  /** Like `run`, but asynchronous. */
  async runAsync(...args: readonly string[]): Promise<string> {
    return (await execFileAsync(this.#program, args, { env: this.#env })).stdout;
  }

  get #program(): string {
    return join(this.#clone, "node_modules/.bin/quorate");
  }

  get #env(): NodeJS.ProcessEnv {
    return { ...process.env, XDG_STATE_HOME: this.#stateHome, QUORATE_CLUSTER: "measure" };
  }

  async remove(): Promise<void> {
    for (const signal of SIGNALS) process.off(signal, this.#onInterrupt);
    await this.client.close();
    this.run("down", "--purge", "-y");
    rmSync(this.#stateHome, { recursive: true, force: true });
  }
}
