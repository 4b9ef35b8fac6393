const PLACES_MIN = 4;

/**
 * A map by whole numbers that mostly come one after the other and soon go again: ids of requests, indexes
 * of entries. A `Map` in such use makes a new table again and again, and each old table refers to its
 * values and to the next table. Once one of them is in the old generation, every value survives the young
 * collections: that took a third of a busy client's time.
 */
export class SequenceMap<Value extends object> {
  /** A ring: a key's place is its lowest bits. */
  #keys: number[] = [];
  #values: (Value | undefined)[] = [];
  /** Those that stayed until a later key needed their place. */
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
    const at = key & (this.#keys.length - 1);
    if (this.#keys[at] === key) return this.#values[at];
    return this.#displaced.size === 0 ? undefined : this.#displaced.get(key);
  }

  /** `key` is a safe integer from 0 on. */
  set(key: number, value: Value): void {
    this.delete(key);
    if (2 * this.#ringCount >= this.#keys.length) this.#grow();
    const at = key & (this.#keys.length - 1);
    const other = this.#values[at];
    if (other === undefined) this.#ringCount += 1;
    else this.#displaced.set(this.#keys[at] ?? -1, other);
    this.#keys[at] = key;
    this.#values[at] = value;
  }

  /** Returns whether it was there. */
  delete(key: number): boolean {
    const at = key & (this.#keys.length - 1);
    if (this.#keys[at] !== key) return this.#displaced.size > 0 && this.#displaced.delete(key);
    this.#keys[at] = -1;
    this.#values[at] = undefined;
    this.#ringCount -= 1;
    return true;
  }

  clear(): void {
    this.#displaced.clear();
    this.#emptyRing(PLACES_MIN);
  }

  /** A copy, the smallest key first. */
  entries(): [number, Value][] {
    return [...this.#displaced, ...this.#inRing()].sort((a, b) => a[0] - b[0]);
  }

  /** A copy, in the order of the keys. */
  values(): Value[] {
    return this.entries().map(([, value]) => value);
  }

  #inRing(): [number, Value][] {
    const entries: [number, Value][] = [];
    this.#values.forEach((value, at) => {
      if (value !== undefined) entries.push([this.#keys[at] ?? -1, value]);
    });
    return entries;
  }

  #emptyRing(places: number): void {
    this.#keys = Array.from({ length: places }, () => -1);
    this.#values = Array.from({ length: places }, () => undefined);
    this.#ringCount = 0;
  }

  #grow(): void {
    const entries = this.#inRing();
    this.#emptyRing(2 * this.#keys.length);
    for (const [key, value] of entries) this.set(key, value);
  }
}
