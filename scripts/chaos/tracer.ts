import type { ChildProcess } from "node:child_process";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, rmSync } from "node:fs";
import { setTimeout as pause } from "node:timers/promises";

const ATTACH_TIMEOUT_MS = 10_000;
const POLL_MS = 20;

/** strace on a running process, making some of its system calls slow or fail. */
export class Tracer {
  readonly #child: ChildProcess;
  readonly #logFile: string;
  #stderr = "";

  private constructor(child: ChildProcess, logFile: string) {
    this.#child = child;
    this.#logFile = logFile;
    child.stderr?.setEncoding("utf8").on("data", (text: string) => {
      this.#stderr += text;
    });
  }

  /**
   * Attaches to all threads of a process.
   *
   * @param inject the argument of strace's `-e inject=`, such as `fdatasync:error=EIO:when=3`.
   * @param logFile records the injections until {@link Tracer.detach}.
   */
  static async attach(
    pid: number,
    inject: string,
    logFile: string,
    timeoutMs: number = ATTACH_TIMEOUT_MS,
  ): Promise<Tracer> {
    const calls = inject.split(":")[0] ?? "";
    const filters = ["-e", `trace=${calls}`, "-e", `inject=${inject}`];
    const args = ["-f", ...filters, "-o", logFile, "-p", String(pid)];
    const child = spawn("strace", args, { stdio: ["ignore", "ignore", "pipe"], detached: true });
    const tracer = new Tracer(child, logFile);
    const deadline = performance.now() + timeoutMs;
    while (!tracer.#stderr.includes("attached")) {
      if (child.exitCode !== null || performance.now() > deadline) {
        // Kill strace: if it is only slow, it would otherwise keep running as long as the traced
        // process.
        child.kill("SIGKILL");
        rmSync(logFile, { force: true });
        throw new Error(`strace could not attach to ${pid}: ${tracer.#stderr}`);
      }
      await pause(POLL_MS);
    }
    return tracer;
  }

  /** The number of calls that were delayed or failed so far. */
  get injections(): number {
    try {
      return readFileSync(this.#logFile, "latin1").match(/\((?:INJECTED|DELAYED)\)/gu)?.length ?? 0;
    } catch {
      return 0;
    }
  }

  /** Detaches from the process, and returns the number of calls that were delayed or failed. */
  async detach(): Promise<number> {
    if (this.#child.exitCode === null && this.#child.signalCode === null) {
      const ended = once(this.#child, "exit");
      this.#child.kill("SIGINT");
      await ended;
    }
    const { injections } = this;
    rmSync(this.#logFile, { force: true });
    return injections;
  }
}
