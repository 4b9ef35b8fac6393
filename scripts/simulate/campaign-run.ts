import type { FailedSeed, PlanOverrides, SeedOutcome } from "@quorate/sim";
import { Campaign } from "@quorate/sim";
import type { SeedPool } from "./seed-pool.ts";

/** To check determinism, one seed in this many is run twice, as are the first two of every campaign. */
const REPEAT_EVERY = 100;
const REPEAT_FIRST = 2;
/**
 * The second run starts this many seeds after the first, to expose state that leaks between runs on
 * a thread.
 */
const REPEAT_GAP_SEEDS = 8;
/** A campaign stops after this many failures. */
const FAILURES_MAX = 10;

export interface CampaignOptions {
  readonly from: number;
  readonly seeds: number;
  /** If not null, run for this long instead of for {@link CampaignOptions.seeds} seeds. */
  readonly minutes: number | null;
  readonly overrides: PlanOverrides;
  readonly canary: boolean;
  /** The canaries (planted bugs) that the checkers failed to detect. */
  readonly blind: readonly string[];
  readonly onFailure: (failed: FailedSeed) => void;
  /** Called with a seed whose second run differs from its first. */
  readonly onNondeterminism: (seed: number) => void;
}

interface Repeat {
  readonly offset: number;
  readonly first: SeedOutcome;
}

/** Runs many seeds, some of them twice, and collects the results. */
export class CampaignRun {
  readonly campaign: Campaign = new Campaign();
  /** Seeds that gave two different histories. */
  readonly unequalSeeds: number[] = [];
  readonly #options: CampaignOptions;
  readonly #pool: SeedPool;
  readonly #startMs = performance.now();
  readonly #startCpu = process.cpuUsage();
  readonly #repeats: Repeat[] = [];
  #started = 0;
  #pairs = 0;
  #end: { readonly elapsedMs: number; readonly cpuMs: number } | null = null;

  constructor(options: CampaignOptions, pool: SeedPool) {
    this.#options = options;
    this.#pool = pool;
  }

  /** Resolves when all seeds have run, or too many have failed. */
  async run(): Promise<void> {
    await Promise.all(Array.from({ length: this.#pool.size }, () => this.#runWorker()));
    this.stop();
  }

  /** Freezes the results and the timers. */
  stop(): void {
    this.#end ??= this.#times();
  }

  /** The number of seeds that were run twice. */
  get pairs(): number {
    return this.#pairs;
  }

  get elapsedMs(): number {
    return (this.#end ?? this.#times()).elapsedMs;
  }

  /** The CPU time, summed over all cores. */
  get cpuMs(): number {
    return (this.#end ?? this.#times()).cpuMs;
  }

  /** Simulated hours per core-hour. */
  get speed(): number {
    return this.campaign.simulatedMs / this.cpuMs;
  }

  /** The estimated time left at the current rate. Null until the first seed has finished. */
  get remainingMs(): number | null {
    const { minutes, seeds } = this.#options;
    if (minutes !== null) return Math.max(0, minutes * 60_000 - this.elapsedMs);
    const { seedCount } = this.campaign;
    return seedCount === 0 ? null : (this.elapsedMs / seedCount) * (seeds - seedCount);
  }

  /** Whether there was no failure, nondeterminism, missing coverage or missed canary. */
  get passed(): boolean {
    const { failures } = this.campaign;
    const { blind } = this.#options;
    const faults = [failures, this.unequalSeeds, this.missingCoverage(), blind];
    return faults.every(({ length }) => length === 0);
  }

  /**
   * The coverage marks that were never reached. Empty if there are overrides, which leave things
   * out on purpose.
   */
  missingCoverage(): readonly string[] {
    const hasNoOverrides = Object.keys(this.#options.overrides).length === 0;
    return hasNoOverrides ? this.campaign.vacuousMarks() : [];
  }

  async #runWorker(): Promise<void> {
    while (this.#end === null && this.campaign.failures.length < FAILURES_MAX) {
      const repeat = this.#takeRepeat();
      if (repeat !== null) await this.#runAgain(repeat.first);
      else if (this.#hasMoreSeeds()) await this.#runNext();
      else return;
    }
  }

  #hasMoreSeeds(): boolean {
    const { minutes, seeds } = this.#options;
    return minutes === null ? this.#started < seeds : this.elapsedMs < minutes * 60_000;
  }

  #takeRepeat(): Repeat | null {
    const [oldest] = this.#repeats;
    const isDue = oldest !== undefined && this.#started - oldest.offset >= REPEAT_GAP_SEEDS;
    return isDue || !this.#hasMoreSeeds() ? (this.#repeats.shift() ?? null) : null;
  }

  async #runNext(): Promise<void> {
    const { from, onFailure } = this.#options;
    const offset = this.#started++;
    const first = await this.#runSeed(from + offset);
    if (this.#end !== null) return;
    this.campaign.add(first);
    if (first.failure !== null) onFailure({ seed: first.seed, ...first.failure });
    const shouldRepeat = offset < REPEAT_FIRST || offset % REPEAT_EVERY === 0;
    if (shouldRepeat) this.#repeats.push({ offset, first });
  }

  async #runAgain(first: SeedOutcome): Promise<void> {
    const { traceHash } = await this.#runSeed(first.seed);
    if (this.#end !== null) return;
    this.#pairs++;
    if (traceHash === first.traceHash) return;
    this.unequalSeeds.push(first.seed);
    this.#options.onNondeterminism(first.seed);
  }

  #runSeed(seed: number): Promise<SeedOutcome> {
    const { overrides, canary } = this.#options;
    return this.#pool.run({ seed, overrides, canary });
  }

  #times(): { elapsedMs: number; cpuMs: number } {
    const { user, system } = process.cpuUsage(this.#startCpu);
    return { elapsedMs: performance.now() - this.#startMs, cpuMs: (user + system) / 1000 };
  }
}
