import type { ChildProcess } from "node:child_process";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { constants } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";

import { CommandError } from "../shell/errors.ts";
import type { Environment } from "../shell/environment.ts";
import { ProcessFamily } from "./process-family.ts";

/** How often it is looked whether processes have ended. */
const LOOK_MS = 50;
/** SIGKILL is repeated for processes that were started meanwhile, but another user's never end by it. */
const KILL_ROUNDS = 20;

export interface ChildOptions {
  readonly environment: Environment;
  /** What it reads; null: what this process would. */
  readonly input: Uint8Array | null;
  /** In a group of its own, so that a signal reaches whatever it starts. */
  readonly isApart: boolean;
  /** A `NAME=value` of `environment` that no other command has: it tells what this one started. */
  readonly mark?: string;
}

/** A command that somebody put behind `--`. */
export class ChildCommand {
  /** Its exit code, as a shell has it: 128 and more where a signal ended it. */
  readonly ended: Promise<number>;
  readonly #child: ChildProcess;
  readonly #isApart: boolean;
  readonly #family: ProcessFamily | null;

  private constructor(child: ChildProcess, { isApart, mark }: ChildOptions) {
    this.#child = child;
    this.#isApart = isApart;
    this.#family = child.pid === undefined ? null : new ProcessFamily(child.pid, mark ?? null);
    this.ended = once(child, "exit").then(([code, signal]) => exitCode(code, signal));
  }

  /** @throws CommandError `notFound` or `failed` where it cannot be started. */
  static async start(words: readonly string[], options: ChildOptions): Promise<ChildCommand> {
    const [file = "", ...args] = words;
    const { environment, input, isApart } = options;
    try {
      const child = spawn(file, args, {
        env: environment,
        detached: isApart,
        stdio: [input === null ? "inherit" : "pipe", "inherit", "inherit"],
      });
      const command = new ChildCommand(child, options);
      command.ended.catch(() => undefined);
      // A command need not read what it is given.
      child.stdin?.on("error", () => undefined);
      await once(child, "spawn");
      child.stdin?.end(input);
      return command;
    } catch (error) {
      throw cannotStart(file, error);
    }
  }

  /** Sends a signal to it and to all that it started, once to each. */
  signal(name: NodeJS.Signals): void {
    const { pid } = this.#child;
    if (pid === undefined) return;
    // Look first: once a parent has ended, nothing leads to its children.
    const family = this.#family?.running(this.#hasEnded()) ?? [];
    if (this.#isApart) send(-pid, name);
    else if (!this.#hasEnded()) send(pid, name);
    for (const member of family) {
      const isReached = (this.#isApart ? member.groupId : member.pid) === pid;
      if (!isReached) send(member.pid, name);
    }
  }

  /** Ends it and all that it started: SIGTERM, and SIGKILL for what is left after `graceMs`. */
  async terminate(graceMs: number): Promise<void> {
    const killAtMs = performance.now() + graceMs;
    this.signal("SIGTERM");
    while (this.#isAnyLeft() && performance.now() < killAtMs) await sleep(LOOK_MS);
    for (let round = 0; round < KILL_ROUNDS && this.#isAnyLeft(); round++) {
      this.signal("SIGKILL");
      await sleep(LOOK_MS);
    }
    await this.ended;
  }

  #hasEnded(): boolean {
    return this.#child.exitCode !== null || this.#child.signalCode !== null;
  }

  #isAnyLeft(): boolean {
    const hasEnded = this.#hasEnded();
    return (this.#family?.running(hasEnded).length ?? 0) > 0 || !hasEnded;
  }
}

function send(pid: number, name: NodeJS.Signals): void {
  try {
    process.kill(pid, name);
  } catch {
    // It has ended, or belongs to another user.
  }
}

function exitCode(code: unknown, signal: unknown): number {
  if (typeof code === "number") return code;
  return 128 + (constants.signals[signal as NodeJS.Signals] ?? 0);
}

function cannotStart(file: string, error: unknown): unknown {
  if (!(error instanceof Error) || !("code" in error)) return error;
  const isMissing = error.code === "ENOENT";
  return new CommandError(isMissing ? "notFound" : "failed", `${file} cannot be started`, {
    why: [isMissing ? "there is no such command" : error.message],
    cause: error,
  });
}
