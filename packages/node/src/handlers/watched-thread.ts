import { once } from "node:events";
import type { Worker } from "node:worker_threads";
import type { Clock, Timer } from "../ports/clock.ts";
import type { Batch, BatchResult } from "./handler-runner.ts";
import { joinRecords, splitRecords } from "./records.ts";
import { DECODING, type FromThread, POSITION, STEP, type ToThread } from "./thread-messages.ts";

/** Time is counted in checks, so that a pause of the whole process is not charged to a handler. */
const CHECKS_PER_TIMEOUT = 10;
/** How long a replacement thread may take to load the module. */
const LOAD_TIMEOUT_MS = 60_000;

interface Thread {
  readonly worker: Worker;
  readonly progress: Int32Array;
  isLoaded: boolean;
}

type Job = { readonly batch: Batch; readonly done: (result: BatchResult) => void } | "dropDraft";

/**
 * Runs handlers in a thread that loads the module. A call that takes too long, exhausts the heap or
 * exits ends that thread, and the next batch starts another.
 */
export class WatchedThread {
  readonly #clock: Clock;
  readonly #startWorker: (progress: Int32Array) => Worker;
  /** The first one is running. */
  readonly #jobs: Job[] = [];
  #thread: Thread | null = null;
  #watchdog: Timer | null = null;
  #isClosed = false;

  constructor(clock: Clock, startWorker: (progress: Int32Array) => Worker) {
    this.#clock = clock;
    this.#startWorker = startWorker;
  }

  /** Loads the module now, because its file may be edited before the first call arrives. */
  async start(): Promise<void> {
    const { worker } = this.#startThread();
    worker.ref();
    const exited = once(worker, "exit").then(([code]) => {
      throw new Error(`it exited with code ${String(code)}`);
    });
    await Promise.race([once(worker, "message"), exited]);
    worker.unref();
  }

  run(batch: Batch, done: (result: BatchResult) => void): void {
    if (this.#jobs.push({ batch, done }) === 1) this.#runFirstJob();
  }

  dropDraft(): void {
    if (this.#jobs.push("dropDraft") === 1) this.#runFirstJob();
  }

  /** The creator of the workers terminates them. */
  close(): void {
    this.#isClosed = true;
    this.#thread = null;
    this.#watchdog?.cancel();
  }

  #runFirstJob(): void {
    while (this.#jobs[0] === "dropDraft") {
      this.#jobs.shift();
      post(this.#thread, "dropDraft");
    }
    const [job] = this.#jobs;
    if (typeof job !== "object" || this.#isClosed) return;
    const thread = this.#thread ?? this.#startThread();
    const { batch } = job;
    // Posting a view would copy its whole buffer.
    post(thread, {
      ...batch,
      effects: new Uint8Array(batch.effects),
      calls: joinRecords(batch.calls),
    });
    if (this.#watchdog === null) this.#watch(thread, batch.timeoutMs, 0);
  }

  #finishJob(result: BatchResult): void {
    const job = this.#jobs.shift();
    this.#runFirstJob();
    if (typeof job === "object") job.done(result);
  }

  #watch(thread: Thread, timeoutMs: number, stalledMs: number): void {
    const { progress } = thread;
    const [step, intervalMs] = [
      Atomics.load(progress, STEP),
      Math.ceil(timeoutMs / CHECKS_PER_TIMEOUT),
    ];
    this.#watchdog = this.#clock.after(intervalMs, () => {
      this.#watchdog = null;
      if (this.#jobs.length === 0) return;
      const hasMoved =
        Atomics.load(progress, STEP) !== step || Atomics.load(progress, POSITION) === DECODING;
      const waitedMs = hasMoved ? 0 : stalledMs + intervalMs;
      const [limitMs, reason] = thread.isLoaded
        ? [
            timeoutMs,
            `it did not end within ${timeoutMs} ms (the nodes' setting handler-timeout-ms)`,
          ]
        : [LOAD_TIMEOUT_MS, "its module did not finish loading"];
      if (waitedMs < limitMs) this.#watch(thread, timeoutMs, waitedMs);
      else this.#endThread(thread, reason);
    });
  }

  #endThread(thread: Thread, reason: string): void {
    if (this.#thread !== thread) return;
    this.#thread = null;
    this.#watchdog?.cancel();
    this.#watchdog = null;
    void thread.worker.terminate();
    const position = Math.max(0, Atomics.load(thread.progress, POSITION));
    this.#finishJob({ kind: "interrupted", position, reason });
  }

  #startThread(): Thread {
    const progress = new Int32Array(new SharedArrayBuffer(8));
    const worker = this.#startWorker(progress);
    const thread = { worker, progress, isLoaded: false };
    worker.on("message", (message: FromThread) => {
      if (this.#thread !== thread) return;
      if (message === "loaded") thread.isLoaded = true;
      else if (message.kind === "ran") {
        this.#finishJob({ ...message, results: [...splitRecords(message.results)] });
      } else this.#finishJob(message);
    });
    worker.on("error", (error) => this.#endThread(thread, `its thread failed: ${String(error)}`));
    worker.once("exit", (code) => this.#endThread(thread, `its thread exited with code ${code}`));
    worker.unref();
    return (this.#thread = thread);
  }
}

function post(thread: Thread | null, message: ToThread): void {
  thread?.worker.postMessage(message, []);
}
