/*
 * Frozen: this replays the calls that `defineApplication` logged, so its behaviour is part of the
 * data format. New commands run in the node's handlers/, which gives other results for some calls.
 */
import { setOwn } from "@quorate/wire";

/** A common interface to the entries of a Map, a Set or a plain object. */
interface Entries {
  has(key: unknown): boolean;
  get(key: unknown): unknown;
  set(key: unknown, value: unknown): void;
  delete(key: unknown): void;
  keys(): Iterable<unknown>;
}

/** The most items to spread into one call. Too many arguments would overflow the stack. */
const SPREAD_MAX_ITEMS = 1000;

/**
 * Remembers the order of each container's keys, so that a rollback can restore that order. Each key
 * maps to its rank: a number that increases in insertion order. Undoing a deletion puts the key at
 * the end of the container, so the rollback then sorts the keys by rank. This is cheaper than
 * finding the key's position at every deletion. Ranks are created lazily, at the first deletion
 * from a container.
 */
const insertionRanks = new WeakMap<object, Map<unknown, number>>();
let nextRank = 0;

/** Changes containers in place, and can restore them exactly, including the order of their keys. */
export class UndoLog {
  readonly #undoSteps: (() => void)[] = [];
  readonly #containersToReorder = new Set<object>();

  set(container: object, key: unknown, value: unknown): void {
    const entries = asEntries(container);
    if (entries.has(key)) {
      const old = entries.get(key);
      this.#undoSteps.push(() => entries.set(key, old));
    } else {
      insertionRanks.get(container)?.set(key, nextRank++);
      this.#undoSteps.push(() => {
        entries.delete(key);
        insertionRanks.get(container)?.delete(key);
      });
    }
    entries.set(key, value);
  }

  delete(container: object, key: unknown): boolean {
    const entries = asEntries(container);
    if (!entries.has(key)) return false;
    const ranks = getOrCreateRanks(container);
    const [old, rank = 0] = [entries.get(key), ranks.get(key)];
    entries.delete(key);
    if (entries.has(key)) {
      throw new TypeError(`cannot delete the read only property ${String(key)}`);
    }
    this.#undoSteps.push(() => {
      entries.set(key, old);
      ranks.set(key, rank);
      this.#containersToReorder.add(container);
    });
    ranks.delete(key);
    return true;
  }

  splice(
    array: unknown[],
    start: number,
    deleteCount: number,
    items: readonly unknown[],
  ): unknown[] {
    const removed = splice(array, start, deleteCount, items);
    this.#undoSteps.push(() => splice(array, start, items.length, removed));
    return removed;
  }

  overwrite(target: Date | Uint8Array, source: Date | Uint8Array): void {
    const old = target instanceof Date ? new Date(target) : new Uint8Array(target);
    this.#undoSteps.push(() => overwrite(target, old));
    overwrite(target, source);
  }

  rollBack(): void {
    for (const step of this.#undoSteps.toReversed()) step();
    for (const container of this.#containersToReorder) {
      const entries = asEntries(container);
      for (const [key] of [...getOrCreateRanks(container)].toSorted((a, b) => a[1] - b[1])) {
        const value = entries.get(key);
        entries.delete(key);
        entries.set(key, value);
      }
    }
  }
}

export function asEntries(container: object): Entries {
  if (container instanceof Map) return container;
  if (container instanceof Set) {
    return {
      has: (key) => container.has(key),
      get: (key) => key,
      set: (key) => container.add(key),
      delete: (key) => container.delete(key),
      keys: () => container,
    };
  }
  return {
    has: (key: string) => Object.hasOwn(container, key),
    get: (key: string): unknown =>
      Object.hasOwn(container, key) ? Reflect.get(container, key) : undefined,
    set: (key: string, value) => setOwn(container, key, value),
    delete: (key: string) => Reflect.deleteProperty(container, key),
    keys: () => Object.keys(container),
  };
}

function getOrCreateRanks(container: object): Map<unknown, number> {
  const ranks =
    insertionRanks.get(container) ??
    new Map(Array.from(asEntries(container).keys(), (key) => [key, nextRank++]));
  insertionRanks.set(container, ranks);
  return ranks;
}

/** Like `Array.prototype.splice`, but safe for any number of `items`. Returns the removed items. */
function splice(
  array: unknown[],
  start: number,
  deleteCount: number,
  items: readonly unknown[],
): unknown[] {
  if (items.length <= SPREAD_MAX_ITEMS) return array.splice(start, deleteCount, ...items);
  const tail = array.splice(start);
  for (const item of [...items, ...tail.splice(deleteCount)]) array.push(item);
  return tail;
}

function overwrite(target: Date | Uint8Array, source: Date | Uint8Array): void {
  if (target instanceof Date) target.setTime(Number(source));
  else target.set(source as Uint8Array);
}
