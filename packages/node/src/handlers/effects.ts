/**
 * Effects are the changes that one command made to a state machine's state. Logs and snapshots
 * contain them, so their meaning must never change.
 *
 * They are a list of cells (see value-cells.ts): `count | count cells of paths | cells of patches`.
 * - Objects have no lasting ids. The root is object 0, and each pair `parent, key` of the paths
 *   numbers one more object of the state as it was before the command.
 * - Among the patches, the cell `[n]` stands for object n. So an object that moves, or that is in
 *   two places, stays one object.
 */
import {
  flatten,
  type FlattenOptions,
  packCells,
  packData,
  setOwn,
  unflatten,
  unpackCells,
  unpackData,
} from "@quorate/wire";
import { splitRecords } from "./records.ts";

/** The state, and the top-level fields that any version of the module has declared. */
export type Root = [fields: string[], state: Record<string, unknown>];

/** A state as bytes: an encoded {@link Root}, and one record for each later command's effects. */
export interface EncodedState {
  readonly image: Uint8Array;
  readonly effects: Uint8Array;
}

export type Leaf = Date | Uint8Array;
/** For an object, a Map or a Set. Null removes all keys. */
type KeyPatch = [target: object, removed: unknown[] | null, stored: Map<unknown, unknown>];
type ArrayPatch = [target: unknown[], start: number, removedCount: number, items: unknown[]];
type LeafPatch = [target: Leaf, contents: Leaf];
export type Patch = KeyPatch | ArrayPatch | LeafPatch;

/** Where an object of the state was read. Only the root has no parent. */
export interface Place {
  readonly parent: Place | null;
  readonly key: unknown;
}

export const NO_EFFECTS: Uint8Array = new Uint8Array(0);
/** Spreading more items into one call could overflow the stack. */
const SPREAD_MAX_ITEMS = 1000;

/**
 * @param places Finds the objects that are already in the state. All others are copied.
 * @throws TypeError if a patch stores something other than plain data.
 */
export function encodeEffects(
  patches: readonly Patch[],
  places: NonNullable<FlattenOptions["originals"]>,
): Uint8Array {
  if (patches.length === 0) return NO_EFFECTS;
  const paths: unknown[] = [];
  const numbers = new Map<Place | null, number>();
  const numberOf = (place: Place): number => {
    const unnumbered: Place[] = [];
    for (let at = place; at.parent !== null && !numbers.has(at); at = at.parent) {
      unnumbered.push(at);
    }
    for (const at of unnumbered.toReversed()) {
      paths.push(numbers.get(at.parent) ?? 0, at.key);
      numbers.set(at, numbers.size + 1);
    }
    return numbers.get(place) ?? 0;
  };
  const patchCells = flatten(patches, { originals: places, keepsOriginal: () => true }).map(
    (cell) => (typeof cell === "function" ? [numberOf((cell as () => Place)())] : cell),
  );
  const pathCells = flatten(paths, { isChecked: true });
  return packCells([pathCells.length, ...pathCells, ...patchCells]);
}

/** Decodes all of `effects` before it changes anything. */
export function applyEffects(root: Root, effects: Uint8Array): void {
  if (effects.length === 0) return;
  const cells = unpackCells(effects);
  const pathsEnd = 1 + (cells[0] as number);
  const paths = unflatten(cells.slice(1, pathsEnd)) as unknown[];
  const objects: unknown[] = [root];
  for (let at = 0; at < paths.length; at += 2) {
    objects.push(valueAt(objects[paths[at] as number] as object, paths[at + 1]));
  }
  const resolve = (cell: unknown): unknown =>
    Array.isArray(cell) && cell.length === 1 ? () => objects[cell[0] as number] : cell;
  for (const patch of unflatten(cells.slice(pathsEnd).map(resolve)) as Patch[]) applyPatch(patch);
}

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
  if (items.length <= SPREAD_MAX_ITEMS) return array.splice(start, count, ...items);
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

export function decodeState({ image, effects }: EncodedState): Root {
  const root = unpackData(image) as Root;
  for (const record of splitRecords(effects)) applyEffects(root, record);
  return root;
}

/** Returns an image that includes the effects. */
export function compactState(state: EncodedState): Uint8Array {
  return packData(decodeState(state), { isChecked: true });
}
