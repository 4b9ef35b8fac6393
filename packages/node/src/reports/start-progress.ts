import { closeSync, constants, openSync, readdirSync, rmSync, statSync, writeSync } from "node:fs";
import { join } from "node:path";
import type { Clock, Timer } from "../ports/clock.ts";
import { DATABASE_FILE, SNAPSHOTS_FOLDER } from "../storage/log/schema.ts";

/** Beside the database, while a start takes longer than {@link INTERVAL_MS}. */
export const START_PROGRESS_FILE = "starting.json";

/** A start that is over sooner writes nothing. */
const INTERVAL_MS = 250;

/** Room for every text: a shorter one covers the one before. */
const TEXT_BYTES = 127;

/** What the timer itself takes of the processor between two calls: more is work. */
const IDLE_CPU_MS = 5;

/** What this process has used by now: all its threads, and those reads that reached a disk. */
interface Effort {
  readonly cpuMs: number;
  readonly diskReads: number;
}

function effortOfProcess(): Effort {
  const { userCPUTime, systemCPUTime, fsRead } = process.resourceUsage();
  return { cpuMs: (userCPUTime + systemCPUTime) / 1000, diskReads: fsRead };
}

/** What a start reads side by side, and how long a byte of it takes next to the other. */
const COSTS = { log: 1, snapshot: 1 } as const;

type StartPart = keyof typeof COSTS;

const WORDS: Readonly<Record<StartPart, string>> = {
  log: "reads its log",
  snapshot: "takes in its snapshot",
};

const PARTS = ["log", "snapshot"] as const satisfies readonly StartPart[];

/** Bytes of each part. */
type Bytes = Readonly<Record<StartPart, number>>;

/**
 * Tells whoever waits for this node how far its start is. It does not listen yet, and its starter
 * may be gone: so it is a small file in the data directory, written again whenever something moved,
 * never synced. A start that stands still (a paused process, a disk that hangs) leaves it as it is.
 */
export class StartProgress {
  readonly #directory: string;
  readonly #clock: Clock;
  readonly #path: string;
  readonly #read: Record<StartPart, number> = { log: 0, snapshot: 0 };
  #totals: Bytes | null = null;
  #percent = 0;
  /** Times that something had moved: a change of it is a sign of life where no byte is counted. */
  #moves = 0;
  #lastSeen = "0,0";
  readonly #effort: () => Effort;
  #lastEffort: Effort;
  #hasWritten = false;
  #timer: Timer;

  constructor(directory: string, clock: Clock, effort: () => Effort = effortOfProcess) {
    this.#directory = directory;
    this.#clock = clock;
    this.#path = join(directory, START_PROGRESS_FILE);
    this.#effort = effort;
    this.#lastEffort = effort();
    this.#timer = this.#schedule();
  }

  /** So many bytes of `part` are read by now; Infinity: all, however many that were. */
  reached(part: StartPart, bytes: number): void {
    this.#read[part] = Math.max(this.#read[part], bytes);
  }

  /** The start is over. `isOpen`: the directory is this process's, so an older file is of no use. */
  end(isOpen: boolean): void {
    this.#timer.cancel();
    if (isOpen || this.#hasWritten) attempt(() => rmSync(this.#path, { force: true }), undefined);
  }

  #schedule(): Timer {
    return this.#clock.after(INTERVAL_MS, () => {
      this.#timer = this.#schedule();
      if (this.#hasMoved()) this.#write();
    });
  }

  /** Whether bytes were read, or the process worked or got something from its disk. */
  #hasMoved(): boolean {
    const { log, snapshot } = this.#read;
    const seen = [log, snapshot].join();
    const effort = this.#effort();
    const isWorking =
      effort.cpuMs - this.#lastEffort.cpuMs > IDLE_CPU_MS ||
      effort.diskReads > this.#lastEffort.diskReads;
    const hasMoved = isWorking || seen !== this.#lastSeen;
    this.#lastEffort = effort;
    this.#lastSeen = seen;
    return hasMoved;
  }

  #write(): void {
    this.#moves += 1;
    const totals = (this.#totals ??= this.#measure());
    this.#percent = Math.max(this.#percent, percentOf(this.#read, totals));
    const part = PARTS.find((each) => this.#read[each] < totals[each]) ?? "snapshot";
    const fields = {
      pid: process.pid,
      percent: this.#percent,
      doing: WORDS[part],
      moves: this.#moves,
    };
    // Without room, or without a directory yet, nobody is told.
    const isWritten = attempt(() => this.#replace(JSON.stringify(fields)), false);
    this.#hasWritten ||= isWritten;
  }

  /** Never cut before it is written: whoever reads meanwhile would find nothing. */
  #replace(text: string): boolean {
    // By its name each time: it may have been removed by a process that was then refused.
    const file = openSync(this.#path, constants.O_WRONLY | constants.O_CREAT, 0o600);
    try {
      writeSync(file, `${text.padEnd(TEXT_BYTES)}\n`, 0);
      return true;
    } finally {
      closeSync(file);
    }
  }

  #measure(): Bytes {
    const folder = join(this.#directory, SNAPSHOTS_FOLDER);
    const names = attempt(() => readdirSync(folder), []).filter((name) => name.endsWith(".snap"));
    const sizes = names.map((name) => sizeOf(join(folder, name)));
    const snapshot = Math.max(0, ...sizes);
    return { log: sizeOf(join(this.#directory, DATABASE_FILE)), snapshot };
  }
}

/** At most 99: it is over when the node answers. */
function percentOf(read: Bytes, totals: Bytes): number {
  let done = 0;
  let all = 0;
  for (const part of PARTS) {
    done += COSTS[part] * Math.min(read[part], totals[part]);
    all += COSTS[part] * totals[part];
  }
  return all === 0 ? 0 : Math.min(99, Math.floor((100 * done) / all));
}

function sizeOf(path: string): number {
  return attempt(() => statSync(path).size, 0);
}

function attempt<Result>(read: () => Result, otherwise: Result): Result {
  try {
    return read();
  } catch {
    return otherwise;
  }
}
