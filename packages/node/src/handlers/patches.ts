import { setOwn } from "@quorate/wire";

export type Leaf = Date | Uint8Array;
/** For an object, a Map or a Set. Null removes all keys. */
export type KeyPatch = [target: object, removed: unknown[] | null, stored: Map<unknown, unknown>];
export type ArrayPatch = [target: unknown[], start: number, removedCount: number, items: unknown[]];
type LeafPatch = [target: Leaf, contents: Leaf];
export type Patch = KeyPatch | ArrayPatch | LeafPatch;

/** Spreading more items into one call could overflow the stack. */
const SPREAD_MAX_ITEMS = 1000;

export function applyPatch(patch: Patch): void {
  if (patch.length === 4) spliceItems(...patch);
  else if (patch.length === 3) patchKeys(...patch);
  else if (patch[0] instanceof Date) patch[0].setTime(Number(patch[1]));
  else patch[0].set(patch[1] as Uint8Array);
}

function patchKeys(...[target, removed, stored]: KeyPatch): void {
  if (isCollection(target)) {
    if (removed === null) target.clear();
    else for (const key of removed) target.delete(key);
  } else {
    for (const key of removed ?? Object.keys(target)) Reflect.deleteProperty(target, key as string);
  }
  for (const [key, value] of stored) {
    if (target instanceof Map) target.set(key, value);
    else if (target instanceof Set) target.add(key);
    else setOwn(target, key as string, value);
  }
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

export function isCollection(value: object): value is Map<unknown, unknown> | Set<unknown> {
  return value instanceof Map || value instanceof Set;
}

export function isLeaf(value: unknown): value is Leaf {
  return value instanceof Date || value instanceof Uint8Array;
}

/** The value of an existing key. The members of a Set have the value null. */
export function valueAt(container: object, key: unknown): unknown {
  if (container instanceof Map) return container.get(key);
  return container instanceof Set ? null : Reflect.get(container, key as string);
}

export function hasKey(container: object, key: unknown): boolean {
  return isCollection(container) ? container.has(key) : Object.hasOwn(container, key as string);
}
