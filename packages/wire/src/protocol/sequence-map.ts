const SLOTS_MIN = 4;

/**
 * A map for integer keys that are mostly sequential and short-lived, such as request ids and log
 * indexes. It causes less garbage collection work than a built-in `Map`.
 *
 * With such keys, a `Map` keeps replacing its internal hash table. In V8, a discarded table still
 * points to its values and to the table that replaced it. Once one table reaches the old
 * generation, minor garbage collections cannot free any later table or its values. Those
 * collections took a third of a busy client's time.
 */
export class SequenceMap<Value extends object> {
  /** A ring buffer, indexed by the key's low bits. */
  #keys: number[] = [];
  #values: (Value | undefined)[] = [];
  /** Entries that were still present when a later key needed their slot. */
  readonly #displaced = new Map<number, Value>();
  #ringCount = 0;

  constructor(entries: Iterable<readonly [number, Value]> = []) {
    this.clear();
    for (const [key, value] of entries) this.set(key, value);
  }

  get size(): number {
    return this.#ringCount + this.#displaced.size;
  }

  get(key: number): Value | undefined {
    const slot = key & (this.#keys.length - 1);
    if (this.#keys[slot] === key) return this.#values[slot];
    return this.#displaced.size === 0 ? undefined : this.#displaced.get(key);
  }

  /** `key` must be a non-negative safe integer. */
  set(key: number, value: Value): void {
    this.delete(key);
    if (2 * this.#ringCount >= this.#keys.length) this.#grow();
    const slot = key & (this.#keys.length - 1);
    const occupant = this.#values[slot];
    if (occupant === undefined) this.#ringCount += 1;
    else this.#displaced.set(this.#keys[slot] ?? -1, occupant);
    this.#keys[slot] = key;
    this.#values[slot] = value;
  }

  /** Returns whether the key was present. */
  delete(key: number): boolean {
    const slot = key & (this.#keys.length - 1);
    if (this.#keys[slot] !== key) return this.#displaced.size > 0 && this.#displaced.delete(key);
    this.#keys[slot] = -1;
    this.#values[slot] = undefined;
    this.#ringCount -= 1;
    return true;
  }

  clear(): void {
    this.#displaced.clear();
    this.#resetRing(SLOTS_MIN);
  }

  /** Shrinks the ring if it is mostly empty. Deleting entries never shrinks it. */
  trim(): void {
    if (this.#keys.length <= Math.max(2 * SLOTS_MIN, 8 * this.#ringCount)) return;
    const entries = this.entries();
    this.clear();
    for (const [key, value] of entries) this.set(key, value);
  }

  /** A copy, sorted by key. */
  entries(): [number, Value][] {
    return [...this.#displaced, ...this.#ringEntries()].sort((a, b) => a[0] - b[0]);
  }

  /** A copy, sorted by key. */
  values(): Value[] {
    return this.entries().map(([, value]) => value);
  }

  #ringEntries(): [number, Value][] {
    const entries: [number, Value][] = [];
    this.#values.forEach((value, slot) => {
      if (value !== undefined) entries.push([this.#keys[slot] ?? -1, value]);
    });
    return entries;
  }

  #resetRing(slotCount: number): void {
    this.#keys = Array.from({ length: slotCount }, () => -1);
    this.#values = Array.from({ length: slotCount }, () => undefined);
    this.#ringCount = 0;
  }

  #grow(): void {
    const entries = this.#ringEntries();
    this.#resetRing(2 * this.#keys.length);
    for (const [key, value] of entries) this.set(key, value);
  }
}
