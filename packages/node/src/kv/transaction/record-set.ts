/** A set of record numbers, 32 to an entry: a `Set` of a million takes 40 MB, and stalls when it grows. */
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
