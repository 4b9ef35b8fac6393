import type { LogEntry, LogIndex } from "@quorate/wire";
import type { SeededRandom } from "@quorate/wire/random";
import type { ReadResult } from "@quorate/node/internal/ports/storage";
import type { SimProcess } from "../machine/sim-process.ts";
import type { SimScheduler } from "../machine/sim-scheduler.ts";
import type { Coverage } from "../model/checkers/coverage.ts";

interface ReadContext {
  readonly process: SimProcess;
  readonly scheduler: SimScheduler;
  readonly random: SeededRandom;
  readonly coverage: Coverage;
  readonly speed: () => { readonly syncMeanUs: number; readonly hasReadFaults?: boolean };
  readonly lastApplied: () => number;
}

/** The chance that a read meets each of the faults, on a disk with `hasReadFaults`. */
const SLOW_CHANCE = 0.02;
const SHORT_CHANCE = 0.1;
const FAILURE_CHANCE = 0.01;
const DAMAGE_CHANCE = 0.005;
/** Longer than an election, so that a result can arrive in another term, or after a snapshot. */
const SLOW_MAX_US = 600_000;

/**
 * Gives reads of the log their duration and their faults: they are slow, arrive late and out of
 * order, stop short, fail once, or meet an entry that stays damaged.
 */
export class SimLogReads {
  readonly #context: ReadContext;
  readonly #random: SeededRandom;
  readonly #read: (fromIndex: LogIndex, toIndex: LogIndex) => ReadResult;
  /** A restart forgets them. The damage that a start finds is a fault of its own. */
  readonly #damagedIndexes = new Set<LogIndex>();

  constructor(context: ReadContext, read: (fromIndex: LogIndex, toIndex: LogIndex) => ReadResult) {
    this.#context = context;
    this.#random = context.random.fork("reads");
    this.#read = read;
  }

  start(fromIndex: LogIndex, toIndex: LogIndex, done: (result: ReadResult) => void): void {
    const { scheduler, process, coverage, speed } = this.#context;
    const { syncMeanUs, hasReadFaults = false } = speed();
    const random = this.#random;
    coverage.add("logReads");
    scheduler.schedule(1 + random.exponential(syncMeanUs / 4), () => {
      const stored = this.#read(fromIndex, toIndex);
      const isFaulty = hasReadFaults && !(stored instanceof Error);
      if (isFaulty && random.chance(DAMAGE_CHANCE)) this.#damageOneOf(stored);
      const result = isFaulty ? this.#withFaults(stored) : stored;
      const lateUs = isFaulty && random.chance(SLOW_CHANCE) ? random.below(SLOW_MAX_US) : 0;
      const intact = result instanceof Error ? result : this.#beforeDamage(result);
      scheduler.schedule(1 + lateUs, () => process.deliver(() => done(intact)));
    });
  }

  /** Damage to an unapplied entry ends the node, so only applied entries are chosen. */
  #damageOneOf(entries: readonly LogEntry[]): void {
    const { index } = this.#random.pick(entries);
    if (index <= this.#context.lastApplied()) this.#damagedIndexes.add(index);
  }

  #withFaults(entries: readonly LogEntry[]): ReadResult {
    const random = this.#random;
    if (random.chance(FAILURE_CHANCE)) return new Error("EIO: i/o error, read");
    return random.chance(SHORT_CHANCE)
      ? entries.slice(0, 1 + random.below(entries.length))
      : entries;
  }

  #beforeDamage(entries: readonly LogEntry[]): ReadResult {
    const count = entries.findIndex(({ index }) => this.#damagedIndexes.has(index));
    if (count === 0) return new Error("it does not match its checksum");
    return count === -1 ? entries : entries.slice(0, count);
  }
}
