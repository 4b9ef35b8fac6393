import type { ChildProcess } from "node:child_process";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync, readFileSync } from "node:fs";
import { eventually } from "./eventually.ts";
import { whenThisProcessEnds } from "./own-end.ts";
import { QUORATED } from "./quorated.ts";

const LAST_LINES = 5;
/** The whole log is read each time. */
const ASK_EVERY_MS = 40;

/** How a daemon's process ended: its exit code, or the signal that ended it. */
export type DaemonEnd = number | NodeJS.Signals;

/** One line of a daemon's log. */
export type LogLine = Readonly<Record<string, unknown>>;

export interface DaemonOptions {
  readonly id: string;
  readonly address: string;
  readonly dataDirectory: string;
  /** Takes all that its processes print. */
  readonly logFile: string;
  /** Without its name, its data directory and the members. */
  readonly flags: readonly string[];
  /** Put before the program's own command line, e.g. strace and its flags. */
  readonly commandPrefix?: readonly string[] | undefined;
  /** Default: today's `quorated`. */
  readonly program?: string | undefined;
  readonly environment?: Readonly<Record<string, string>> | undefined;
  /** Its process is gone, and nobody has said that it would be. */
  readonly onUnexpectedEnd?: (end: DaemonEnd) => void;
}

export interface LaunchOptions {
  readonly flags?: readonly string[];
  /** Another program than the daemon's own, this time. */
  readonly program?: string;
  /** It may end by itself, until {@link Daemon.expectNoEnd}. */
  readonly mayEnd?: boolean;
}

/** One real `quorated`, started and ended as often as need be. */
export class Daemon {
  readonly id: string;
  readonly address: string;
  readonly port: number;
  readonly dataDirectory: string;
  /** `--initial-cluster`: itself, until its cluster says more. */
  members: string;
  readonly #options: DaemonOptions;
  #process: ChildProcess | null = null;
  #isPaused = false;
  #isEndExpected = false;
  #lastEnd: DaemonEnd | null = null;
  #launchedAt = 0;

  constructor(options: DaemonOptions) {
    this.#options = options;
    this.id = options.id;
    this.address = options.address;
    this.port = Number(options.address.split(":").at(-1));
    this.dataDirectory = options.dataDirectory;
    this.members = `${options.id}=${options.address}`;
  }

  get isRunning(): boolean {
    return this.#process !== null;
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }

  /** How its last process ended; null: none has. */
  get lastEnd(): DaemonEnd | null {
    return this.#lastEnd;
  }

  /** @throws Error when it does not run. */
  get pid(): number {
    if (this.#process?.pid === undefined) throw new Error(`${this.id} does not run`);
    return this.#process.pid;
  }

  /**
   * Starts it, in a session of its own: a Ctrl-C does not reach it. It ends with this process at
   * the latest. Returns at once.
   */
  launch({ flags = [], program, mayEnd = false }: LaunchOptions = {}): void {
    if (this.#process !== null) throw new Error(`${this.id} runs already`);
    this.#launchedAt = this.logLength();
    const log = openSync(this.#options.logFile, "a");
    const [command = "", ...args] = [
      ...(this.#options.commandPrefix ?? []),
      process.execPath,
      program ?? this.#options.program ?? QUORATED,
      `--name=${this.id}`,
      `--data-dir=${this.dataDirectory}`,
      `--initial-cluster=${this.members}`,
      ...this.#options.flags,
      ...flags,
    ];
    const child = spawn(command, args, {
      detached: true,
      stdio: ["ignore", log, log],
      env: { ...process.env, NODE_CHANNEL_FD: undefined, ...this.#options.environment },
    });
    closeSync(log);
    const forget = whenThisProcessEnds(() => child.kill("SIGKILL"));
    this.#process = child;
    this.#isPaused = false;
    this.#isEndExpected = mayEnd;
    const onEnd = (end: DaemonEnd): void => {
      forget();
      this.#process = null;
      this.#lastEnd = end;
      this.#isPaused = false;
      if (!this.#isEndExpected) this.#options.onUnexpectedEnd?.(end);
    };
    child.once("exit", (code, signal) => onEnd(code ?? signal ?? "SIGKILL"));
    child.once("error", () => onEnd(1));
  }

  /** For a signal that ends it, see {@link Daemon.end}. */
  signal(signal: NodeJS.Signals): void {
    process.kill(this.pid, signal);
  }

  /** SIGSTOP. */
  pause(): void {
    this.signal("SIGSTOP");
    this.#isPaused = true;
  }

  /** SIGCONT, where it is paused. */
  resume(): void {
    if (!this.#isPaused) return;
    this.signal("SIGCONT");
    this.#isPaused = false;
  }

  /** Ends it and waits until it is gone; null: it did not run. */
  async end(signal: NodeJS.Signals = "SIGKILL"): Promise<DaemonEnd | null> {
    const child = this.#process;
    if (child === null) return null;
    const ended = this.awaitEnd();
    child.kill(signal);
    if (signal !== "SIGKILL") this.resume();
    return await ended;
  }

  /** Says that its end is meant to come, and waits for it; null: it does not in that time. */
  async awaitEnd(timeoutMs?: number): Promise<DaemonEnd | null> {
    const child = this.#process;
    if (child === null) return this.#lastEnd;
    this.allowEnd();
    const options = timeoutMs === undefined ? {} : { signal: AbortSignal.timeout(timeoutMs) };
    try {
      await once(child, "exit", options);
    } catch {
      return null;
    }
    return this.#lastEnd;
  }

  /** From here on it may end by itself, until {@link Daemon.expectNoEnd}. */
  allowEnd(): void {
    this.#isEndExpected = true;
  }

  /** From here on its end is unexpected again. */
  expectNoEnd(): void {
    this.#isEndExpected = false;
  }

  /** What it has printed since it was launched last, whether lines of a log or not. */
  get printed(): string {
    return this.#printedSince(this.#launchedAt);
  }

  /** What it has logged since it was launched last. */
  get log(): LogLine[] {
    return this.loggedSince(this.#launchedAt);
  }

  /** The end of that, for a failure. */
  get lastWords(): string {
    return `${this.id}: …\n${this.printed.trimEnd().split("\n").slice(-LAST_LINES).join("\n")}`;
  }

  /** Waits for a line of {@link Daemon.log}. */
  logged(isIt: (line: LogLine) => boolean): Promise<LogLine> {
    const what = `a line in the log of ${this.id}`;
    return eventually(what, () => this.log.find(isIt), undefined, ASK_EVERY_MS);
  }

  /** Waits until it says that it serves. */
  async ready(): Promise<void> {
    await this.logged(({ msg }) => msg === "ready");
  }

  /** How long all that it ever printed is now: where what it says next will begin. */
  logLength(): number {
    return this.#printedSince(0).length;
  }

  /** The lines that it logged since its log had this length. */
  loggedSince(length: number): LogLine[] {
    return this.#printedSince(length)
      .split("\n")
      .flatMap((line) => {
        try {
          const parsed: unknown = JSON.parse(line);
          return typeof parsed === "object" && parsed !== null ? [{ ...parsed }] : [];
        } catch {
          // Not all that a dying process prints is a line of the log.
          return [];
        }
      });
  }

  #printedSince(length: number): string {
    try {
      return readFileSync(this.#options.logFile, "latin1").slice(length);
    } catch {
      return "";
    }
  }
}
