import { closeSync, openSync, readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { ChildDaemon, type DaemonExit } from "../../cli/src/process/child-daemon.ts";
import { eventually } from "./eventually.ts";
import { killOnExit } from "./process-exit.ts";
import { QUORATED } from "./quorated.ts";

const OUTPUT_TAIL_LINES = 5;
/**
 * How often to poll the log. Polling faster would be wasteful, because each poll rereads the whole
 * file.
 */
const POLL_INTERVAL_MS = 40;

export type { DaemonExit };

/** One line of a daemon's log. */
export type LogLine = Readonly<Record<string, unknown>>;

export interface DaemonOptions {
  readonly id: string;
  readonly address: string;
  readonly dataDirectory: string;
  /** The file that receives the daemon's stdout and stderr, across all launches. */
  readonly logFile: string;
  /** Flags other than `--name`, `--data-dir` and `--initial-cluster`. */
  readonly flags: readonly string[];
  /** Put before the program's own command line, e.g. strace and its flags. */
  readonly commandPrefix?: readonly string[] | undefined;
  /** What runs the program. Default: the Node.js of this process. */
  readonly interpreter?: string;
  /** Default: the current build of `quorated`. */
  readonly program?: string | undefined;
  readonly environment?: Readonly<Record<string, string>> | undefined;
  /** Called when the process exits unexpectedly. */
  readonly onUnexpectedExit?: (exit: DaemonExit) => void;
}

export interface LaunchOptions {
  readonly flags?: readonly string[];
  /** Overrides the daemon's program for this launch. */
  readonly program?: string;
  /**
   * If true, an exit of the process is not reported as unexpected until
   * {@link Daemon.treatExitAsUnexpected} is called.
   */
  readonly mayExit?: boolean;
}

/**
 * Runs the real server program, `quorated`, as a child process. The daemon can be started and
 * stopped repeatedly.
 */
export class Daemon extends ChildDaemon {
  readonly address: string;
  readonly port: number;
  readonly dataDirectory: string;
  /**
   * The value of `--initial-cluster`. Initially it lists only this node; a `DaemonCluster`
   * overwrites it.
   */
  initialCluster: string;
  readonly #options: DaemonOptions;
  #lastExit: DaemonExit | null = null;
  #logOffsetAtLaunch = 0;

  constructor(options: DaemonOptions) {
    super(options.id);
    this.#options = options;
    this.address = options.address;
    this.port = Number(options.address.split(":").at(-1));
    this.dataDirectory = options.dataDirectory;
    this.initialCluster = `${options.id}=${options.address}`;
  }

  /** How its last process exited, or null if none has exited yet. */
  get lastExit(): DaemonExit | null {
    return this.#lastExit;
  }

  /**
   * Starts the daemon in its own session, so that Ctrl-C does not reach it, and returns
   * immediately. The daemon is killed when this process exits.
   */
  launch({ flags = [], program, mayExit = false }: LaunchOptions = {}): void {
    if (this.isRunning) throw new Error(`${this.id} runs already`);
    this.#logOffsetAtLaunch = this.logLength();
    const logFd = openSync(this.#options.logFile, "a");
    const command = [
      ...(this.#options.commandPrefix ?? []),
      this.#options.interpreter ?? process.execPath,
      program ?? this.#options.program ?? QUORATED,
      `--name=${this.id}`,
      `--data-dir=${this.dataDirectory}`,
      `--initial-cluster=${this.initialCluster}`,
      ...this.#options.flags,
      ...flags,
    ];
    const child = this.spawn(command, {
      detached: true,
      stdio: ["ignore", logFd, logFd],
      env: { ...process.env, NODE_CHANNEL_FD: undefined, ...this.#options.environment },
      onExit: (exit, isExpected) => {
        this.#lastExit = exit;
        if (!isExpected) this.#options.onUnexpectedExit?.(exit);
      },
    });
    closeSync(logFd);
    killOnExit(child);
    if (!mayExit) this.treatExitAsUnexpected();
  }

  /** Marks the exit as expected, and waits for it. Returns null on timeout. */
  async waitForExit(timeoutMs?: number): Promise<DaemonExit | null> {
    this.treatExitAsExpected();
    if (timeoutMs === undefined) return await this.exited;
    return await Promise.race([this.exited, sleep(timeoutMs, null, { ref: false })]);
  }

  /** All output since the last launch, including lines that are not log records. */
  get output(): string {
    return this.#outputSince(this.#logOffsetAtLaunch);
  }

  /** The log records since the last launch. */
  get log(): LogLine[] {
    return this.loggedSince(this.#logOffsetAtLaunch);
  }

  /** The last lines of output, for a failure report. */
  get outputTail(): string {
    return `${this.id}: …\n${this.output.trimEnd().split("\n").slice(-OUTPUT_TAIL_LINES).join("\n")}`;
  }

  /** Waits for a line of {@link Daemon.log}. */
  waitForLog(matches: (line: LogLine) => boolean): Promise<LogLine> {
    const what = `a line in the log of ${this.id}`;
    return eventually(what, () => this.log.find(matches), undefined, POLL_INTERVAL_MS);
  }

  /** Waits until the daemon logs that it is ready. */
  async waitUntilReady(): Promise<void> {
    await this.waitForLog(({ msg }) => msg === "ready");
  }

  /** The current length of the log file, which is the offset of the next output. */
  logLength(): number {
    return this.#outputSince(0).length;
  }

  /** The log records written since {@link logLength} returned `offset`. */
  loggedSince(offset: number): LogLine[] {
    return this.#outputSince(offset)
      .split("\n")
      .flatMap((line) => {
        try {
          const parsed: unknown = JSON.parse(line);
          return typeof parsed === "object" && parsed !== null ? [{ ...parsed }] : [];
        } catch {
          // A crashing process also prints lines that are not JSON.
          return [];
        }
      });
  }

  #outputSince(offset: number): string {
    try {
      return readFileSync(this.#options.logFile, "latin1").slice(offset);
    } catch {
      return "";
    }
  }
}
