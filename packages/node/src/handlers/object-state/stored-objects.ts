import { dataKind, flatten, setOwn, unflatten } from "@quorate/wire";
import { isLeaf, type Leaf, spliceItems } from "./patches.ts";

/**
 * Remembers the contents of the objects that a handler puts into the state, and restores them after
 * the call. One may be a constant of the module: after `state.user = DEFAULTS; state.user.logins++`,
 * the next call must find `DEFAULTS` unchanged. The state has its own copies by then.
 */
export class StoredObjects {
  readonly #isView: (value: object) => boolean;
  readonly #contents = new Map<object, unknown[]>();

  constructor(isView: (value: object) => boolean) {
    this.#isView = isView;
  }

  add(stored: object): void {
    const pending: unknown[] = [stored];
    while (pending.length > 0) {
      const value = pending.pop();
      if (typeof value !== "object" || value === null) continue;
      if (this.#isView(value) || this.#contents.has(value) || dataKind(value) === null) continue;
      const contents = contentsOf(value);
      this.#contents.set(value, contents);
      if (!isLeaf(value)) for (const item of contents) pending.push(item);
    }
  }

  restore(): void {
    for (const [object, contents] of this.#contents) {
      try {
        if (!hasContents(object, contents)) setContents(object, contents);
      } catch {
        // The object is frozen.
      }
    }
  }
}

/** The items of an array or a Set, the keys and values in turn, or a leaf's copy. */
function contentsOf(value: object): unknown[] {
  if (isLeaf(value)) return [copyLeaf(value)];
  if (Array.isArray(value)) return value.slice();
  if (value instanceof Set) return [...value];
  return (value instanceof Map ? [...value] : Object.entries(value)).flat();
}

function hasContents(object: object, before: unknown[]): boolean {
  if (isLeaf(object)) return false;
  const now = contentsOf(object);
  return before.length === now.length && before.every((item, at) => Object.is(item, now[at]));
}

function setContents(object: object, contents: unknown[]): void {
  if (object instanceof Date) object.setTime(Number(contents[0]));
  else if (object instanceof Uint8Array) object.set(contents[0] as Uint8Array);
  else if (Array.isArray(object)) spliceItems(object, 0, Infinity, contents);
  else if (object instanceof Set) {
    object.clear();
    for (const member of contents) object.add(member);
  } else {
    if (object instanceof Map) object.clear();
    else for (const key of Object.keys(object)) Reflect.deleteProperty(object, key);
    for (let at = 0; at < contents.length; at += 2) {
      if (object instanceof Map) object.set(contents[at], contents[at + 1]);
      else setOwn(object, contents[at] as string, contents[at + 1]);
    }
  }
}

/** A native copy of a native or lean leaf. */
export function copyLeaf(leaf: object): Leaf {
  return unflatten(flatten(leaf)) as Leaf;
}
