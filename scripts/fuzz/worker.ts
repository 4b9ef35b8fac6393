/** Fuzzes on a worker thread, so that the main thread can detect and stop a hang. */
import { parentPort, workerData } from "node:worker_threads";
import { countAllocations } from "./allocations.ts";
import type { TargetStats } from "./fuzzer.ts";
import type { Finding } from "./target.ts";

/** What a thread is asked to do. */
export interface FuzzJob {
  readonly seed: string;
  /** Names, or null: all targets. */
  readonly targets: readonly string[] | null;
  /** Try only this input, or null. */
  readonly input: Uint8Array | null;
  /** The URL of the module that exports `makeTargets`. */
  readonly targetsModule: string;
  /**
   * The input being tried: u32 index of the target in the list of names, u32 length, u32 number of
   * inputs so far, bytes.
   */
  readonly current: SharedArrayBuffer;
}

/** A message from a worker to the main thread. */
export type FuzzReport =
  | { readonly kind: "targets"; readonly names: readonly string[] }
  | { readonly kind: "finding"; readonly finding: Finding }
  | { readonly kind: "figures"; readonly figures: Readonly<Record<string, TargetStats>> }
  | { readonly kind: "tried"; readonly broke: boolean };

/** How long each target is fuzzed before the next one's turn. */
const SLICE_MS = 40;

const { seed, targets: wanted, input, targetsModule, current } = workerData as FuzzJob;
const header = new Uint32Array(current, 0, 3);
const bytes = new Uint8Array(current, header.byteLength);

function postReport(report: FuzzReport): void {
  parentPort?.postMessage(report);
}

async function fuzz(): Promise<void> {
  const [{ Fuzzer }, { makeTargets }] = await Promise.all([
    import("./fuzzer.ts"),
    import(targetsModule) as Promise<typeof import("./targets/index.ts")>,
  ]);
  const all = await makeTargets(wanted);
  countAllocations();
  const names = all.map(({ name }) => name);
  postReport({ kind: "targets", names });
  const publishInput = (name: string, tried: Uint8Array): void => {
    header[0] = names.indexOf(name);
    header[1] = tried.length;
    header[2] = (header[2] ?? 0) + 1;
    bytes.set(tried.subarray(0, bytes.length));
  };
  const chosen = all.filter(({ name }) => wanted === null || wanted.includes(name));
  const fuzzers = chosen.map((target) => new Fuzzer(target, seed, publishInput));
  if (input !== null) {
    for (const fuzzer of fuzzers) {
      const finding = await fuzzer.tryOne(input);
      if (finding !== null) postReport({ kind: "finding", finding });
      postReport({ kind: "tried", broke: finding !== null });
    }
    return;
  }
  for (;;) {
    for (const fuzzer of fuzzers) {
      if (fuzzer.isExhausted) continue;
      const finding = await fuzzer.run(SLICE_MS);
      if (finding !== null) postReport({ kind: "finding", finding });
    }
    const figures = fuzzers.map(({ target, figures: stats }) => [target.name, stats] as const);
    postReport({ kind: "figures", figures: Object.fromEntries(figures) });
    if (fuzzers.every(({ isExhausted }) => isExhausted)) return;
  }
}

await fuzz();
