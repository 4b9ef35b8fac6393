import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { finished } from "node:stream/promises";
import { run as runTests } from "node:test";
import { spec, type TestEvent } from "node:test/reporters";
import { SHARED_PROCESS, SharedEvents } from "./shared-events.ts";

const TEST_TIMEOUT_MS = 1_800_000;
/** The counts of one run, as its last diagnostics say them. */
const COUNT = /^(tests|suites|pass|fail|cancelled|skipped|todo|duration_ms) ([\d.]+)$/u;
const SLOWEST = 10;
/**
 * The cores have other tests to run: threads that collect garbage at the same time would wait for each
 * other, and take a third of the processor time.
 */
const EXEC_ARGV = [
  "--conditions=@quorate/source",
  "--single-threaded-gc",
  `--import=${join(import.meta.dirname, "storage-thread.ts")}`,
];

export interface TestRunOptions {
  /** Only tests whose title matches. */
  readonly name: RegExp | null;
  /** Ctrl-C: what runs ends, and nothing begins any more. */
  readonly interrupted: AbortSignal;
  /** Called with each test that fails, and each process that dies. */
  readonly onFailure?: (failure: Extract<TestEvent, { type: "test:fail" }>["data"]) => void;
}

interface Timed {
  readonly title: string;
  readonly file: string;
  readonly durationMs: number;
}

/** Several runs of the test runner that are told as one. */
export class TestRun {
  readonly #options: TestRunOptions;
  readonly #reporter = new spec();
  readonly #counts = new Map<string, number>();
  readonly #timed: Timed[] = [];
  #end: TestEvent | null = null;

  constructor(options: TestRunOptions) {
    this.#options = options;
    this.#reporter.pipe(process.stdout, { end: false });
  }

  /** Runs each file in a process of its own, so many at a time; the counts are summed up. */
  async run(files: readonly string[], concurrency: number): Promise<void> {
    for await (const event of this.#start(files, [], concurrency)) this.#take(event);
  }

  /**
   * Runs files in so many processes that share them, and tells the same as {@link TestRun.run}. What
   * a process left unfinished that was ended is run again by itself.
   */
  async runShared(files: readonly string[], processes: number): Promise<void> {
    // The runner loads the files before it knows the titles in them.
    if (this.#options.name !== null) return await this.run(files, processes);
    const folder = mkdtempSync(join(tmpdir(), "quorate-taken-"));
    const shared = new SharedEvents(files);
    const programs = Array.from(
      { length: Math.min(processes, files.length) },
      () => SHARED_PROCESS,
    );
    for await (const event of this.#start(programs, [folder, ...files], processes)) {
      const own = shared.translate(event);
      if (own !== null) this.#take(own);
    }
    this.#add("suites", -shared.suites);
    this.#add("fail", shared.unloadable);
    const begun = shared.unfinished.filter((file) =>
      existsSync(join(folder, String(files.indexOf(file)))),
    );
    rmSync(folder, { recursive: true });
    for (const event of shared.earlyEnds(begun)) this.#take(event);
    await this.run(shared.unfinished, processes);
  }

  async *#start(
    files: readonly string[],
    argv: readonly string[],
    concurrency: number,
  ): AsyncGenerator<TestEvent> {
    const { name, interrupted } = this.#options;
    if (files.length === 0 || interrupted.aborted) return;
    yield* runTests({
      files: [...files],
      argv: [...argv],
      concurrency,
      timeout: TEST_TIMEOUT_MS,
      execArgv: EXEC_ARGV,
      signal: interrupted,
      ...(name === null ? {} : { testNamePatterns: name }),
    }) as AsyncIterable<TestEvent>;
  }

  /** Tells the failures again, the slowest tests, and one count for all; resolves to the exit code. */
  async close(): Promise<number> {
    const shown = finished(this.#reporter);
    if (this.#end !== null) this.#reporter.write(this.#end);
    for (const line of this.#slowest()) this.#say(line);
    for (const [key, value] of this.#counts) this.#say(`${key} ${Number(value.toFixed(0))}`);
    this.#reporter.end();
    await shown;
    if (this.#options.interrupted.aborted) return 130;
    const failed = this.#count("fail") + this.#count("cancelled");
    return failed === 0 && this.#count("tests") > 0 ? 0 : 1;
  }

  #take(event: TestEvent): void {
    const count = countOf(event);
    if (count !== null) {
      this.#add(count.key, count.value);
      return;
    }
    const { type, data } = event;
    // The reporter answers this event by telling the failures again.
    if (type === "test:summary" && data.file === undefined) {
      this.#end = event;
      return;
    }
    if (type === "test:fail" && !this.#options.interrupted.aborted) this.#options.onFailure?.(data);
    if ((type === "test:pass" || type === "test:fail") && data.nesting === 0) {
      const { name, file = "", details } = data;
      this.#timed.push({ title: name, file, durationMs: details.duration_ms });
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
    const timed = this.#timed.toSorted((one, other) => other.durationMs - one.durationMs);
    const lines = timed.slice(0, SLOWEST).map(({ title, file, durationMs }) => {
      const seconds = (durationMs / 1000).toFixed(1).padStart(6);
      return `${seconds} s  ${title}   ${file.replace(`${process.cwd()}/`, "")}`;
    });
    return lines.length < SLOWEST ? [] : [`the slowest ${SLOWEST}:`, ...lines];
  }

  #say(message: string): void {
    this.#reporter.write({ type: "test:diagnostic", data: { nesting: 0, message, level: "info" } });
  }
}

function countOf({ type, data }: TestEvent): { key: string; value: number } | null {
  const match = type === "test:diagnostic" && data.nesting === 0 ? COUNT.exec(data.message) : null;
  const [, key, value] = match ?? [];
  return key === undefined ? null : { key, value: Number(value) };
}
