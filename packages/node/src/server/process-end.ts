import { isatty } from "node:tty";
import type { Logger } from "pino";
import { StorageError } from "../storage/index.ts";
import type { QuorateServer } from "./server.ts";

/** Exit codes of the daemon. */
export const EXIT = {
  stopped: 0,
  configuration: 2,
  /** The directory or the port belongs to someone else. */
  conflict: 9,
  /** A bug: a broken invariant, or an exception that nobody expected. */
  bug: 70,
  /** The data directory cannot be read or written. */
  io: 74,
  /** The node's own host name does not lead to this machine yet: a restart may help. */
  temporary: 75,
} as const;

/**
 * Ends the process on everything that nobody handles, with one line of the reason: after a bug
 * nothing may be promised any more. Call it first. `saveTrace` returns the file that the line names.
 */
export function endOnUnhandled(log: Logger, saveTrace: () => string | null = () => null): void {
  const end = (error: unknown): void => {
    log.fatal({ err: error, exitCode: EXIT.bug, trace: saveTrace() }, "ended by a bug");
    process.exit(EXIT.bug);
  };
  process.on("uncaughtException", end);
  process.on("unhandledRejection", end);
}

/**
 * Ends the process after a failed write or sync: never retried, because the system may have
 * dropped what it could not write. By SIGABRT: on an orderly exit SQLite would copy what was
 * never synced from its write-ahead log into the database.
 */
export function endOnDiskFailure(log: Logger, error: Error): void {
  const facts = error instanceof StorageError ? { code: error.code, subject: error.subject } : {};
  log.fatal({ err: error, ...facts }, "ended by a failed disk");
  process.abort();
}

/** Signals that ask for an end: of an operator, a container, a keyboard, a power supply, a limit. */
const STOPPING = ["SIGTERM", "SIGINT", "SIGQUIT", "SIGPWR", "SIGXCPU"] as const;

/**
 * Signals that mean no harm, as tools send them that move logs; but they would end the process, or
 * (SIGUSR1, in Node) open its debugger to everybody on this machine.
 */
const SURVIVED = ["SIGHUP", "SIGUSR1", "SIGUSR2"] as const;

const FIRST_PROCESS = 1;
const STANDARD_STREAMS = [0, 1, 2] as const;

/**
 * What signals do. Node gives every signal its default action back, also where `nohup` had one
 * ignored, and the first process of a container has no default actions: so each is answered, from the
 * start on.
 */
export class SignalHandler {
  readonly #log: Logger;
  readonly #reopenLog: () => boolean;
  readonly #terminals: readonly number[] = STANDARD_STREAMS.filter((stream) => isatty(stream));
  #server: Pick<QuorateServer, "stop"> | null = null;
  #isStopping = false;
  /** The signal that came to the first process of a container before there was something to stop. */
  #awaited: NodeJS.Signals | null = null;

  /** Listens from now on. `reopenLog`: its file may have been moved; says whether there is a new one. */
  constructor(log: Logger, reopenLog: () => boolean) {
    this.#log = log;
    this.#reopenLog = reopenLog;
    for (const signal of STOPPING) process.on(signal, () => this.#stop(signal));
    for (const signal of SURVIVED) process.on(signal, () => this.#survive(signal));
  }

  /** From now on there is something to stop in order. */
  serves(server: Pick<QuorateServer, "stop">): void {
    this.#server = server;
    if (this.#awaited !== null) this.#stop(this.#awaited);
  }

  /** In order and with exit code 0; a second signal ends the process at once, safe as any crash. */
  #stop(signal: NodeJS.Signals): void {
    const server = this.#server;
    if (server === null) {
      this.#stopStarting(signal);
      return;
    }
    this.#log.info({ signal }, `${this.#isStopping ? "ends at once" : "stops"}: ${signal}`);
    if (this.#isStopping) endBy("SIGKILL");
    if (this.#isStopping) return;
    this.#isStopping = true;
    server.stop().then(
      () => {
        this.#log.info("stopped");
        process.exit(EXIT.stopped);
      },
      (error: unknown) => {
        this.#log.fatal({ err: error, exitCode: EXIT.bug }, "could not stop in order");
        process.exit(EXIT.bug);
      },
    );
  }

  /** The default action, which the first process of a container has not: that stops when it has started. */
  #stopStarting(signal: NodeJS.Signals): void {
    const mustWait = process.pid === FIRST_PROCESS && this.#awaited === null;
    this.#awaited = signal;
    this.#log.info({ signal }, `${mustWait ? "stops once it has started" : "ends"}: ${signal}`);
    if (!mustWait) endBy(signal);
  }

  #survive(signal: (typeof SURVIVED)[number]): void {
    // A terminal that has closed is none any more.
    if (signal === "SIGHUP" && this.#terminals.some((stream) => !isatty(stream))) {
      this.#stop(signal);
      return;
    }
    const isNew = this.#reopenLog();
    this.#log.info(
      { signal },
      `goes on after ${signal}${isNew ? ", its log file opened anew" : ""}`,
    );
  }
}

/** Without any cleaning up: SQLite's would change a directory that nobody has judged yet. */
function endBy(signal: NodeJS.Signals): void {
  if (signal !== "SIGKILL") process.removeAllListeners(signal);
  process.kill(process.pid, signal);
  // The first process of a container is not ended by its own signals.
  if (process.pid === FIRST_PROCESS) process.abort();
}
