import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { constants } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { readdirSync, readFileSync } from "node:fs";

import { CommandError } from "../shell/errors.ts";
import type { Environment } from "../shell/environment.ts";

/**
 * Common signals that are forwarded to the child command. Unhandled, they would kill this process
 * and leave the child running. A child of `quorate lock`, for example, would then run without its
 * lock.
 */
const RELAYED_SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP", "SIGQUIT", "SIGUSR2", "SIGALRM"] as const;
const TERMINAL_SIGNALS: ReadonlySet<string> = new Set(["SIGINT", "SIGQUIT"]);

/** Interval between checks for whether the processes have exited. */
const POLL_INTERVAL_MS = 50;
/**
 * SIGKILL is repeated to catch newly forked processes, but not forever, because another user's
 * processes cannot be killed.
 */
const KILL_ROUNDS = 20;

export interface ChildOptions {
  readonly environment: Environment;
  /** The child's standard input. Null inherits this process's. */
  readonly input: Uint8Array | null;
  /** Runs the child in its own process group, so that a signal also reaches its descendants. */
  readonly isDetached: boolean;
  /**
   * An entry of `environment`, written as `NAME=value`, that is unique to this command. The
   * command's descendants inherit the variable, so they can be recognized by their environment.
   */
  readonly identifyingVariable?: string;
}

/** A command that the user passed after `--`. */
export class ChildCommand {
  /** The exit code as a shell reports it: 128 plus the signal number if a signal killed it. */
  readonly ended: Promise<number>;
  readonly #child: ChildProcess;
  readonly #isDetached: boolean;
  readonly #tree: ProcessTree | null;

  private constructor(child: ChildProcess, { isDetached, identifyingVariable }: ChildOptions) {
    this.#child = child;
    this.#isDetached = isDetached;
    this.#tree =
      child.pid === undefined ? null : new ProcessTree(child.pid, identifyingVariable ?? null);
    this.ended = once(child, "exit").then(([code, signal]) => exitCode(code, signal));
  }

  /** @throws CommandError `notFound` or `failed` if it cannot be started. */
  static async start(commandArgs: readonly string[], options: ChildOptions): Promise<ChildCommand> {
    const [file = "", ...args] = commandArgs;
    const { environment, input, isDetached } = options;
    try {
      const child = spawn(file, args, {
        env: environment,
        detached: isDetached,
        stdio: [input === null ? "inherit" : "pipe", "inherit", "inherit"],
      });
      const command = new ChildCommand(child, options);
      command.ended.catch(() => undefined);
      // The command may exit without reading its input.
      child.stdin?.on("error", () => undefined);
      await once(child, "spawn");
      child.stdin?.end(input);
      return command;
    } catch (error) {
      throw toStartError(file, error);
    }
  }

