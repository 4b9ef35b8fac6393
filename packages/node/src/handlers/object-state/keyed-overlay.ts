import { checkDataKey, type LeanObject, notDataError, setOwn } from "@quorate/wire";
import type { Patch } from "./patches.ts";
import { ProxyOverlay } from "./overlay.ts";

interface KeyChanges {
  /** Keys of the base. One that is stored again is also in `added`, because it moves to the end. */
  readonly removed: Set<unknown>;
  readonly replaced: Map<unknown, unknown>;
  readonly added: Map<unknown, unknown>;
}

/** The overlay of anything with ordered keys. */
abstract class KeyedOverlay extends ProxyOverlay<LeanObject> {
  protected changes: KeyChanges | null = null;

  patches(): Patch[] {
    if (this.changes === null) return [];
    const { removed, replaced, added } = this.changes;
    const isCleared = this.base.isCollection && removed.size === this.base.size;
    const stored = replaced.size === 0 ? added : new Map([...replaced, ...added]);
    return [[this.base, isCleared ? null : [...removed], stored]];
  }

  dropped(): unknown[] {
    if (this.changes === null) return [];
    const keys = [...this.changes.removed, ...this.changes.replaced.keys()];
    return keys.flatMap((key) => [key, this.base.get(key)]);
  }

  protected hasKey(key: unknown): boolean {
    return this.changes?.added.has(key) === true || this.#keeps(key);
  }

  protected valueOfKey(key: unknown): unknown {
    const { changes } = this;
    if (changes?.added.has(key) === true) return changes.added.get(key);
    if (changes?.replaced.has(key) === true) return changes.replaced.get(key);
    return this.#keeps(key)
      ? this.owner.view(this.owner.index.of(this.base).get(key), this, key)
      : undefined;
  }

  protected setKey(key: unknown, value: unknown): void {
    const { replaced, added } = this.#change(value);
    if (this.#keeps(key)) replaced.set(key, value);
    else added.set(key, value);
  }

  protected deleteKey(key: unknown): boolean {
    const { removed, replaced, added } = this.#change();
    if (!this.#keeps(key)) return added.delete(key);
    replaced.delete(key);
    removed.add(key);
    return true;
  }

  #change(stored?: unknown): KeyChanges {
    this.owner.beforeWrite(this, stored);
    this.changes ??= { removed: new Set(), replaced: new Map(), added: new Map() };
    return this.changes;
  }

  /** Whether the base has the key, and the call has not removed it. */
  #keeps(key: unknown): boolean {
    return this.owner.index.of(this.base).has(key) && this.changes?.removed.has(key) !== true;
  }
}

/** The overlay of a plain object. */
export class ObjectOverlay extends KeyedOverlay {
  copy(): object {
    const copy = Object.create(this.prototype) as object;
    for (const key of this.ownKeys()) setOwn(copy, key, this.valueOfKey(key));
    return copy;
  }

  ownKeys(): string[] {
    const keys = [...this.base.keys()] as string[];
    if (this.changes === null) return keys;
    const { removed, added } = this.changes;
    const current = [...keys.filter((key) => !removed.has(key)), ...added.keys()];
    // An object lists its integer keys first, in ascending order.
    return Object.keys(Object.fromEntries(current.map((key) => [key as string, null])));
  }

  deleteProperty(_target: object, key: string | symbol): boolean {
    this.deleteKey(key);
    return true;
  }

  protected hasOwn(key: string | symbol): boolean {
    return this.hasKey(key);
  }

  protected read(key: string | symbol): unknown {
    const value = this.valueOfKey(key);
    return value !== undefined || this.hasKey(key) ? value : this.inherited(key);
  }

  protected write(key: string, value: unknown): void {
    this.setKey(key, value);
  }
}

type Methods = Record<string | symbol, unknown>;

/** The overlay of a Map or a Set. Their own methods accept no proxy, so it has others. */
export class CollectionOverlay extends KeyedOverlay {
  #methods: Methods | undefined;
  /**
   * The base's keys that any iteration has reached, and how many at the front are removed. Without
   * them, a loop that keeps evicting the first key would take quadratic time.
   */
  readonly #baseKeys: unknown[] = [];
  #removedAtFront = 0;
  #moreBaseKeys: Iterator<unknown> | undefined;

