import { closeSync, openSync, readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { ChildDaemon, type DaemonEnd } from "../../cli/src/process/child-daemon.ts";
import { eventually } from "./eventually.ts";
import { killOnExit } from "./own-end.ts";
import { QUORATED } from "./quorated.ts";

const LAST_LINES = 5;
/** The whole log is read each time. */
const ASK_EVERY_MS = 40;

export type { DaemonEnd };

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
export class Daemon extends ChildDaemon {
  readonly address: string;
  readonly port: number;
  readonly dataDirectory: string;
  /** `--initial-cluster`: itself, until its cluster says more. */
  members: string;
  readonly #options: DaemonOptions;
  #lastEnd: DaemonEnd | null = null;
  #launchedAt = 0;

  constructor(options: DaemonOptions) {
    super(options.id);
    this.#options = options;
    this.address = options.address;
    this.port = Number(options.address.split(":").at(-1));
    this.dataDirectory = options.dataDirectory;
    this.members = `${options.id}=${options.address}`;
  }

  /** How its last process ended; null: none has. */
  get lastEnd(): DaemonEnd | null {
    return this.#lastEnd;
  }

  /**
   * Starts it, in a session of its own: a Ctrl-C does not reach it. It ends with this process at
   * the latest. Returns at once.
   */
  launch({ flags = [], program, mayEnd = false }: LaunchOptions = {}): void {
    if (this.isRunning) throw new Error(`${this.id} runs already`);
    this.#launchedAt = this.logLength();
    const log = openSync(this.#options.logFile, "a");
    const command = [
      ...(this.#options.commandPrefix ?? []),
      process.execPath,
      program ?? this.#options.program ?? QUORATED,
      `--name=${this.id}`,
      `--data-dir=${this.dataDirectory}`,
      `--initial-cluster=${this.members}`,
      ...this.#options.flags,
      ...flags,
    ];
    const child = this.spawn(command, {
      detached: true,
      stdio: ["ignore", log, log],
      env: { ...process.env, NODE_CHANNEL_FD: undefined, ...this.#options.environment },
      onEnd: (end, isExpected) => {
        this.#lastEnd = end;
        if (!isExpected) this.#options.onUnexpectedEnd?.(end);
      },
    });
    closeSync(log);
    killOnExit(child);
    if (!mayEnd) this.expectNoEnd();
  }

  /** Says that its end is meant to come, and waits for it; null: it does not in that time. */
  async awaitEnd(timeoutMs?: number): Promise<DaemonEnd | null> {
    this.allowEnd();
    if (timeoutMs === undefined) return await this.ended;
    return await Promise.race([this.ended, sleep(timeoutMs, null, { ref: false })]);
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