  /** Signals the command and each of its descendants exactly once. */
  signal(name: NodeJS.Signals): void {
    const { pid } = this.#child;
    if (pid === undefined) return;
    // List descendants first: once a parent exits, its children can no longer be traced to it.
    const tree = this.#tree?.listRunning(this.#hasEnded()) ?? [];
    if (this.#isDetached) sendSignal(-pid, name);
    else if (!this.#hasEnded()) sendSignal(pid, name);
    for (const member of tree) {
      const wasSignalled = (this.#isDetached ? member.groupId : member.pid) === pid;
      if (!wasSignalled) sendSignal(member.pid, name);
    }
  }

  /** Sends SIGTERM to the command and its descendants, then SIGKILL to any left after `graceMs`. */
  async terminate(graceMs: number): Promise<void> {
    const killAtMs = performance.now() + graceMs;
    this.signal("SIGTERM");
    while (this.#isAnyRunning() && performance.now() < killAtMs) await sleep(POLL_INTERVAL_MS);
    for (let round = 0; round < KILL_ROUNDS && this.#isAnyRunning(); round++) {
      this.signal("SIGKILL");
      await sleep(POLL_INTERVAL_MS);
    }
    await this.ended;
  }

  #hasEnded(): boolean {
    return this.#child.exitCode !== null || this.#child.signalCode !== null;
  }

  #isAnyRunning(): boolean {
    const hasEnded = this.#hasEnded();
    return (this.#tree?.listRunning(hasEnded).length ?? 0) > 0 || !hasEnded;
  }
}

function sendSignal(pid: number, name: NodeJS.Signals): void {
  try {
    process.kill(pid, name);
  } catch {
    // The process has exited, or belongs to another user.
  }
}

function exitCode(code: unknown, signal: unknown): number {
  if (typeof code === "number") return code;
  return 128 + (constants.signals[signal as NodeJS.Signals] ?? 0);
}

function toStartError(file: string, error: unknown): unknown {
  if (!(error instanceof Error) || !("code" in error)) return error;
  const isMissing = error.code === "ENOENT";
  return new CommandError(isMissing ? "notFound" : "failed", `${file} cannot be started`, {
    why: [isMissing ? "there is no such command" : error.message],
    cause: error,
  });
}

/**
 * Catches signals and forwards them to a child command. This process is not killed by them, and can
 * wait for the command to exit.
 */
export class SignalRelay {
  readonly #listeners: readonly (readonly [NodeJS.Signals, () => void])[];

  /**
   * SIGINT and SIGQUIT are forwarded only if `isDetached`. Otherwise the command already gets them
   * from the terminal.
   */
  constructor(
    forward: (signal: NodeJS.Signals) => void,
    { isDetached }: { readonly isDetached: boolean },
  ) {
    this.#listeners = RELAYED_SIGNALS.map((signal) => {
      const isFromTerminal = TERMINAL_SIGNALS.has(signal) && !isDetached;
      return [signal, () => (isFromTerminal ? undefined : forward(signal))];
    });
    for (const [signal, listener] of this.#listeners) process.on(signal, listener);
  }

  end(): void {
    for (const [signal, listener] of this.#listeners) process.off(signal, listener);
  }
}

interface RunningProcess {
  readonly pid: number;
  readonly parentPid: number;
  readonly groupId: number;
  /** Distinguishes the process from a later one with the same pid. */
  readonly startTime: string;
}

/**
 * Finds a command's process and its descendants, so that they can be signalled one by one.
 * Signalling their process group is not always safe: on a terminal, the group also contains this
 * program and the rest of its shell pipeline.
 */
class ProcessTree {
  readonly #pid: number;
  readonly #identifyingVariable: string | null;
  /** Start times by pid. Once seen, a process stays in the tree even after its parent exits. */
  readonly #startTimeByPid: Map<number, string> = new Map();

  /**
   * `identifyingVariable` is an environment variable, as `NAME=value`, that only these processes
   * have. On Linux, it is used to find descendants whose parent has exited.
   */
  constructor(pid: number, identifyingVariable: string | null) {
    this.#pid = pid;
    this.#identifyingVariable = identifyingVariable;
  }

  /**
   * The running processes of the tree. `hasEnded` means that the command has exited, so its pid may
   * now belong to an unrelated process.
   */
  listRunning(hasEnded: boolean): RunningProcess[] {
    const processes =
      process.platform === "linux" ? listProcessesFromProc() : listProcessesWithPs();
    const ownGroupId = processes.find(({ pid }) => pid === process.pid)?.groupId;
    const tree = new Set(
      processes.filter(
        ({ pid, groupId, startTime }) =>
          (pid === this.#pid && !hasEnded) ||
          groupId === this.#pid ||
          this.#startTimeByPid.get(pid) === startTime ||
          (groupId === ownGroupId && this.#hasIdentifyingVariable(pid)),
      ),
    );
    const children = Map.groupBy(processes, ({ parentPid }) => parentPid);
    // Iterating a Set also visits the entries that the loop adds.
    for (const { pid, startTime } of tree) {
      this.#startTimeByPid.set(pid, startTime);
      for (const child of children.get(pid) ?? []) tree.add(child);
    }
    return [...tree];
  }

  #hasIdentifyingVariable(pid: number): boolean {
    return (
      this.#identifyingVariable !== null &&
      readProcFile(pid, "environ").split("\0").includes(this.#identifyingVariable)
    );
  }
}

/** Returns "" if the process has exited or the file is not readable. */
function readProcFile(pid: number, file: string): string {
  return tryOrDefault(() => readFileSync(`/proc/${pid}/${file}`, "utf8"), "");
}

function listProcessesFromProc(): RunningProcess[] {
  const pids = tryOrDefault(() => readdirSync("/proc"), [])
    .map(Number)
    .filter(Number.isInteger);
  return pids.flatMap((pid) => {
    const text = readProcFile(pid, "stat");
    // The program's name is in parentheses, and may itself contain spaces and parentheses. So count
    // the fields from the last ")".
    const fields = text.slice(text.lastIndexOf(")") + 2).split(" ");
    return parseIfRunning(pid, fields, fields[19] ?? "");
  });
}

function listProcessesWithPs(): RunningProcess[] {
  const args = ["-A", "-o", "pid=,stat=,ppid=,pgid=,lstart="];
  // Start times identify processes, so they must not change with the time zone.
  const env = { ...process.env, TZ: "UTC0" };
  const text = tryOrDefault(() => execFileSync("ps", args, { encoding: "utf8", env }), "");
  return text.split("\n").flatMap((line) => {
    const [pid, ...fields] = line.trim().split(/\s+/u);
    return parseIfRunning(Number(pid), fields, fields.slice(3).join(" "));
  });
}

function parseIfRunning(
  pid: number,
  [state = "", parent, group]: readonly string[],
  startTime: string,
): RunningProcess[] {
  if (startTime === "" || /^[XZ]/u.test(state)) return [];
  return [{ pid, parentPid: Number(parent), groupId: Number(group), startTime }];
}

function tryOrDefault<T>(read: () => T, fallback: T): T {
  try {
    return read();
  } catch {
    return fallback;
  }
}
