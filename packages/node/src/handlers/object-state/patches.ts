import { LeanObject, shrinkToFit } from "@quorate/wire";

export type Leaf = Date | Uint8Array;
export type Keyed = LeanObject | Map<unknown, unknown>;
/** For an object, a Map or a Set. Null removes all keys. */
export type KeyPatch = [target: Keyed, removed: unknown[] | null, stored: Keyed];
export type ArrayPatch = [target: unknown[], start: number, removedCount: number, items: unknown[]];
/** An overlay's contents are native, and decoded ones are lean. */
type LeafPatch = [target: LeanObject, contents: Leaf | LeanObject];
/** One change of one object. The length tells the kinds apart, because logs contain them as they are. */
export type Patch = KeyPatch | ArrayPatch | LeafPatch;

/** Spreading more items into one call could overflow the stack. */
const SPREAD_MAX_ITEMS = 1000;
/** Indexing a lean object's slots costs about as much as searching them this often. */
export const SEARCHES_PER_INDEX = 32;

export function applyPatch(patch: Patch): void {
  if (patch.length === 4) {
    spliceItems(...patch);
    shrinkToFit(patch[0]);
  } else if (patch.length === 3) {
    patchKeys(...patch);
  } else {
    // A lean leaf holds its contents in its only slot.
    const [target, contents] = patch;
    target[0] = (contents as LeanObject)[0];
  }
}

function patchKeys(...[target, removed, stored]: KeyPatch): void {
  const isMany = (removed?.length ?? 0) + stored.size > SEARCHES_PER_INDEX;
  const index =
    isMany && target instanceof LeanObject && target.table === null ? new Map(target) : null;
  const keyed = index ?? target;
  if (removed === null) keyed.clear();
  else for (const key of removed) keyed.delete(key);
  for (const [key, value] of stored) keyed.set(key, value);
  if (index !== null) (target as LeanObject).assign(index);
}

/** Like `Array.prototype.splice`, but for any number of items. */
export function spliceItems<T>(array: T[], start: number, count: number, items: readonly T[]): T[] {
  // A splice that grows an array copies all of it, even at the end.
  if (items.length <= SPREAD_MAX_ITEMS && start + count < array.length) {
    return array.splice(start, count, ...items);
  }
  const tail = array.splice(start);
  for (const item of [...items, ...tail.splice(count)]) array.push(item);
  return tail;
}

export function isLeaf(value: unknown): value is Leaf {
  return value instanceof Date || value instanceof Uint8Array;
}

/** The keys and values that a patch stores. */
export function itemsOf(patch: Patch): unknown[] {
  return patch.length === 3 ? Array.from(patch[2]).flat() : (patch[3] ?? []);
}
