/** A lease with at most this many keys is checked anew each time. */
const FEW_KEYS = 16;
/** Progress is remembered for this many permission tests per lease. The oldest is dropped first. */
const TESTS_MAX = 4;

/**
 * Remembers which keys of a lease have passed a permission test, so that attaching n keys one by
 * one costs n checks instead of n². It changes no result, so it is not part of the replicated
 * state.
 */
export class KeyChecks {
  readonly #keys: ReadonlySet<number>;
  /**
   * For each test, the slots (internal ids) of the keys that have not passed it yet. Some may have
   * been detached from the lease since.
   */
  readonly #unchecked = new Map<object, number[]>();

  /** @param keys The live set of the lease's key slots. */
  constructor(keys: ReadonlySet<number>) {
    this.#keys = keys;
  }

  /** Whether the lease has enough keys to justify the memory of this cache. */
  static isWorthwhile(keys: ReadonlySet<number>): boolean {
    return keys.size > FEW_KEYS;
  }

  attached(slot: number): void {
    for (const [test, slots] of this.#unchecked) {
      // Drop a test whose backlog has outgrown the lease: checking all keys again is then cheaper.
      if (slots.push(slot) > this.#keys.size + FEW_KEYS) this.#unchecked.delete(test);
    }
  }

  /** `passes` must give the same result for the same `test` and key. */
  every(test: object, passes: (slot: number) => boolean): boolean {
    const slots = this.#unchecked.get(test) ?? this.#begin(test);
    for (let slot = slots.at(-1); slot !== undefined; slot = slots.at(-1)) {
      if (this.#keys.has(slot) && !passes(slot)) return false;
      slots.pop();
    }
    return true;
  }

  #begin(test: object): number[] {
    const [oldest] = this.#unchecked.keys();
    if (oldest !== undefined && this.#unchecked.size >= TESTS_MAX) this.#unchecked.delete(oldest);
    const slots = [...this.#keys];
    this.#unchecked.set(test, slots);
    return slots;
  }
}
