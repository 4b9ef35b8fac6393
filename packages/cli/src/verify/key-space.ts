import type { Dice } from "./dice.ts";

const HOT_KEYS = 4;
const WIDE_KEYS = 200;
const COUNTERS = 2;
const CHAINS = 2;

/**
 * Contended keys are replaced after this many uses, so that each key's history stays searchable.
 */
const USES_PER_GENERATION = 1500;

/** Appends per chain before a new chain starts, to keep values short. */
export const CHAIN_LENGTH_MAX = 40;

/** The fraction of reads and writes that go to the hot keys. */
const HOT_PART = 0.6;

/** The keys of a workload: a few hot ones that all clients contend for, and many cold ones. */
export class KeySpace {
  readonly #prefix: string;
  readonly #used = new Set<string>();
  readonly #chainGenerations: number[] = Array.from({ length: CHAINS }, () => 0);
  #uses = 0;

  constructor(prefix: string) {
    this.#prefix = prefix;
  }

  /** Every key that was given out. */
  get used(): ReadonlySet<string> {
    return this.#used;
  }

  register(dice: Dice): string {
    if (!dice.chance(HOT_PART)) return this.#use(`wide-${dice.below(WIDE_KEYS)}`);
    return this.#use(`hot-${this.#generation()}-${dice.below(HOT_KEYS)}`);
  }

  counter(dice: Dice): string {
    return this.#use(`count-${this.#generation()}-${dice.below(COUNTERS)}`);
  }

  chain(dice: Dice): string {
    const number = dice.below(CHAINS);
    return this.#use(`chain-${number}-${this.#chainGenerations[number] ?? 0}`);
  }

  /** Marks a chain as full, so that the next append starts a new one. */
  chainIsFull(key: string): void {
    this.#chainGenerations.forEach((generation, number) => {
      if (key === `${this.#prefix}chain-${number}-${generation}`) {
        this.#chainGenerations[number] = generation + 1;
      }
    });
  }

  #generation(): number {
    this.#uses += 1;
    return Math.floor(this.#uses / USES_PER_GENERATION);
  }

  #use(name: string): string {
    const key = this.#prefix + name;
    this.#used.add(key);
    return key;
  }
}
