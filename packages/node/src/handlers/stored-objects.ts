import { dataKind, flatten, unflatten } from "@quorate/wire";
import { applyPatch, isCollection, isLeaf, type Leaf, type Patch } from "./patches.ts";

/**
 * Remembers the contents of the objects that a handler puts into the state, and restores them after
 * the call. One may be a constant of the module: after `state.user = DEFAULTS; state.user.logins++`,
 * the next call must find `DEFAULTS` unchanged. The state has its own copies by then.
 */
export class StoredObjects {
  readonly #isView: (value: object) => boolean;
  readonly #contents = new Map<object, Patch>();

  constructor(isView: (value: object) => boolean) {
    this.#isView = isView;
  }

  add(stored: object): void {
    for (const pending: unknown[] = [stored]; pending.length > 0;) {
      const value = pending.pop();
      if (typeof value !== "object" || value === null) continue;
      if (this.#isView(value) || this.#contents.has(value) || dataKind(value) === null) continue;
      const patch = toRestoringPatch(value);
      this.#contents.set(value, patch);
      for (const item of itemsOf(patch)) pending.push(item);
    }
  }

  restore(): void {
    for (const patch of this.#contents.values()) {
      try {
        if (!isInEffect(patch)) applyPatch(patch);
      } catch {
        // The object is frozen.
      }
    }
  }
}

function isInEffect(patch: Patch): boolean {
  if (patch.length === 2) return false;
  const [before, now] = [itemsOf(patch), itemsOf(toRestoringPatch(patch[0]))];
  return before.length === now.length && before.every((item, at) => Object.is(item, now[at]));
}

/** The keys and values that a patch stores. */
export function itemsOf(patch: Patch): unknown[] {
  return patch.length === 3 ? [...patch[2].keys(), ...patch[2].values()] : (patch[3] ?? []);
}

function toRestoringPatch(value: object): Patch {
  if (isLeaf(value)) return [value, copyLeaf(value)];
  if (Array.isArray(value)) return [value, 0, Infinity, value.slice()];
  return [value, null, new Map(isCollection(value) ? value.entries() : Object.entries(value))];
}

export function copyLeaf(leaf: Leaf): Leaf {
  return unflatten(flatten(leaf)) as Leaf;
}
