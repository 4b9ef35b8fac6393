import type { Dice } from "../dice.ts";

/** Yields items in random order, each once before any repeats. */
export class Rotation<Item> {
  readonly #items: readonly Item[];
  readonly #retriedThisRound = new Set<Item>();
  #remainingThisRound: Item[] = [];

  constructor(items: readonly Item[]) {
    this.#items = items;
  }

  /** @throws RangeError if there are no items. */
  next(random: Pick<Dice, "shuffle">): Item {
    if (this.#remainingThisRound.length === 0) {
      this.#remainingThisRound = random.shuffle(this.#items);
      this.#retriedThisRound.clear();
    }
    const [item] = this.#remainingThisRound.splice(0, 1);
    if (item === undefined) throw new RangeError("a rotation needs at least one item");
    return item;
  }

  /**
   * Requeues an item that could not be used, so that it comes up again in this round. It gets only
   * one such retry per round: otherwise an item that is never usable would block all others.
   */
  putBack(item: Item): void {
    if (this.#retriedThisRound.has(item)) return;
    this.#retriedThisRound.add(item);
    this.#remainingThisRound.push(item);
  }
}
