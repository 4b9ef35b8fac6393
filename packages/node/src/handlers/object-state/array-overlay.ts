import { notDataError } from "@quorate/wire";
import { type Patch, spliceItems } from "./patches.ts";
import { ProxyOverlay } from "./overlay.ts";

/** An index of the base, or a value that the call has stored. */
type Slot = number | { readonly value: unknown };

/**
 * The array is the base from `#start` to `#end`, followed by `#tail`. So assignments, `push`, `pop`
 * and `shift` take constant time. Any other splice moves the later items to the tail.
 */
export class ArrayOverlay extends ProxyOverlay<unknown[]> {
  #start = 0;
  #end = this.base.length;
  #tail: Slot[] = [];
  /** Assigned values, by index of the base. */
  readonly #replaced = new Map<number, unknown>();

  /** Each patch leaves the indexes of the following ones valid. */
  patches(): Patch[] {
    const { base } = this;
    const splices: Patch[] = this.#start > 0 ? [[base, 0, this.#start, []]] : [];
    // The tail's indexes of the base ascend, so whatever lies between two of them is one splice.
    let next = this.#end;
    let items: unknown[] = [];
    for (const slot of [...this.#tail, base.length]) {
      if (typeof slot !== "number") {
        items.push(slot.value);
        continue;
      }
      if (slot > next || items.length > 0) {
        splices.push([base, next, slot - next, items]);
        items = [];
      }
      next = slot + 1;
    }
    const assigned = Array.from(this.#replaced, ([at, value]): Patch => [base, at, 1, [value]]);
    return [...assigned, ...splices.toReversed()];
  }

  dropped(): unknown[] {
    return this.patches().flatMap((patch) =>
      patch.length === 4 ? this.base.slice(patch[1], patch[1] + patch[2]) : [],
    );
  }

  copy(): object {
    return Array.from({ length: this.#length }, (_, index) => this.#valueIn(this.#slotAt(index)));
  }

  ownKeys(): string[] {
    return [...Array.from({ length: this.#length }, (_, index) => String(index)), "length"];
  }

  deleteProperty(_target: object, key: string | symbol): boolean {
    if (this.hasOwn(key)) throw notDataError("a gap in an array", key);
    return true;
  }

  protected hasOwn(key: string | symbol): boolean {
    return key === "length" || toIndex(key) < this.#length;
  }

  protected read(key: string | symbol): unknown {
    if (key === "length") return this.#length;
    const index = toIndex(key);
    if (index < this.#length) return this.#valueIn(this.#slotAt(index));
    return this.#method(key) ?? this.inherited(key);
  }

  protected write(key: string, value: unknown): void {
    const index = toIndex(key === "length" ? String(value) : key);
    if (index > this.#length) throw notDataError("a gap or an extra property in an array", key);
    if (key === "length") {
      this.#splice(index, Infinity, []);
      return;
    }
    this.owner.beforeWrite(this, value);
    const slot = index < this.#length ? this.#slotAt(index) : null;
    if (typeof slot === "number") this.#replaced.set(slot, value);
    else this.#tail[index - this.#keptCount] = { value };
  }

  get #keptCount(): number {
    return this.#end - this.#start;
  }

  get #length(): number {
    return this.#keptCount + this.#tail.length;
  }

  #slotAt(index: number): Slot {
    if (index < this.#keptCount) return this.#start + index;
    return this.#tail[index - this.#keptCount] as Slot;
  }

  #valueIn(slot: Slot): unknown {
    if (typeof slot !== "number") return slot.value;
    if (this.#replaced.has(slot)) return this.#replaced.get(slot);
    return this.owner.view(this.base[slot], this, slot);
  }

  /** The built-in versions of these would assign every later item, and leave gaps on the way. */
  #method(name: string | symbol): unknown {
    switch (name) {
      case "push":
      case "unshift":
        return (...items: unknown[]) => {
          this.#splice(name === "push" ? this.#length : 0, 0, items);
          return this.#length;
        };
      case "pop":
        return () => this.#splice(Math.max(0, this.#length - 1), 1, [])[0];
      case "shift":
        return () => this.#splice(0, 1, [])[0];
      case "splice":
        return (...args: unknown[]) => {
          const from = toInteger(args[0]);
          const start = from < 0 ? Math.max(0, this.#length + from) : Math.min(from, this.#length);
          const count = args.length === 1 ? Infinity : Math.max(0, toInteger(args[1]));
          return this.#splice(start, count, args.slice(2));
        };
      case "includes":
      case "indexOf":
      case "lastIndexOf":
        return (item: unknown, ...from: [number?]) => {
          // Searching the base is a hundred times faster than reading each item through the proxy.
          const isUnchanged =
            this.#keptCount === this.base.length && this.#tail.length + this.#replaced.size === 0;
          const items = isUnchanged && typeof item !== "object" ? this.base : this.view;
          return Reflect.apply(Array.prototype[name], items, [item, ...from]) as unknown;
        };
      default:
        return undefined;
    }
  }

  #splice(start: number, count: number, items: readonly unknown[]): unknown[] {
    this.owner.beforeWrite(this);
    for (const item of items) this.owner.beforeWrite(this, item);
    let removed: Slot[];
    if (start === 0 && items.length === 0 && count <= this.#keptCount) {
      // A queue's head goes without moving any other item.
      removed = range(this.#start, this.#start + count);
      this.#start += count;
    } else {
      if (start < this.#keptCount) {
        this.#tail = range(this.#start + start, this.#end).concat(this.#tail);
        this.#end = this.#start + start;
      }
      const slots = items.map((value) => ({ value }));
      removed = spliceItems(this.#tail, start - this.#keptCount, count, slots);
    }
    return removed.map((slot) => {
      const value = this.#valueIn(slot);
      if (typeof slot === "number") this.#replaced.delete(slot);
      return value;
    });
  }
}

function range(start: number, end: number): Slot[] {
  const indexes: Slot[] = [];
  for (let index = start; index < end; index++) indexes.push(index);
  return indexes;
}

/** Infinity if the key is not an array index. */
function toIndex(key: string | symbol): number {
  const index = typeof key === "string" ? Number(key) >>> 0 : 0;
  return String(index) === key ? index : Infinity;
}

function toInteger(value: unknown): number {
  return Number.isNaN(Number(value)) ? 0 : Math.trunc(Number(value));
}
