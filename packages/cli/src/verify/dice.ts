import { SeededRandom } from "@quorate/wire/random";

/** The random source of a verify run: a {@link SeededRandom} that also draws fractions. */
export class Dice {
  readonly #seed: string;
  readonly #random: SeededRandom;

  /** The same `seed` (the run's seed and a purpose) gives the same sequence. */
  constructor(seed: string) {
    this.#seed = seed;
    this.#random = new SeededRandom(seed);
  }

  /**
   * Derives a separate random source for `purpose`. Its sequence does not depend on how many
   * numbers this source has produced.
   */
  fork(purpose: string): Dice {
    return new Dice(`${this.#seed}/${purpose}`);
  }

  /** A number in [0, 1). */
  unit(): number {
    return this.#random.unit();
  }

  /** An integer in [0, `exclusiveMax`); 0 if that range is empty. */
  below(exclusiveMax: number): number {
    return Math.floor(this.unit() * exclusiveMax);
  }

  /** A number in [`min`, `max`). */
  between(min: number, max: number): number {
    return min + this.unit() * (max - min);
  }

  chance(probability: number): boolean {
    return this.#random.chance(probability);
  }

  /** One of `items`; undefined if there are none. */
  pick<Item>(items: readonly Item[]): Item | undefined {
    return items[this.below(items.length)];
  }

  shuffle<Item>(items: readonly Item[]): Item[] {
    return this.#random.shuffle(items);
  }
}
