import { rmSync } from "node:fs";
import { join } from "node:path";
import { finished } from "node:stream/promises";
import { run as runTests } from "node:test";
import { spec, type TestEvent } from "node:test/reporters";
import { isTimeUp, stoppedExitCode } from "../terminal/time-limit.ts";
import type { Durations } from "./durations.ts";
import { FileQueue } from "./file-queue.ts";
import { HEAP_FLAGS } from "./heap-flags.ts";
import { SHARED_PROCESS, SharedEvents } from "./shared-events.ts";

const TEST_TIMEOUT_MS = 1_800_000;
/** The totals with which node:test ends each of its runs. */
const COUNT = /^(tests|suites|pass|fail|cancelled|skipped|todo|duration_ms) ([\d.]+)$/u;
const SLOWEST = 10;
const EXEC_ARGV = [
  "--conditions=@quorate/source",
  ...HEAP_FLAGS,
  `--import=${join(import.meta.dirname, "storage-thread.ts")}`,
];

export interface TestRunOptions {
  /** Only tests whose title matches. */
  readonly name: RegExp | null;
  /** Ctrl-C: stops the running files, and starts no more. */
  readonly interrupted: AbortSignal;
  /** `TMPDIR` for a test file. */
  readonly temporaryFolderOf: (file: string) => string;
  /** Called with each test that fails, and each process that dies. */
  readonly onFailure?: (failure: Extract<TestEvent, { type: "test:fail" }>["data"]) => void;
}

interface TestTiming {
  readonly title: string;
  readonly file: string;
  readonly durationMs: number;
}

/** Runs test files in several processes, and reports them as one run. */
export class TestRun {
  readonly #options: TestRunOptions;
  readonly #reporter = new spec();
  readonly #counts = new Map<string, number>();
  readonly #timings: TestTiming[] = [];
  readonly #durations = new Map<string, number>();
  #summaryEvent: TestEvent | null = null;
  #hasFailed = false;

  constructor(options: TestRunOptions) {
    this.#options = options;
    this.#reporter.pipe(process.stdout, { end: false });
  }

  /** The durations of the files that ran to completion. */
  get durations(): Durations {
    return this.#durations;
  }

  /**
   * Runs the files in order, `concurrency` at a time. Each worker first runs isolated files, each
   * in its own process, and then starts a shared process for the rest, so no worker waits for
   * another. Isolated files mostly wait, so one shared process runs beside them from the start.
   */
  async run(
    files: readonly string[],
    concurrency: number,
    isIsolated: (file: string) => boolean,
  ): Promise<void> {
    const { temporaryFolderOf } = this.#options;
    const isolated = files.filter((file) => isIsolated(file));
    const others = files.filter((file) => !isolated.includes(file));
    const queue = FileQueue.create(
      others.map((file) => ({ file, temporaryFolder: temporaryFolderOf(file) })),
    );
    const shared = new SharedEvents(others);
    let sharedProcesses = 0;
    const runShared = async (): Promise<void> => {
      if (sharedProcesses === Math.min(concurrency, others.length)) return;
      sharedProcesses += 1;
      await this.#runProcess(SHARED_PROCESS, [queue.folder], (event) => shared.translate(event));
    };
    const runWorker = async (): Promise<void> => {
      for (let file = isolated.shift(); file !== undefined; file = isolated.shift()) {
        await this.#runIsolated(file);
      }
      await runShared();
    };
    await Promise.all([runShared(), ...Array.from({ length: concurrency }, runWorker)]);

    this.#add("suites", -shared.suites);
    this.#add("fail", shared.unloadable);
    const taken = queue.taken();
    rmSync(queue.folder, { recursive: true });
    for (const [file, seconds] of taken) if (seconds !== null) this.#durations.set(file, seconds);
    const { unfinished } = shared;
    const started = unfinished.filter((file) => taken.has(file));
    for (const event of shared.earlyExitFailures(started)) this.#handleEvent(event);
    if (unfinished.length > 0) await this.run(unfinished, concurrency, () => true);
  }

  async #runIsolated(file: string): Promise<void> {
    const beganMs = performance.now();
    await this.#runProcess(file, [], (event) => event);
    if (this.#options.interrupted.aborted) return;
    this.#durations.set(file, (performance.now() - beganMs) / 1000);
  }

