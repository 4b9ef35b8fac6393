import { Worker } from "node:worker_threads";
import { asError } from "@quorate/wire/text";
import type { EncodedState } from "../../kv/machine/encoded-state.ts";
import { threadLauncher } from "../messages/kept-file.ts";
import { resourceLimitsFor } from "../messages/process-messages.ts";
import type { Listing, ListingJob, SideJob } from "../messages/side-jobs.ts";
import { keptPrograms } from "./kept-programs.ts";
import { leaveRemovedFolder } from "./working-folder.ts";

/**
 * Merges and lists states, each in a new thread of the node. The thread lacks the module, so no handler
 * can delay or affect the result. Each job decodes the state, and the quota allows for one such copy,
 * so they take turns.
 */
export class SideJobs {
  readonly #program = keptPrograms().sideThread;
  readonly #heapMaxBytes: number | null;
  /** The functions that start them. The first one is running. */
  readonly #queue: (() => void)[] = [];
  #thread: Worker | null = null;
  #isClosed = false;

  constructor(heapMaxBytes: number | null) {
    this.#heapMaxBytes = heapMaxBytes;
  }

  merge(state: EncodedState, done: (image: Uint8Array | Error) => void): void {
    this.#enqueue({ kind: "merge", state }, done);
  }

  list(listing: ListingJob, done: (listing: Listing | Error) => void): void {
    this.#enqueue({ kind: "listing", listing }, done);
  }

  /** No callback is called afterwards. */
  close(): void {
    this.#isClosed = true;
    void this.#thread?.terminate();
  }

  #enqueue<Result>(job: SideJob, done: (result: Result | Error) => void): void {
    const start = (): void => this.#run(job, done);
    this.#queue.push(start);
    if (this.#queue.length === 1) start();
  }

  #run<Result>(job: SideJob, done: (result: Result | Error) => void): void {
    if (this.#isClosed) return;
    leaveRemovedFolder();
    const thread = new Worker(threadLauncher(), {
      name: job.kind,
      workerData: { program: this.#program, job },
      // It runs none of the user's code, so it gets neither options nor preloaded files.
      execArgv: [],
      env: {},
      resourceLimits: resourceLimitsFor(this.#heapMaxBytes),
    });
    this.#thread = thread;
    let result: Result | Error = new Error("its thread exited");
    thread.on("message", (message: Result) => {
      result = message;
    });
    thread.on("error", (error) => {
      result = asError(error);
    });
    // Only now is its copy of the state freed.
    thread.once("exit", () => {
      if (this.#isClosed) return;
      this.#queue.shift();
      this.#queue[0]?.();
      done(result);
    });
    thread.unref();
  }
}
