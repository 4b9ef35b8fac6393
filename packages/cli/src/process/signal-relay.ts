import { setTimeout as sleep } from "node:timers/promises";

import type { ChildCommand } from "./child-command.ts";
import { GroupWitness } from "./group-witness.ts";
import { interceptSignals, isUnderNohup } from "./interrupts.ts";

/** Unhandled, these common signals would kill this process and leave the job running. */
export const FORWARDED_SIGNALS: readonly NodeJS.Signals[] = [
  "SIGINT",
  "SIGTERM",
  "SIGHUP",
  "SIGQUIT",
  "SIGUSR1",
  "SIGUSR2",
  "SIGALRM",
];

/**
 * A signal is forwarded after this long, and repeats meanwhile count as one. `timeout` signals both a
 * process and its group, and npm passes on a signal that its child has also got.
 */
const MERGE_MS = 50;
/** How long a job has after SIGTSTP to restore the terminal, before it is suspended regardless. */
const SUSPEND_MS = 100;

/** One for all jobs, because `watch` runs many. */
let sharedWitness: GroupWitness | null = null;

/** Passes this process's signals on to a job, so that each reaches it once. */
export class SignalRelay {
  readonly received: Set<NodeJS.Signals> = new Set();
  /** Null if the job has a process group of its own. */
  readonly #witness: GroupWitness | null;
  readonly #job = Promise.withResolvers<ChildCommand>();
  readonly #inFlight = new Map<NodeJS.Signals, Promise<void>>();
  readonly #listeners = new DisposableStack();
  #hasStarted = false;
  #isSuspending = false;

  constructor(isJobDetached: boolean, onSignal: (name: NodeJS.Signals) => void) {
    this.#witness = isJobDetached
      ? null
      : (sharedWitness ??= new GroupWitness([...FORWARDED_SIGNALS, "SIGTSTP"]));
    const relay = (name: NodeJS.Signals): void => {
      if (name === "SIGHUP" && isUnderNohup()) return;
      this.received.add(name);
      if (!this.#inFlight.has(name)) this.#inFlight.set(name, this.#forward(name));
      onSignal(name);
    };
    this.#listeners.use(interceptSignals(FORWARDED_SIGNALS, relay));
    this.#listeners.use(interceptSignals(["SIGTSTP"], () => void this.#suspend()));
    this.#listeners.use(interceptSignals(["SIGCONT"], () => (this.#isSuspending = false)));
  }

  /** Starts the job, once it is possible to tell which signals it gets by itself. */
  async start(startJob: () => Promise<ChildCommand>): Promise<ChildCommand> {
    await this.#witness?.catchUp();
    this.#hasStarted = true;
    const job = await startJob();
    this.#job.resolve(job);
    return job;
  }

  /** Resolves once the job has been sent the signals that were received so far. */
  async forwarded(): Promise<void> {
    await Promise.all(this.#inFlight.values());
  }

  async #forward(name: NodeJS.Signals): Promise<void> {
    const isEarly = !this.#hasStarted;
    const [job] = await Promise.all([this.#job.promise, sleep(MERGE_MS)]);
    const hasGroupGotIt = (await this.#witness?.hasSeen(name)) === true;
    if (isEarly) job.signal(name);
    else job.forward(name, hasGroupGotIt);
    this.#inFlight.delete(name);
  }

  /** A suspended process loses its lock, so no part of the job may run on meanwhile. */
  async #suspend(): Promise<void> {
    if (this.#isSuspending) return;
    this.#isSuspending = true;
    await this.#forward("SIGTSTP");
    await sleep(SUSPEND_MS);
    const job = await this.#job.promise;
    // SIGCONT may have come already.
    if (this.#isSuspending) {
      job.signal("SIGSTOP");
      process.kill(process.pid, "SIGSTOP");
    }
    this.#isSuspending = false;
    job.signal("SIGCONT");
  }

  [Symbol.dispose](): void {
    this.#listeners.dispose();
  }
}
