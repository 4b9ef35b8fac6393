const LOW_SEED = 0x9e3779b9;
const HIGH_SEED = 0x85ebca6b;
const TWO_POW_32: number = 2 ** 32;

/**
 * The summed hashes of a group of elements. With these sums, the whole group can be added to or
 * removed from a {@link StateHash} at once.
 */
export interface HashSums {
  readonly low: number;
  readonly high: number;
}

/**
 * An incremental hash of a set. Each element is hashed to two 32-bit words, and these are summed
 * modulo 2^32. An update takes constant time, and the order of updates does not matter. It detects
 * corruption and divergence, but not deliberate forgery.
 */
export class StateHash {
  #low = 0;
  #high = 0;
  /** The result of the last {@link StateHash.#hashElement}. */
  #elementLow = 0;
  #elementHigh = 0;

  /** Whether every element that was added has been removed again. */
  get isEmpty(): boolean {
    return this.#low === 0 && this.#high === 0;
  }

  /** Adds an element, which is an array of non-negative safe integers. */
  add(element: Float64Array): void {
    this.#hashElement(LOW_SEED, HIGH_SEED, element);
    this.#low = (this.#low + this.#elementLow) >>> 0;
    this.#high = (this.#high + this.#elementHigh) >>> 0;
  }

  /** Removes an element that was added earlier. */
  remove(element: Float64Array): void {
    this.#hashElement(LOW_SEED, HIGH_SEED, element);
    this.#low = (this.#low - this.#elementLow) >>> 0;
    this.#high = (this.#high - this.#elementHigh) >>> 0;
  }

  /**
   * Sums the hashes of `elements`, without adding the elements to the set. To add them, pass the
   * result to {@link addSums}.
   */
  sumsOf(elements: Iterable<Float64Array>): HashSums {
    let low = 0;
    let high = 0;
    for (const element of elements) {
      this.#hashElement(LOW_SEED, HIGH_SEED, element);
      low = (low + this.#elementLow) >>> 0;
      high = (high + this.#elementHigh) >>> 0;
    }
    return { low, high };
  }

  addSums({ low, high }: HashSums): void {
    this.#low = (this.#low + low) >>> 0;
    this.#high = (this.#high + high) >>> 0;
  }

  subtractSums({ low, high }: HashSums): void {
    this.#low = (this.#low - low) >>> 0;
    this.#high = (this.#high - high) >>> 0;
  }

  /**
   * Returns a hash of the set and `otherFields`, as 16 hexadecimal digits. `otherFields` holds the
   * parts of the state that are not elements of the set.
   */
  digest(otherFields: readonly number[]): string {
    this.#hashElement(this.#low, this.#high, Float64Array.from(otherFields));
    return hex(this.#elementHigh) + hex(this.#elementLow);
  }

  /**
   * Hashes an element into `#elementLow` and `#elementHigh`. This runs on every put, so it computes
   * both words in one pass and allocates nothing.
   */
  #hashElement(lowSeed: number, highSeed: number, element: Float64Array): void {
    let low = lowSeed;
    let high = highSeed;
    for (let at = 0; at < element.length; at++) {
      const value = element[at] ?? 0;
      const scrambledLowBits = scramble(value | 0);
      low = mix(low, scrambledLowBits);
      high = mix(high, scrambledLowBits);
      const scrambledHighBits = value < TWO_POW_32 ? 0 : scramble(Math.floor(value / TWO_POW_32));
      low = mix(low, scrambledHighBits);
      high = mix(high, scrambledHighBits);
    }
    this.#elementLow = low >>> 0;
    this.#elementHigh = high >>> 0;
  }
}

/** The first half of a 32-bit MurmurHash3 round. */
function scramble(word: number): number {
  const k = Math.imul(word, 0xcc9e2d51);
  return Math.imul((k << 15) | (k >>> 17), 0x1b873593);
}

/** The second half of the round, followed by the finalizer. */
function mix(hash: number, scrambled: number): number {
  let h = hash ^ scrambled;
  h = (Math.imul((h << 13) | (h >>> 19), 5) + 0xe6546b64) | 0;
  h = Math.imul(h ^ (h >>> 16), 0x85ebca6b);
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35);
  return h ^ (h >>> 16);
}

function hex(word: number): string {
  return word.toString(16).padStart(8, "0");
}
