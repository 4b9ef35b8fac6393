import { LeanObject, shrinkToFit } from "@quorate/wire";
import {
  applyPatch,
  type ArrayPatch,
  type Keyed,
  type KeyPatch,
  type Patch,
  spliceItems,
} from "./patches.ts";

const CHUNK_ITEMS = 2048;
/** Splitting an array and joining it again costs about as much as moving its items this often. */
const MOVES_BEFORE_SPLIT = 16;
const ADDED_MAX_KEYS = 1024;

/**
 * Applies a series of patches in a time that hardly depends on the size of their targets. Applied
 * directly, each splice would move an array's later items. And a key that is deleted and stored again
 * leaves a tombstone in V8's hash table each time, which all later lookups of that key must pass.
 *
 * Until {@link flush}, the targets must be read through {@link valueAt}.
 */
export class PatchBuffer {
  /** How often a splice has moved each long array's items. */
  readonly #moveCounts = new Map<object, number>();
  /** The arrays that are split, so that a splice moves the items of one chunk only. */
  readonly #chunks = new Map<unknown[], unknown[][]>();
  /** The keys that come after the target's own. A small table drops its tombstones often. */
  readonly #added = new Map<Keyed, Map<unknown, unknown>>();

  valueAt(container: LeanObject | unknown[], key: unknown): unknown {
    if (container instanceof LeanObject) {
      const added = this.#added.get(container);
      return (added?.has(key) === true ? added : container).get(key);
    }
    const chunks = this.#chunks.get(container);
    if (chunks === undefined) return container[key as number];
    const [at, offset] = locate(chunks, key as number);
    return chunks[at]?.[offset];
  }

  apply(patch: Patch): void {
    if (patch.length === 4) this.#splice(patch);
    else if (patch.length === 3) this.#patchKeys(patch);
    else applyPatch(patch);
  }

  /** Call once, after the last patch. */
  flush(): void {
    for (const [target, added] of this.#added) applyPatch([target, [], added]);
    for (const [array, chunks] of this.#chunks) {
      let length = 0;
      for (const chunk of chunks) {
        for (const item of chunk) {
          array[length] = item;
          length += 1;
        }
      }
      array.length = length;
      shrinkToFit(array);
    }
  }

  #patchKeys(patch: KeyPatch): void {
    const [target, removed, stored] = patch;
    let added = this.#added.get(target);
    if (added === undefined) {
      // Only a removal from a hash table leaves a tombstone.
      if (removed?.length === 0 || (target as LeanObject).table === null) return applyPatch(patch);
      added = new Map();
      this.#added.set(target, added);
    }
    applyPatch([added, removed, new Map()]);
    const replaced = new Map<unknown, unknown>();
    applyPatch([target, removed, replaced]);
    for (const [key, value] of stored) {
      if (target.has(key)) replaced.set(key, value);
      else added.set(key, value);
    }
    applyPatch([target, [], replaced]);
    if (added.size < ADDED_MAX_KEYS) return;
    applyPatch([target, [], added]);
    added.clear();
  }

  #splice(patch: ArrayPatch): void {
    const [array, start, count, items] = patch;
    const chunks = this.#chunks.get(array);
    if (chunks === undefined && count === items.length) {
      for (const [offset, item] of items.entries()) array[start + offset] = item;
      return;
    }
    if (chunks === undefined) {
      const movesItems = array.length > Math.max(CHUNK_ITEMS, start + count);
      applyPatch(patch);
      if (!movesItems) return;
      const moveCount = (this.#moveCounts.get(array) ?? 0) + 1;
      this.#moveCounts.set(array, moveCount);
      if (moveCount === MOVES_BEFORE_SPLIT) this.#chunks.set(array, split(array));
      return;
    }
    const [at, offset] = locate(chunks, start);
    chunks[at] ??= [];
    const chunk = chunks[at];
    // The removed items may reach into the following chunks.
    while (chunk.length < offset + count && at + 1 < chunks.length) {
      for (const item of chunks.splice(at + 1, 1).flat()) chunk.push(item);
    }
    spliceItems(chunk, offset, count, items);
    if (chunk.length === 0 || chunk.length > 2 * CHUNK_ITEMS) {
      spliceItems(chunks, at, 1, split(chunk));
    }
  }
}

function split(items: readonly unknown[]): unknown[][] {
  return Array.from({ length: Math.ceil(items.length / CHUNK_ITEMS) }, (_, at) =>
    items.slice(at * CHUNK_ITEMS, (at + 1) * CHUNK_ITEMS),
  );
}

/** The array's end counts as a place in its last chunk. */
function locate(chunks: readonly unknown[][], index: number): [at: number, offset: number] {
  let at = 0;
  let offset = index;
  for (; at < chunks.length - 1; at++) {
    const { length } = chunks[at] as unknown[];
    if (offset < length) break;
    offset -= length;
  }
  return [at, offset];
}
