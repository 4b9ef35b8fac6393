import { RunningHash } from "./running-hash.ts";

/**
 * A seeded random number generator (xoshiro128**). Use {@link SeededRandom.fork} to get a separate
 * generator for each purpose, so that an extra draw for one purpose does not change the numbers for
 * the others. Tests and recordings rely on specific seeds, so the sequence for a seed must never
 * change.
 */
export class SeededRandom {
  readonly #seed: string;
  /** `#a` to `#d` are the four 32-bit words of the generator's state. */
  #a: number;
  #b: number;
  #c: number;
  #d: number;

  /** The same `seed` gives the same sequence. */
  constructor(seed: string) {
    this.#seed = seed;
    const stateWords: number[] = [];
    for (let salt = 0; salt < 2; salt++) {
      const hash = new RunningHash();
      hash.number(salt);
      hash.text(seed);
      const value = hash.value();
      stateWords.push(value | 0, Math.floor(value / 2 ** 21) | 0);
    }
    [this.#a = 1, this.#b = 2, this.#c = 3, this.#d = 4] = stateWords;
    for (let round = 0; round < 8; round++) this.#nextUint32();
  }

  /**
   * A new generator for `purpose`. Its sequence does not depend on how many numbers this generator
   * has produced.
   */
  fork(purpose: string): SeededRandom {
    return new SeededRandom(`${this.#seed}/${purpose}`);
  }

  /** A number in [0, 1). */
  unit(): number {
    return (this.#nextUint32() + (this.#nextUint32() >>> 11) / 2 ** 21) / 2 ** 32;
  }

  /** An integer in [0, `exclusiveMax`), where `exclusiveMax` is 1 to 2^48. */
  below(exclusiveMax: number): number {
    const isValid = exclusiveMax >= 1 && exclusiveMax <= 2 ** 48;
    if (!isValid) throw new RangeError(`the bound must be 1 to 2^48, not ${exclusiveMax}`);
    return Math.floor(this.unit() * exclusiveMax);
  }

  /** An integer in [`min`, `max`]. */
  between(min: number, max: number): number {
    return min + this.below(max - min + 1);
  }

  /** True with this probability, 0 to 1. */
  chance(probability: number): boolean {
    return this.below(2 ** 32) < probability * 2 ** 32;
  }

  /** An integer, exponentially distributed with this mean. */
  exponential(mean: number): number {
    return Math.round(-Math.log(1 - this.below(2 ** 32) / 2 ** 32) * mean);
  }

  /** One of `items`, which must not be empty. */
  pick<Item>(items: readonly Item[]): Item {
    const offset = this.below(items.length);
    for (const item of items.slice(offset, offset + 1)) return item;
    throw new RangeError("nothing to pick from");
  }

  /** All of `items` in a random order. */
  shuffle<Item>(items: readonly Item[]): Item[] {
    const rest = [...items];
    const shuffled: Item[] = [];
    while (rest.length > 0) shuffled.push(...rest.splice(this.below(rest.length), 1));
    return shuffled;
  }

  /** The next 32 bits. */
  #nextUint32(): number {
    const scrambled = Math.imul(rotateLeft(Math.imul(this.#b, 5), 7), 9) >>> 0;
    const shifted = this.#b << 9;
    this.#c ^= this.#a;
    this.#d ^= this.#b;
    this.#b ^= this.#c;
    this.#a ^= this.#d;
    this.#c ^= shifted;
    this.#d = rotateLeft(this.#d, 11);
    return scrambled;
  }
}

function rotateLeft(word: number, bits: number): number {
  return (word << bits) | (word >>> (32 - bits));
}
