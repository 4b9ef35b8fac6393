/**
 * A frozen list of a map's values, in the order of their ids. After a change, only the changed ids
 * are sorted, and merged into a copy of the previous list.
 */
export class SortedView<Row, Item> {
  readonly #rows: ReadonlyMap<string, Row>;
  readonly #select: (row: Row) => Item | undefined;
  #ids: readonly string[] = [];
  #items: readonly Item[] = [];
  /** Null while there is no list, so that a map whose list nobody reads pays nothing. */
  #changedIds: Set<string> | null = null;

  /** @param select gives a row's item, or undefined to leave the row out. */
  constructor(rows: ReadonlyMap<string, Row>, select: (row: Row) => Item | undefined) {
    this.#rows = rows;
    this.#select = select;
  }

  /** Call whenever a row is set or deleted. */
  recordChange(id: string): void {
    if (this.#changedIds === null) return;
    this.#changedIds.add(id);
    if (this.#changedIds.size <= this.#ids.length / 4) return;
    // Merging would save little now. Ids that come and go would pile up, and old items stay alive.
    this.#changedIds = null;
    this.#ids = [];
    this.#items = [];
  }

  /** Returns the same list until a row changes. */
  items(): readonly Item[] {
    if (this.#changedIds?.size !== 0) this.#merge([...(this.#changedIds ?? this.#rows.keys())]);
    return this.#items;
  }

  #merge(changedIds: string[]): void {
    const ids: string[] = [];
    const items: Item[] = [];
    let oldAt = 0;
    const copyUpTo = (end: number): void => {
      for (; oldAt < end; oldAt++) {
        ids.push(this.#ids[oldAt] as string);
        items.push(this.#items[oldAt] as Item);
      }
    };
    for (const id of changedIds.sort()) {
      copyUpTo(this.#countBefore(id));
      if (this.#ids[oldAt] === id) oldAt++;
      const row = this.#rows.get(id);
      const item = row === undefined ? undefined : this.#select(row);
      if (item === undefined) continue;
      ids.push(id);
      items.push(item);
    }
    copyUpTo(this.#ids.length);
    this.#ids = ids;
    this.#items = Object.freeze(items);
    this.#changedIds = new Set();
  }

  #countBefore(id: string): number {
    let low = 0;
    let high = this.#ids.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#ids[middle] as string) < id) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
