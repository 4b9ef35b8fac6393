/**
 * How a member holds a decoded state. V8 gives an empty Map 180 bytes, `{ 200: 1 }` 2.6 KB, and each
 * new order of keys a hidden class, so no multiple of the encoded size would bound a state of native
 * objects. Handlers see the state only through views, so its objects need not be native.
 */

/** More go to a hash table, which is faster and several times as large. */
const SLOTS_MAX = 1024;
/** Text is slower to search than numbers, and its longer encoding pays for a table sooner. */
const TEXT_KEYS_MAX = 32;
/** V8 shrinks a table only once three quarters are unused, so it is rebuilt after this share of removals. */
const REMOVED_MAX_SHARE = 1 / 4;
/** Beyond this length, spare room costs little beside the items. */
const SHORT_MAX_SLOTS = 64;
const NO_INDEX = 2 ** 32 - 1;

type Entry = [key: unknown, value: unknown];
type Table = Map<unknown, unknown> | Set<unknown>;

export interface Slots {
  length: number;
  [at: number]: unknown;
}

/** Extending an array saves each object a second header. Its methods are hidden from the types. */
const Slots: new (length: number) => Slots = Array;

/**
 * Any object of a state but an array, with the interface of a Map. Its slots hold one of these:
 * - keys and values in turn, or a Set's members;
 * - a table of them, if they are many, and the number of removals from it;
 * - the content of a Date or of bytes, as a string.
 */
export class LeanObject extends Slots {
  readonly kind: "Object" | "Dictionary" | "Map" | "Set" | "Date" | "Uint8Array" | "Buffer";

  /** The caller must fill the slots, and then call {@link moveToTableIfLarge}. */
  constructor(kind: LeanObject["kind"], slotCount: number) {
    super(slotCount);
    this.kind = kind;
    // Even `new Array(0)` has room for four items.
    if (slotCount === 0) this.length = 0;
  }

  get isLeaf(): boolean {
    return this.kind === "Date" || this.kind === "Uint8Array" || this.kind === "Buffer";
  }

  get isCollection(): boolean {
    return this.kind === "Map" || this.kind === "Set";
  }

  /** No key is an object, so a table cannot be mistaken for one. */
  get table(): Table | null {
    return typeof this[0] === "object" ? (this[0] as Table | null) : null;
  }

  get size(): number {
    return this.table?.size ?? this.length / stepOf(this);
  }

  has(key: unknown): boolean {
    return this.table?.has(key) ?? slotOf(this, key) < this.length;
  }

  /** The members of a Set have the value null. */
  get(key: unknown): unknown {
    if (this.kind === "Set") return null;
    const table = this.table as Map<unknown, unknown> | null;
    return table === null ? this[slotOf(this, key) + 1] : table.get(key);
  }

  set(key: unknown, value: unknown): void {
    const { table, length } = this;
    if (table !== null) {
      addTo(table, key, value);
      if (typeof key !== "string" && table.size * stepOf(this) <= SLOTS_MAX) this.assign(table);
      return;
    }
    const at = slotOf(this, key);
    // An existing key stays, because similar objects share it.
    if (at === length) this[at] = key;
    if (this.kind !== "Set") this[at + 1] = value;
    if (at === length && !this.moveToTableIfLarge()) shrinkToFit(this);
  }

  moveToTableIfLarge(): boolean {
    const [{ length }, step] = [this, stepOf(this)];
    if (length <= TEXT_KEYS_MAX * step) return false;
    for (let at = 0; length <= SLOTS_MAX && at < length; at += step) {
      if (typeof this[at] !== "string") return false;
    }
    const table: Table = this.kind === "Set" ? new Set() : new Map();
    for (let at = 0; at < length; at += step) addTo(table, this[at], this[at + 1]);
    [this[0], this[1], this.length] = [table, 0, 2];
    shrinkToFit(this);
    return true;
  }

  delete(key: unknown): void {
    const [{ table }, step] = [this, stepOf(this)];
    if (table === null) {
      let at = slotOf(this, key);
      for (; at + step < this.length; at++) this[at] = this[at + step];
      this.length = at;
      shrinkToFit(this);
    } else if (table.delete(key) && ++(this[1] as number) > REMOVED_MAX_SHARE * table.size) {
      this.assign(table);
    }
  }

  /** Replaces the contents. */
  assign(table: Table): void {
    this.clear();
    for (const [key, value] of table.entries()) {
      this[this.length] = key;
      if (this.kind !== "Set") this[this.length] = value;
    }
    if (!this.moveToTableIfLarge()) shrinkToFit(this);
  }

  clear(): void {
    this.length = 0;
  }

  keys(): Iterable<unknown> {
    if (!this.isCollection) return [...this].map(([key]) => key);
    return this.table?.keys() ?? keysInSlots(this);
  }

  /** In the order of the native object. A Set's members are also their values. */
  [Symbol.iterator](): Iterator<Entry> {
    const [{ table }, step] = [this, stepOf(this)];
    if (table !== null && this.isCollection) return table.entries();
    const entries: Entry[] = table === null ? [] : [...table.entries()];
    for (let at = 0; table === null && at < this.length; at += step) {
      entries.push([this[at], this[at + step - 1]]);
    }
    if (this.isCollection || !entries.some(hasIndexKey)) return entries.values();
    const indexed = entries.filter(hasIndexKey).sort(([a], [b]) => Number(a) - Number(b));
    return indexed.concat(entries.filter((entry) => !hasIndexKey(entry))).values();
  }
}

// Storing into an empty slot is nine times slower if a prototype is frozen, as in a handler's thread.
Object.setPrototypeOf(LeanObject.prototype, null);

/**
 * Frees an array's spare room, of which V8 adds 16 items or more at a `push` and returns none at a
 * `splice`. It frees it when `length` is assigned, if less than about half is used.
 */
export function shrinkToFit(array: Slots): void {
  const { length } = array;
  if (length <= SHORT_MAX_SLOTS) array.length = 2 * length + 16;
  array.length = length;
}

function addTo(table: Table, key: unknown, value: unknown): void {
  if (table instanceof Set) table.add(key);
  else table.set(key, value);
}

function stepOf({ kind }: LeanObject): number {
  return kind === "Set" ? 1 : 2;
}

/** The number of slots if the key is missing. */
function slotOf(object: LeanObject, key: unknown): number {
  const [{ length }, step, isNaN] = [object, stepOf(object), Number.isNaN(key)];
  let at = 0;
  while (at < length && !(isNaN ? Number.isNaN(object[at]) : object[at] === key)) at += step;
  return at;
}

function* keysInSlots(object: LeanObject): Generator<unknown, void> {
  for (let at = 0; at < object.length; at += stepOf(object)) yield object[at];
}

/** An object lists such keys first, in ascending order. */
function hasIndexKey([key]: Entry): boolean {
  const text = key as string;
  if (!(text >= "0" && text < ":")) return false;
  const index = Number(text) >>> 0;
  return index !== NO_INDEX && String(index) === text;
}
