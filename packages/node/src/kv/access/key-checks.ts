/** Permission checks are not cached for a lease with at most this many keys. */
const UNCACHED_KEYS_MAX = 16;
/**
 * The maximum number of permission tests whose results are cached for one lease. A test is a
 * predicate that says whether access to a key is allowed. The oldest test is evicted first.
 */
const TESTS_MAX = 4;

/**
 * Remembers which keys of a lease have passed a permission test. Attaching a key to a lease
 * requires permission for all keys already attached, so without this cache, attaching n keys one by
 * one would cost n² checks. The cache changes no result, so it is not part of the replicated state.
 */
export class LeasePermissionCache {
  readonly #keys: ReadonlySet<number>;
  /**
   * For each test, the slots (internal ids) of the keys that have not passed it yet. Some may have
   * been detached from the lease since.
   */
  readonly #uncheckedSlotsByTest = new Map<object, number[]>();

  /**
   * @param keys The slots of the lease's keys. The set is not copied, so the cache sees later
   * changes to it.
   */
  constructor(keys: ReadonlySet<number>) {
    this.#keys = keys;
  }

  /** Whether the lease has enough keys to justify the memory of this cache. */
  static isWorthwhile(keys: ReadonlySet<number>): boolean {
    return keys.size > UNCACHED_KEYS_MAX;
  }

  onKeyAttached(slot: number): void {
    for (const [test, slots] of this.#uncheckedSlotsByTest) {
      // Evict a test that has more unchecked slots than the lease has keys: checking all keys again
      // is then cheaper.
      if (slots.push(slot) > this.#keys.size + UNCACHED_KEYS_MAX) {
        this.#uncheckedSlotsByTest.delete(test);
      }
    }
  }

  /**
   * Whether all keys of the lease satisfy `passes`. `test` is the cache key that identifies this
   * predicate, so `passes` must always give the same result for the same `test` and key.
   */
  everyKey(test: object, passes: (slot: number) => boolean): boolean {
    const slots = this.#uncheckedSlotsByTest.get(test) ?? this.#addTest(test);
    for (let slot = slots.at(-1); slot !== undefined; slot = slots.at(-1)) {
      if (this.#keys.has(slot) && !passes(slot)) return false;
      slots.pop();
    }
    return true;
  }

  #addTest(test: object): number[] {
    const [oldest] = this.#uncheckedSlotsByTest.keys();
    if (oldest !== undefined && this.#uncheckedSlotsByTest.size >= TESTS_MAX) {
      this.#uncheckedSlotsByTest.delete(oldest);
    }
    const slots = [...this.#keys];
    this.#uncheckedSlotsByTest.set(test, slots);
    return slots;
  }
}
