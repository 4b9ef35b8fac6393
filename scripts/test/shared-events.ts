import { join } from "node:path";
import type { TestEvent } from "node:test/reporters";

/** The script that runs several test files, each as a suite named after the file. */
export const SHARED_PROCESS: string = join(import.meta.dirname, "shared-process.ts");

type Failure = Extract<TestEvent, { type: "test:fail" }>;

/** Rewrites the events of shared processes, as if each file had run in a process of its own. */
export class SharedEvents {
  readonly #unfinished: Set<string>;
  readonly #earlyExits: Failure[] = [];
  #suites = 0;
  #unloadable = 0;

  constructor(files: readonly string[]) {
    this.#unfinished = new Set(files);
  }

  /** Files whose end no process has reported. */
  get unfinished(): string[] {
    return [...this.#unfinished];
  }

  /** The number of suites that only wrap a file. The runner has included them in its count. */
  get suites(): number {
    return this.#suites;
  }

  /** The number of files that failed before defining a test. The runner has not counted them. */
  get unloadable(): number {
    return this.#unloadable;
  }

  /** Converts an event to the one that a single-file process would emit. Null if it would emit none. */
  translate(event: TestEvent): TestEvent | null {
    const { type, data } = event;
    if (data === undefined) return event;
    if ("nesting" in data && data.nesting > 0) {
      return { type, data: { ...data, nesting: data.nesting - 1 } } as TestEvent;
    }
    if (!("file" in data) || data.file !== SHARED_PROCESS) return event;
    // Only these show why a process failed outside its tests.
    if (type === "test:stderr" || type === "test:diagnostic") return event;
    if (type === "test:fail" && data.details.type !== "suite") this.#earlyExits.push(event);
    if ((type !== "test:pass" && type !== "test:fail") || data.details.type !== "suite") {
      return null;
    }
    this.#unfinished.delete(data.name);
    this.#suites += 1;
    if (type === "test:pass" || failureTypeOf(event) === "subtestsFailed") return null;
    this.#unloadable += 1;
    return event;
  }

  /** A failure for each process that ended early, naming the files that were running. */
  earlyExitFailures(runningFiles: readonly string[]): TestEvent[] {
    const where = runningFiles.length === 0 ? "after its files" : `in ${runningFiles.join(" or ")}`;
    const name = `a process was ended ${where}`;
    return this.#earlyExits.map(({ type, data }) => ({ type, data: { ...data, name } }));
  }
}

function failureTypeOf({ data }: Failure): unknown {
  return (data.details.error as { readonly failureType?: unknown }).failureType;
}