  copy(): object {
    return this.base.kind === "Set" ? new Set(this.#keys()) : new Map(this.#entries());
  }

  ownKeys(): string[] {
    return [];
  }

  deleteProperty(): boolean {
    return true;
  }

  protected hasOwn(): boolean {
    return false;
  }

  protected read(key: string | symbol): unknown {
    const { base, changes } = this;
    if (key === "size") {
      return base.size + (changes?.added.size ?? 0) - (changes?.removed.size ?? 0);
    }
    if (key === "constructor") throw unrecognizedError(base.kind);
    this.#methods ??= this.#createMethods();
    if (Object.hasOwn(this.#methods, key)) return this.#methods[key];
    const inherited = this.inherited(key);
    const isSetMethod = base.kind === "Set" && Object.hasOwn(Set.prototype, key);
    if (!isSetMethod || typeof inherited !== "function") return inherited;
    // The remaining methods, such as `union`, change nothing, and need a real Set.
    return (other: unknown): unknown =>
      inherited.call(this.changes === null ? this.owner.index.nativeSet(base) : this.copy(), other);
  }

  protected write(key: string): void {
    throw notDataError("a property of a Map or Set", key);
  }

  *#keys(): Generator<unknown, void> {
    this.#moreBaseKeys ??= this.base.keys()[Symbol.iterator]();
    for (let at = this.#removedAtFront; at < this.base.size; at++) {
      if (at === this.#baseKeys.length) this.#baseKeys.push(this.#moreBaseKeys.next().value);
      const key = this.#baseKeys[at];
      if (this.changes?.removed.has(key) !== true) yield key;
      else if (at === this.#removedAtFront) this.#removedAtFront += 1;
    }
    yield* this.changes?.added.keys() ?? [];
  }

  /** Like a built-in iterator, and unlike a generator, the result survives a `break`. */
  #iterate<Item>(toItem: (key: unknown) => Item): Iterable<Item> {
    return Object.assign(this.#items(toItem), { return: undefined });
  }

  *#items<Item>(toItem: (key: unknown) => Item): Iterable<Item> {
    for (const key of this.#keys()) yield toItem(key);
  }

  #entries(): Iterable<[unknown, unknown]> {
    return this.#iterate((key) => [key, this.base.kind === "Set" ? key : this.valueOfKey(key)]);
  }

  #createMethods(): Methods {
    const keys = (): unknown => this.#iterate((key) => key);
    const entries = (): Iterable<[unknown, unknown]> => this.#entries();
    const set = (key: unknown, value: unknown): object => {
      this.setKey(checkDataKey(key), value);
      return this.view;
    };
    const methods: Methods = {
      keys,
      entries,
      has: (key: unknown) => this.hasKey(key),
      delete: (key: unknown) => this.deleteKey(key),
      clear: () => {
        for (const key of this.#keys()) this.deleteKey(key);
      },
      forEach: (visit: (...args: unknown[]) => void, thisArg: unknown) => {
        for (const [key, value] of entries()) visit.call(thisArg, value, key, this.view);
      },
    };
    if (this.base.kind === "Set") {
      const add = (key: unknown): object => set(key, null);
      return Object.assign(methods, { add, values: keys, [Symbol.iterator]: keys });
    }
    const getOrInsertComputed = (key: unknown, create: (key: unknown) => unknown): unknown => {
      // A Map stores -0 as 0.
      if (!this.hasKey(key)) set(key, create(key === 0 ? 0 : key));
      return this.valueOfKey(key);
    };
    return Object.assign(methods, {
      set,
      get: (key: unknown) => this.valueOfKey(key),
      getOrInsert: (key: unknown, value: unknown) => getOrInsertComputed(key, () => value),
      getOrInsertComputed,
      values: () => this.#iterate((key) => this.valueOfKey(key)),
      [Symbol.iterator]: entries,
    });
  }
}

/**
 * No proxy passes `util.types.isSet`, so libraries that copy or compare deeply would take the
 * collection for an empty one. They read its constructor first, which is the chance to stop them.
 */
function unrecognizedError(kind: string): TypeError {
  return new TypeError(
    `a ${kind} of the state is a proxy, which a deep copy or comparison cannot read: pass it new ${kind}(it) instead`,
  );
}
