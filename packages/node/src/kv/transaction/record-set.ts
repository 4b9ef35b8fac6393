/**
 * A set of records (stored versions of keys), each identified by a number. It is a sparse bitset
 * with 32 bits per map entry, because a plain `Set` of a million numbers takes 40 MB, and blocks
 * the event loop when it grows.
 */
export class RecordSet {
  readonly #words = new Map<number, number>();

  has(record: number): boolean {
    return ((this.#words.get(record >> 5) ?? 0) & (1 << (record & 31))) !== 0;
  }

  add(record: number): void {
    this.#words.set(record >> 5, (this.#words.get(record >> 5) ?? 0) | (1 << (record & 31)));
  }

  *[Symbol.iterator](): Generator<number, void, void> {
    for (const [at, word] of this.#words) {
      for (let bit = 0; bit < 32; bit++) if ((word & (1 << bit)) !== 0) yield 32 * at + bit;
    }
  }
}
