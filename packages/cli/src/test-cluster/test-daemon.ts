import { type ChildProcess, spawn } from "node:child_process";
import { existsSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import type { QuorateClient } from "@quorate/client/lib";

import { childDaemonProgram, daemonEnvironment } from "../local-cluster/processes/node-process.ts";

export const POLL_MS = 20;
export const START_TIMEOUT_MS = 60_000;
const SHUTDOWN_TIMEOUT_MS = 10_000;

type Settings = Readonly<Record<string, unknown>>;

/** One node of a test's cluster, across its restarts. */
export class TestDaemon {
  static readonly #all: TestDaemon[] = [];
  static #isOver = false;

  /** Kills every daemon of this process, and lets none start again. */
  static async killAll(): Promise<void> {
    TestDaemon.#isOver = true;
    await Promise.all(TestDaemon.#all.map((daemon) => daemon.end("SIGKILL")));
  }

  readonly id: string;
  readonly address: string;
  state: "running" | "paused" | "down" = "down";
  /** Called if the process exits by itself after its start. */
  onFailure: (message: string) => void = () => undefined;
  readonly #directory: string;
  readonly #settings: Settings;
  #child: ChildProcess | null = null;
  /** Resolves with a description of the exit. */
  #exited: Promise<string> = Promise.resolve("");
  #isExitExpected = true;

  constructor(id: string, address: string, directory: string, settings: Settings) {
    this.id = id;
    this.address = address;
    this.#directory = directory;
    this.#settings = { ...settings, name: id, "data-dir": directory };
    TestDaemon.#all.push(this);
  }

  /** Resolves once the node replies to `client`. */
  async start(client: QuorateClient): Promise<void> {
    if (TestDaemon.#isOver) throw new Error("the cluster has been stopped");
    const child = this.#spawn();
    const deadlineMs = performance.now() + START_TIMEOUT_MS;
    for (;;) {
      const status = await client.status(this.address).catch((error: Error) => error);
      if (this.#child !== child) throw new Error(await this.#exited);
      if (!(status instanceof Error)) break;
      if (performance.now() > deadlineMs) {
        await this.end("SIGKILL");
        throw new Error(`${this.id} did not start (${status.message}). ${SEE_THE_LOG}`);
      }
      await sleep(POLL_MS);
    }
    this.#isExitExpected = false;
  }

  /** Resolves once the process has exited. */
  async end(signal: "SIGKILL" | "SIGTERM"): Promise<void> {
    const child = this.#child;
    this.#isExitExpected = true;
    child?.kill(signal);
    child?.kill("SIGCONT");
    const timer = setTimeout(() => child?.kill("SIGKILL"), SHUTDOWN_TIMEOUT_MS);
    await this.#exited;
    clearTimeout(timer);
  }

  setPaused(isPaused: boolean): void {
    if (this.#child === null) {
      throw new Error(`${this.id} is down: start it with restart("${this.id}")`);
    }
    this.#child.kill(isPaused ? "SIGSTOP" : "SIGCONT");
    this.state = isPaused ? "paused" : "running";
  }

  #spawn(): ChildProcess {
    const bootstrap = this.#settings["auto-join"] !== true && !existsSync(this.#directory);
    const flags = Object.entries({ ...this.#settings, bootstrap })
      .filter(([, value]) => value !== false && value !== null)
      .map(
        ([key, value]: [string, unknown]) => `--${key}${value === true ? "" : `=${String(value)}`}`,
      );
    const child = spawn(process.execPath, [...childDaemonProgram(), ...flags], {
      env: daemonEnvironment(),
      stdio: ["ignore", "inherit", "pipe", "ipc"],
    });
    let stderr = "";
    child.stderr?.setEncoding("utf8").on("data", (text: string) => (stderr += text));
    child.on("error", (error) => (stderr += error.message));
    this.#child = child;
    this.state = "running";
    this.#exited = new Promise((resolve) => {
      child.once("close", (code, signal) => {
        this.#child = null;
        this.state = "down";
        const ending =
          signal === null ? `exited with code ${code ?? 0}` : `was killed by ${signal}`;
        const message = `${this.id} ${ending}. ${stderr === "" ? SEE_THE_LOG : stderr.trim()}`;
        if (!this.#isExitExpected) this.onFailure(message);
        resolve(message);
      });
    });
    return child;
  }
}

export const SEE_THE_LOG = 'To see the nodes\' logs, pass settings: { "log-level": "info" }';
