import { closeSync, constants, openSync, readdirSync, rmSync, statSync, writeSync } from "node:fs";
import { join } from "node:path";
import type { Clock, Timer } from "../ports/clock.ts";
import { DATABASE_FILE, SNAPSHOTS_FOLDER } from "../storage/contracts/schema.ts";

/**
 * The file in the data directory that reports startup progress. It exists only during a startup
 * that takes longer than {@link UPDATE_INTERVAL_MS}.
 */
export const START_PROGRESS_FILE = "starting.json";

/** Interval between updates. A startup that finishes within the first interval writes no file. */
const UPDATE_INTERVAL_MS = 250;

/** Every update is padded to this size, so that it overwrites the previous one completely. */
const PADDED_UPDATE_BYTES = 127;

/**
 * Startup counts as making progress if the process uses more than this much CPU time in an
 * interval. The threshold is above 0 because the progress reports themselves use some CPU.
 */
const IDLE_CPU_MAX_MS = 5;

/**
 * Resource usage of this process so far: CPU time of all threads, and reads that reached a disk.
 */
interface ResourceUsage {
  readonly cpuMs: number;
  readonly diskReads: number;
}

function processUsage(): ResourceUsage {
  const { userCPUTime, systemCPUTime, fsRead } = process.resourceUsage();
  return { cpuMs: (userCPUTime + systemCPUTime) / 1000, diskReads: fsRead };
}

/**
 * A starting node loads two parts concurrently: its log and its snapshot. These weights say how
 * much one byte of each part counts towards the progress percentage.
 */
const LOAD_COST_PER_BYTE = { log: 1, snapshot: 1 } as const;

type StartPart = keyof typeof LOAD_COST_PER_BYTE;

const LABELS: Readonly<Record<StartPart, string>> = {
  log: "reading its log",
  snapshot: "loading its snapshot",
};

const PARTS = ["log", "snapshot"] as const satisfies readonly StartPart[];

/** Bytes of each part. */
type BytesByPart = Readonly<Record<StartPart, number>>;

/**
 * Reports startup progress to any command that waits for this node. The node does not listen yet
 * and its parent process may have exited, so progress goes to a small file in the data directory.
 * The file is rewritten whenever there is progress, and never synced. If startup stalls (a paused
 * process, a hung disk), the file stops changing.
 */
export class StartProgress {
  readonly #directory: string;
  readonly #clock: Clock;
  readonly #path: string;
  readonly #bytesRead: Record<StartPart, number> = { log: 0, snapshot: 0 };
  #totalBytes: BytesByPart | null = null;
  #percent = 0;
  /**
   * The number of updates so far. It goes into the file's `moves` field, so that the file changes
   * even while the percentage stays the same.
   */
  #updateCount = 0;
  #lastByteCounts = "0,0";
  readonly #readUsage: () => ResourceUsage;
  #lastUsage: ResourceUsage;
  #hasWritten = false;
  #timer: Timer;

  constructor(directory: string, clock: Clock, readUsage: () => ResourceUsage = processUsage) {
    this.#directory = directory;
    this.#clock = clock;
    this.#path = join(directory, START_PROGRESS_FILE);
    this.#readUsage = readUsage;
    this.#lastUsage = readUsage();
    this.#timer = this.#schedule();
  }

  /** Records that `bytes` of `part` have been read. Infinity means all of it. */
  recordBytesRead(part: StartPart, bytes: number): void {
    this.#bytesRead[part] = Math.max(this.#bytesRead[part], bytes);
  }

  /**
   * Ends the reports and removes the file. If this process owns the data directory, a file left by
   * an earlier process is removed too.
   */
  end(ownsDirectory: boolean): void {
    this.#timer.cancel();
    if (ownsDirectory || this.#hasWritten) {
      tryOrDefault(() => rmSync(this.#path, { force: true }), undefined);
    }
  }

  #schedule(): Timer {
    return this.#clock.after(UPDATE_INTERVAL_MS, () => {
      this.#timer = this.#schedule();
      if (this.#hasProgressed()) this.#write();
    });
  }

  /** Whether the process has loaded bytes, used the CPU or read from disk since the last call. */
  #hasProgressed(): boolean {
    const { log, snapshot } = this.#bytesRead;
    const byteCounts = [log, snapshot].join();
    const usage = this.#readUsage();
    const isWorking =
      usage.cpuMs - this.#lastUsage.cpuMs > IDLE_CPU_MAX_MS ||
      usage.diskReads > this.#lastUsage.diskReads;
    const hasProgressed = isWorking || byteCounts !== this.#lastByteCounts;
    this.#lastUsage = usage;
    this.#lastByteCounts = byteCounts;
    return hasProgressed;
  }

  #write(): void {
    this.#updateCount += 1;
    const totals = (this.#totalBytes ??= this.#measureFileSizes());
    this.#percent = Math.max(this.#percent, percentOf(this.#bytesRead, totals));
    const part = PARTS.find((each) => this.#bytesRead[each] < totals[each]) ?? "snapshot";
    const fields = {
      pid: process.pid,
      percent: this.#percent,
      doing: LABELS[part],
      moves: this.#updateCount,
    };
    // Fails silently if the disk is full or the directory does not exist yet.
    const isWritten = tryOrDefault(() => this.#overwriteFile(JSON.stringify(fields)), false);
    this.#hasWritten ||= isWritten;
  }

  /** Overwrites without truncating, so that a concurrent reader never sees an empty file. */
  #overwriteFile(text: string): boolean {
    // Reopen the file each time, because another process that failed to start may have removed the
    // file.
    const file = openSync(this.#path, constants.O_WRONLY | constants.O_CREAT, 0o600);
    try {
      writeSync(file, `${text.padEnd(PADDED_UPDATE_BYTES)}\n`, 0);
      return true;
    } finally {
      closeSync(file);
    }
  }

  #measureFileSizes(): BytesByPart {
    const folder = join(this.#directory, SNAPSHOTS_FOLDER);
    const names = tryOrDefault(() => readdirSync(folder), []).filter((name) =>
      name.endsWith(".snap"),
    );
    const sizes = names.map((name) => sizeOf(join(folder, name)));
    const snapshot = Math.max(0, ...sizes);
    return { log: sizeOf(join(this.#directory, DATABASE_FILE)), snapshot };
  }
}

/**
 * The percentage loaded so far. It is capped at 99, because startup is complete only once the node
 * answers requests.
 */
function percentOf(bytesRead: BytesByPart, totals: BytesByPart): number {
  let doneCost = 0;
  let totalCost = 0;
  for (const part of PARTS) {
    doneCost += LOAD_COST_PER_BYTE[part] * Math.min(bytesRead[part], totals[part]);
    totalCost += LOAD_COST_PER_BYTE[part] * totals[part];
  }
  return totalCost === 0 ? 0 : Math.min(99, Math.floor((100 * doneCost) / totalCost));
}

function sizeOf(path: string): number {
  return tryOrDefault(() => statSync(path).size, 0);
}

function tryOrDefault<Result>(action: () => Result, fallback: Result): Result {
  try {
    return action();
  } catch {
    return fallback;
  }
}