  async #runProcess(
    file: string,
    argv: readonly string[],
    translate: (event: TestEvent) => TestEvent | null,
  ): Promise<void> {
    const { name, interrupted, temporaryFolderOf } = this.#options;
    if (interrupted.aborted) return;
    const events = runTests({
      files: [file],
      argv,
      env: { ...process.env, NO_COLOR: undefined, TERM: "xterm", TMPDIR: temporaryFolderOf(file) },
      timeout: TEST_TIMEOUT_MS,
      execArgv: EXEC_ARGV,
      signal: interrupted,
      ...(name === null ? {} : { testNamePatterns: name }),
    }) as AsyncIterable<TestEvent>;
    // The reporter needs a test and its subtests without another process's events between them.
    const buffered: TestEvent[] = [];
    let openTests = 0;
    for await (const rawEvent of events) {
      const event = translate(rawEvent);
      if (event === null) continue;
      buffered.push(event);
      if (event.type === "test:start") openTests += 1;
      if (event.type === "test:pass" || event.type === "test:fail") openTests -= 1;
      if (openTests > 0) continue;
      openTests = 0;
      for (const one of buffered.splice(0)) this.#handleEvent(one);
    }
    for (const one of buffered) this.#handleEvent(one);
  }

  /** Repeats the failures, lists the slowest tests and the totals, and returns the exit code. */
  async close(): Promise<number> {
    const shown = finished(this.#reporter);
    if (this.#summaryEvent !== null) this.#reporter.write(this.#summaryEvent);
    for (const line of this.#slowest()) this.#print(line);
    this.#counts.set("duration_ms", performance.now());
    for (const [key, value] of this.#counts) this.#print(`${key} ${Number(value.toFixed(0))}`);
    this.#reporter.end();
    await shown;
    if (this.#options.interrupted.aborted) return stoppedExitCode(this.#hasFailed);
    const failed = this.#count("fail") + this.#count("cancelled");
    return failed === 0 && this.#count("tests") > 0 ? 0 : 1;
  }

  get hasPassedAny(): boolean {
    return this.#count("pass") > 0;
  }

  #handleEvent(event: TestEvent): void {
    const count = parseTotal(event);
    if (count !== null) {
      this.#add(count.key, count.value);
      return;
    }
    const { type, data } = event;
    // This event makes the reporter repeat the failures.
    if (type === "test:summary" && data.file === undefined) {
      this.#summaryEvent = event;
      return;
    }
    // A test that is cut has not failed.
    if (isTimeUp()) return;
    if (type === "test:fail" && !this.#options.interrupted.aborted) {
      this.#hasFailed = true;
      this.#options.onFailure?.(data);
    }
    if ((type === "test:pass" || type === "test:fail") && data.nesting === 0) {
      const { name, file = "", details } = data;
      this.#timings.push({ title: name, file, durationMs: details.duration_ms });
    }
    this.#reporter.write(event);
  }

  #add(key: string, value: number): void {
    this.#counts.set(key, this.#count(key) + value);
  }

  #count(key: string): number {
    return this.#counts.get(key) ?? 0;
  }

  #slowest(): string[] {
    const timed = this.#timings.toSorted((one, other) => other.durationMs - one.durationMs);
    const lines = timed.slice(0, SLOWEST).map(({ title, file, durationMs }) => {
      const seconds = (durationMs / 1000).toFixed(1).padStart(6);
      return `${seconds} s  ${title}   ${file.replace(`${process.cwd()}/`, "")}`;
    });
    return lines.length < SLOWEST ? [] : [`the slowest ${SLOWEST}:`, ...lines];
  }

  #print(message: string): void {
    this.#reporter.write({ type: "test:diagnostic", data: { nesting: 0, message, level: "info" } });
  }
}

function parseTotal({ type, data }: TestEvent): { key: string; value: number } | null {
  const match = type === "test:diagnostic" && data.nesting === 0 ? COUNT.exec(data.message) : null;
  const [, key, value] = match ?? [];
  return key === undefined ? null : { key, value: Number(value) };
}
