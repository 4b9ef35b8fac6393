/* This file may import only Node.js built-ins, because the test helpers use it too. */
import { type ChildProcess, spawn, type SpawnOptions } from "node:child_process";

/** How a daemon's process ended: its exit code, or the signal that ended it. */
export type DaemonExit = number | NodeJS.Signals;

interface ChildOptions extends SpawnOptions {
  /**
   * Receives the process's stderr, if that is piped. Also receives the error message if the process
   * cannot be started.
   */
  readonly onErrorOutput?: (text: string) => void;
  readonly onExit?: (exit: DaemonExit, isExpected: boolean) => void;
}

/**
 * A daemon that runs as a child of this process. The same object is reused when the daemon
 * restarts.
 */
export class ChildDaemon {
  readonly id: string;
  state: "running" | "paused" | "down" = "down";
  /** Resolves once the latest process has exited. The value is null if no process was ever started. */
  protected exited: Promise<DaemonExit | null> = Promise.resolve(null);
  #child: ChildProcess | null = null;
  #isExitExpected = true;

  constructor(id: string) {
    this.id = id;
  }

  /** Also true while it is paused. */
  get isRunning(): boolean {
    return this.#child !== null;
  }

  get isPaused(): boolean {
    return this.state === "paused";
  }

  /** @throws Error if it is not running. */
  get pid(): number {
    if (this.#child?.pid === undefined) throw new Error(`${this.id} does not run`);
    return this.#child.pid;
  }

  /**
   * Starts the process, without waiting for it to be ready. At first, an exit is reported to
   * `onExit` with `isExpected` true. Call {@link treatExitAsUnexpected} once the process is
   * supposed to keep running.
   */
  spawn(
    command: readonly string[],
    { onErrorOutput, onExit, ...options }: ChildOptions,
  ): ChildProcess {
    const [program = "", ...args] = command;
    const child = spawn(program, args, options);
    child.stderr?.setEncoding("utf8").on("data", (text: string) => onErrorOutput?.(text));
    child.on("error", (error) => onErrorOutput?.(error.message));
    this.#child = child;
    this.state = "running";
    this.treatExitAsExpected();
    this.exited = new Promise((resolve) => {
      child.once("close", (code, signal) => {
        const exit = signal ?? code ?? 0;
        this.#child = null;
        this.state = "down";
        resolve(exit);
        onExit?.(exit, this.#isExitExpected);
      });
    });
    return child;
  }

  /**
   * Sends a signal. To terminate the process, use {@link terminate} instead. @throws Error if it is
   * not running.
   */
  signal(signal: NodeJS.Signals): void {
    if (this.#child === null) throw new Error(`${this.id} does not run`);
    // A child that could not be started has no process to signal.
    if (this.#child.pid !== undefined) this.#child.kill(signal);
  }

  pause(): void {
    this.signal("SIGSTOP");
    this.state = "paused";
  }

  resume(): void {
    if (!this.isRunning) return;
    this.signal("SIGCONT");
    this.state = "running";
  }

  /** Terminates the process, and resolves with how it exited, or with null if it was not running. */
  async terminate(signal: NodeJS.Signals = "SIGKILL"): Promise<DaemonExit | null> {
    if (!this.isRunning) return null;
    this.treatExitAsExpected();
    this.signal(signal);
    if (signal !== "SIGKILL") this.resume();
    return await this.exited;
  }

  treatExitAsExpected(): void {
    this.#isExitExpected = true;
  }

  treatExitAsUnexpected(): void {
    this.#isExitExpected = false;
  }
}
