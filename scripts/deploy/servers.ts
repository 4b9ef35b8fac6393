import type { ChildProcess } from "node:child_process";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync } from "node:fs";
import { join } from "node:path";
import type { Terminal } from "./terminal.ts";

/** Programs that run in the background of a terminal, by name. Each logs to `NAME.log` there. */
export class Servers {
  readonly #terminal: Terminal;
  readonly #running = new Map<string, ChildProcess>();
  readonly #killAll = (): void => this.#running.forEach((child) => child.kill("SIGKILL"));

  constructor(terminal: Terminal) {
    this.#terminal = terminal;
    process.once("exit", this.#killAll);
  }

  /** Stops the previous program of that name first. */
  async start(name: string, command: string): Promise<void> {
    await this.stop(name, "SIGTERM");
    const { folder, environment } = this.#terminal;
    const log = openSync(join(folder, `${name}.log`), "a");
    const child = spawn("bash", ["-c", `exec ${command}`], {
      cwd: folder,
      env: environment,
      stdio: ["ignore", log, log],
    });
    closeSync(log);
    this.#running.set(name, child);
    child.once("exit", () => this.#running.delete(name));
  }

  pid(name: string): number {
    const pid = this.#running.get(name)?.pid;
    if (pid === undefined) throw new Error(`${name} is not running`);
    return pid;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(Array.from(this.#running.keys(), (name) => this.stop(name, "SIGKILL")));
    process.off("exit", this.#killAll);
  }

  async stop(name: string, signal: NodeJS.Signals): Promise<void> {
    const child = this.#running.get(name);
    if (child?.kill(signal) === true) await once(child, "exit");
  }
}
