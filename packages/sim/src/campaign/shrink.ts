import type { Dispensable, PlanOverrides, SizeName } from "./plan-overrides.ts";
import { enabledFeatures, SIZE_MINIMA, planSizes } from "./plan-overrides.ts";
import type { SimulationFailure } from "./simulation.ts";
import { planForSeed } from "./simulation.ts";

/** Maximum number of shrinking rounds. More rounds rarely help. */
const ROUNDS_MAX = 4;
/** Durations are bisected to this precision. */
const DURATION_PRECISION_MS = 10;

/**
 * A failing simulation run. A seed determines a plan: the cluster's size, the workload and the
 * faults. `overrides` holds this run's changes to that plan.
 */
export interface FailingRun {
  readonly overrides: PlanOverrides;
  readonly failure: SimulationFailure;
  readonly eventCount: number;
  readonly simulatedMs: number;
}

export interface ShrinkOptions {
  readonly seed: number;
  readonly failing: FailingRun;
  /** Runs the seed again. */
  readonly rerun: (
    overrides: PlanOverrides,
  ) => Promise<Omit<FailingRun, "overrides" | "failure"> & { failure: SimulationFailure | null }>;
  /** Called with each smaller run that still fails. */
  readonly onSmaller?: (smaller: FailingRun, runs: number) => void;
}

/** The counts to reduce, in this order. */
const SIZES_TO_REDUCE = [
  "nodes",
  "clients",
  "sessions",
  "store-users",
  "keys",
  "value-bytes",
] as const;

/** The smallest failing run, and how many runs it took to find. */
export interface Shrunk extends FailingRun {
  readonly runs: number;
}

/**
 * Searches for a smaller run that violates the same invariant. It omits features (kinds of fault
 * and optional activities), reduces the numbers of nodes, clients and keys, and bisects the
 * duration. The search is greedy, so an even smaller failing run may exist.
 */
export async function shrinkFailure(options: ShrinkOptions): Promise<Shrunk> {
  const shrinker = new Shrinker(options);
  await shrinker.shrink();
  return shrinker.smallest();
}

class Shrinker {
  readonly #options: ShrinkOptions;
  readonly #failureKind: string;
  #smallestRun: FailingRun;
  #runCount = 0;

  constructor(options: ShrinkOptions) {
    this.#options = options;
    this.#smallestRun = options.failing;
    this.#failureKind = failureKind(options.failing.failure);
  }

  smallest(): Shrunk {
    return { ...this.#smallestRun, runs: this.#runCount };
  }

  async shrink(): Promise<void> {
    await this.#endAtFailure();
    for (let round = 0; round < ROUNDS_MAX; round++) {
      const before = this.#smallestRun;
      await this.#omitFeatures();
      for (const name of SIZES_TO_REDUCE) {
        await this.#reduceSize(name, 1);
      }
      await this.#reduceSize("safety-ms", DURATION_PRECISION_MS);
      if (this.#smallestRun === before) return;
    }
  }

  /**
   * Shortens the phase that injects faults, whose duration is `safety-ms`, to end just after the
   * failure.
   */
  async #endAtFailure(): Promise<void> {
    const endMs = Math.ceil(this.#smallestRun.simulatedMs) + DURATION_PRECISION_MS;
    if (endMs < this.#sizes()["safety-ms"]) await this.#trySize("safety-ms", endMs);
  }

  /** Tries to omit all features, then each half of them, then one feature at a time. */
  async #omitFeatures(): Promise<void> {
    const plan = planForSeed(this.#options.seed, this.#smallestRun.overrides);
    // Try a simulated network (`fabric`) that carries whole messages instead of byte streams,
    // because its traces are easier to read.
    if (plan.streamFaults !== null) {
      await this.#tryOverrides({ ...this.#smallestRun.overrides, fabric: "messages" });
    }
    // Likewise, try simulated storage instead of a real SQLite database.
    if (plan.usesSqlite) {
      await this.#tryOverrides({ ...this.#smallestRun.overrides, storage: "model" });
    }
    const features = enabledFeatures(planForSeed(this.#options.seed, this.#smallestRun.overrides));
    const half = Math.floor(features.length / 2);
    for (const subset of [features, features.slice(0, half), features.slice(half)]) {
      if (subset.length > 1) await this.#tryWithout(subset);
    }
    for (const feature of features) {
      if (this.#smallestRun.overrides.without?.includes(feature) !== true) {
        await this.#tryWithout([feature]);
      }
    }
  }

  #tryWithout(features: readonly Dispensable[]): Promise<boolean> {
    const { without = [], ...otherOverrides } = this.#smallestRun.overrides;
    const newlyOmitted = features.filter((feature) => !without.includes(feature));
    return this.#tryOverrides({ ...otherOverrides, without: [...without, ...newlyOmitted] });
  }

  /** Tries the minimum first, which often still fails, and then bisects. */
  async #reduceSize(name: SizeName, precision: number): Promise<void> {
    let passingSize: number = SIZE_MINIMA[name];
    if (this.#sizes()[name] <= passingSize || (await this.#trySize(name, passingSize))) return;
    while (this.#sizes()[name] - passingSize > precision) {
      const middle = Math.floor((passingSize + this.#sizes()[name]) / 2);
      if (!(await this.#trySize(name, middle))) passingSize = middle;
    }
  }

  #sizes(): Record<SizeName, number> {
    return planSizes(planForSeed(this.#options.seed, this.#smallestRun.overrides));
  }

  #trySize(name: SizeName, size: number): Promise<boolean> {
    const { sizes = {}, ...otherOverrides } = this.#smallestRun.overrides;
    return this.#tryOverrides({ ...otherOverrides, sizes: { ...sizes, [name]: size } });
  }

  /**
   * Reruns the seed with `overrides`, and returns whether it still fails in the same way. If so,
   * that run becomes the smallest so far.
   */
  async #tryOverrides(overrides: PlanOverrides): Promise<boolean> {
    this.#runCount++;
    const { failure, eventCount, simulatedMs } = await this.#options.rerun(overrides);
    if (failure === null || failureKind(failure) !== this.#failureKind) return false;
    this.#smallestRun = { overrides, failure, eventCount, simulatedMs };
    this.#options.onSmaller?.(this.#smallestRun, this.#runCount);
    return true;
  }
}

/**
 * A string that is equal for failures of the same kind, normally the name of the violated
 * invariant. Every exception violates the invariant "No Exception", so exceptions are compared by
 * their messages, ignoring numbers.
 */
function failureKind({ invariant, message }: SimulationFailure): string {
  return invariant === "No Exception" ? message.replaceAll(/\d+/gu, "#") : invariant;
}
