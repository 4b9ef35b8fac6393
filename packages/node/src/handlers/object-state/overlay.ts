import { inspect } from "node:util";
import { LeanObject, notDataError } from "@quorate/wire";
import type { Place } from "./effects.ts";
import type { Patch } from "./patches.ts";
import type { SlotIndex } from "./slot-index.ts";

/** What an overlay needs from the call that it belongs to. */
export interface OverlayOwner {
  readonly index: SlotIndex;
  /** What the handler gets when it reads `value` at `key` of the parent's base. */
  view(value: unknown, parent: Place, key: unknown): unknown;
  /** @throws TypeError if the handler has returned. */
  beforeRead(): void;
  /** @throws TypeError also in a query. */
  beforeWrite(overlay: Overlay, stored?: unknown): void;
}

/** Holds one call's changes to one object of the state, its base, which stays as it is. */
export interface Overlay extends Place {
  readonly base: object;
  /** What the handler gets in place of the base. */
  readonly view: object;
  patches(): Patch[];
  /** The keys and values of the base that the patches remove or replace. */
  dropped(): unknown[];
  /** A shallow copy with the changes. */
  copy(): object;
}

/** The property through which a view gives {@link Overlay.copy}. */
const COPY = Symbol("copy");

/** `console.log` bypasses a proxy's traps, and would print its empty target. */
const PRINTABLE = {
  [inspect.custom](this: Record<symbol, unknown>): unknown {
    return this[COPY];
  },
};
const ARRAY_TARGET = Object.assign([], PRINTABLE);
const PROTOTYPES: Record<string, object | null> = {
  Object: Object.prototype,
  Dictionary: null,
  Map: Map.prototype,
  Set: Set.prototype,
};

/** An overlay whose view is a proxy, and which is that proxy's handler. */
export abstract class ProxyOverlay<Base extends object> implements Overlay, ProxyHandler<object> {
  readonly base: Base;
  readonly parent: Place | null;
  readonly key: unknown;
  readonly view: object;
  protected readonly owner: OverlayOwner;

  constructor(owner: OverlayOwner, base: Base, parent: Place | null, key: unknown) {
    this.owner = owner;
    this.base = base;
    this.parent = parent;
    this.key = key;
    this.view = new Proxy(base instanceof LeanObject ? PRINTABLE : ARRAY_TARGET, this);
  }

  abstract patches(): Patch[];
  abstract dropped(): unknown[];
  abstract copy(): object;
  abstract ownKeys(): string[];
  abstract deleteProperty(target: object, key: string | symbol): boolean;
  protected abstract hasOwn(key: string | symbol): boolean;
  protected abstract read(key: string | symbol): unknown;
  protected abstract write(key: string, value: unknown): void;

  get(_target: object, key: string | symbol): unknown {
    this.owner.beforeRead();
    return key === COPY ? this.copy() : this.read(key);
  }

  set(_target: object, key: string | symbol, value: unknown, receiver: unknown): boolean {
    // The receiver inherits from the view, as after `local["__proto__"] = state.user`.
    if (receiver !== this.view) return Reflect.set({}, key, value, receiver);
    if (typeof key === "symbol") throw notDataError("a symbol key");
    this.write(key, value);
    return true;
  }

  has(_target: object, key: string | symbol): boolean {
    const prototype = this.getPrototypeOf();
    return this.hasOwn(key) || (key !== "__proto__" && prototype !== null && key in prototype);
  }

  getOwnPropertyDescriptor(target: object, key: string | symbol): PropertyDescriptor | undefined {
    if (!this.hasOwn(key)) return undefined;
    const isItem = key !== "length" || !Array.isArray(target);
    return {
      value: this.get(target, key),
      writable: true,
      enumerable: isItem,
      configurable: isItem,
    };
  }

  getPrototypeOf(): object | null {
    this.owner.beforeRead();
    return this.prototype;
  }

  defineProperty(): never {
    throw notDataError("a property descriptor");
  }

  preventExtensions(): never {
    throw notDataError("a frozen object");
  }

  setPrototypeOf(): never {
    throw notDataError("a prototype");
  }

  protected get prototype(): object | null {
    return this.base instanceof LeanObject ? (PROTOTYPES[this.base.kind] ?? null) : Array.prototype;
  }

  /** `__proto__` is a key like any other, so it is not inherited. */
  protected inherited(key: string | symbol): unknown {
    const prototype = this.getPrototypeOf();
    return key === "__proto__" || prototype === null ? undefined : Reflect.get(prototype, key);
  }
}
