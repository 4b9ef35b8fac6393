import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { onProcessExit } from "@quorate/testkit/process-exit";
import { until } from "../etcd/testbed.ts";

const PROGRAM = join(import.meta.dirname, "../../node_modules/.bin/quorate");

/** A running `quorate archive`, observed through its metrics. */
export class Archiver {
  readonly #process: ChildProcess;
  readonly #exited: Promise<unknown>;
  readonly #metricsPort: number;
  readonly #removeExitHook: () => void;

  constructor(endpoints: readonly string[], target: string, metricsPort: number) {
    const flags = ["-q", `--endpoints=${endpoints.join()}`, `--http-listen=${metricsPort}`];
    this.#process = spawn(PROGRAM, ["archive", target, ...flags], {
      stdio: ["ignore", "ignore", "inherit"],
    });
    this.#exited = once(this.#process, "exit");
    this.#metricsPort = metricsPort;
    this.#removeExitHook = onProcessExit(() => this.signal("SIGKILL"));
  }

  get pid(): number {
    return this.#process.pid ?? 0;
  }

  signal(signal: NodeJS.Signals): void {
    this.#process.kill(signal);
  }

  async metric(name: string): Promise<number> {
    const text = await (await fetch(`http://127.0.0.1:${this.#metricsPort}/metrics`)).text();
    return Number(new RegExp(`^quorate_archive_${name} (.*)`, "mu").exec(text)?.[1]);
  }

  /** Waits until the archive has a full backup and can restore `revision`. */
  async waitForRevision(revision: number): Promise<void> {
    await until(
      `the archive has revision ${revision}`,
      async () =>
        (await this.metric("full_backups_total")) > 0 &&
        (await this.metric("revision")) >= revision,
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.signal("SIGKILL");
    await this.#exited;
    this.#removeExitHook();
  }
}
