const LOW_SEED = 0x9e3779b9;
const HIGH_SEED = 0x85ebca6b;
const TWO_32: number = 2 ** 32;

/** The contribution of some members (elements of the hashed set) to a {@link StateHash}. */
export interface HashSums {
  readonly low: number;
  readonly high: number;
}

/**
 * An incremental hash of a set: two sums, modulo 2^32, of a hash of each member. An update takes
 * constant time, and the order of updates does not matter. It detects corruption and divergence,
 * but not deliberate forgery.
 */
export class StateHash {
  #low = 0;
  #high = 0;
  /** The result of the last {@link StateHash.#fold}. */
  #lowOfMember = 0;
  #highOfMember = 0;

  /** Whether every member that was added has been removed again. */
  get isEmpty(): boolean {
    return this.#low === 0 && this.#high === 0;
  }

  /** Adds a member, which is an array of non-negative safe integers. */
  add(member: Float64Array): void {
    this.#fold(LOW_SEED, HIGH_SEED, member);
    this.#low = (this.#low + this.#lowOfMember) >>> 0;
    this.#high = (this.#high + this.#highOfMember) >>> 0;
  }

  /** Removes a member that was added earlier. */
  remove(member: Float64Array): void {
    this.#fold(LOW_SEED, HIGH_SEED, member);
    this.#low = (this.#low - this.#lowOfMember) >>> 0;
    this.#high = (this.#high - this.#highOfMember) >>> 0;
  }

  /** Computes the contribution of `members`, to be added with {@link include}. */
  sumsOf(members: Iterable<Float64Array>): HashSums {
    let low = 0;
    let high = 0;
    for (const member of members) {
      this.#fold(LOW_SEED, HIGH_SEED, member);
      low = (low + this.#lowOfMember) >>> 0;
      high = (high + this.#highOfMember) >>> 0;
    }
    return { low, high };
  }

  include({ low, high }: HashSums): void {
    this.#low = (this.#low + low) >>> 0;
    this.#high = (this.#high + high) >>> 0;
  }

  exclude({ low, high }: HashSums): void {
    this.#low = (this.#low - low) >>> 0;
    this.#high = (this.#high - high) >>> 0;
  }

  /** Hashes the members and the `rest` of the state to 16 hexadecimal digits. */
  digest(rest: readonly number[]): string {
    this.#fold(this.#low, this.#high, Float64Array.from(rest));
    return hex(this.#highOfMember) + hex(this.#lowOfMember);
  }

  /** On the hot path of every put, so it computes both hashes in one pass and allocates nothing. */
  #fold(lowSeed: number, highSeed: number, member: Float64Array): void {
    let low = lowSeed;
    let high = highSeed;
    for (let at = 0; at < member.length; at++) {
      const value = member[at] ?? 0;
      const lower = scramble(value | 0);
      low = mix(low, lower);
      high = mix(high, lower);
      const upper = value < TWO_32 ? 0 : scramble(Math.floor(value / TWO_32));
      low = mix(low, upper);
      high = mix(high, upper);
    }
    this.#lowOfMember = low >>> 0;
    this.#highOfMember = high >>> 0;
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

function hex(lane32: number): string {
  return lane32.toString(16).padStart(8, "0");
}
