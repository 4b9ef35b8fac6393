/*
 * Frozen: this replays the calls that `defineApplication` logged, so its behaviour is part of the
 * data format. New commands run in the node's handlers/, which gives other results for some calls.
 */
import { checkDataKey, isScalar, notDataError } from "@quorate/wire";

/** Intercepts every read and write that an application's handler makes to the replicated state. */
export interface StateAccess {
  /**
   * Returns a view of `value`: the proxy or copy that the handler gets instead of the real object
   * in the state.
   */
  view(value: unknown): unknown;
  /** The object behind a view. Any other value is returned as it is. */
  original(value: unknown): unknown;
  set(container: object, key: unknown, value: unknown): void;
  delete(container: object, key: unknown): boolean;
  /**
   * Like `Array.splice`, with `start` between 0 and the array's length. Returns views of the
   * removed items.
   */
  splice(array: unknown[], start: number, count: number, items: readonly unknown[]): unknown[];
}

type Methods = Record<string | symbol, unknown>;

/**
 * Creates a proxy for a plain object, an array, a Map or a Set. Reading a nested object through the
 * proxy returns a view of it, never the real object.
 */
export function createProxy(target: object, access: StateAccess): object {
  const isCollection = target instanceof Map || target instanceof Set;
  let methods: Methods | undefined;
  const proxyTarget = isCollection ? target : copyIfFrozen(target);
  return new Proxy(proxyTarget, {
    get(_, key): unknown {
      if (Object.hasOwn(target, key)) return access.view(Reflect.get(target, key));
      // Hide the inherited properties of plain objects. Otherwise a client-supplied key such as
      // "constructor" would reach objects outside the state.
      if (key === "__proto__" || !(isCollection || Array.isArray(target))) return undefined;
      methods ??= isCollection ? collectionMethods(target, access) : arrayMethods(target, access);
      if (Object.hasOwn(methods, key)) return methods[key];
      const inherited: unknown = Reflect.get(target, key);
      // The remaining Set methods, such as `union`, may safely run on the real Set. They change
      // nothing, and cannot expose an object in the state, because a Set in the state holds only
      // primitives.
      const isSetReadMethod = target instanceof Set && key !== "constructor";
      return isSetReadMethod && typeof inherited === "function"
        ? inherited.bind(target)
        : inherited;
    },
    has: (_, key) =>
      isCollection || Array.isArray(target) ? key in target : Object.hasOwn(target, key),
    getOwnPropertyDescriptor(_, key) {
      const property = Reflect.getOwnPropertyDescriptor(proxyTarget, key);
      return property === undefined
        ? undefined
        : { ...property, value: access.view(property.value) };
    },
    set(_, key, value) {
      if (typeof key === "symbol") throw notDataError("a symbol key");
      if (isCollection) throw notDataError("a property of a Map or Set", key);
      if (Array.isArray(target)) setInArray(target, key, value, access);
      else access.set(target, key, value);
      return true;
    },
    deleteProperty(_, key) {
      if (Array.isArray(target)) throw notDataError("a gap in an array", key);
      if (!isCollection) access.delete(target, key);
      return true;
    },
    defineProperty: refuseReflection,
    preventExtensions: refuseReflection,
    setPrototypeOf: refuseReflection,
  });
}

/**
 * Returns an unfrozen copy of a frozen object, for use as the proxy's target. If the target were
 * frozen, JavaScript would force the proxy to return the real property values instead of views.
 */
function copyIfFrozen(target: object): object {
  if (!Object.isFrozen(target)) return target;
  return Array.isArray(target) ? target.slice() : { ...target };
}

function refuseReflection(): never {
  throw notDataError("a frozen object, a property descriptor or a prototype");
}

function setInArray(array: unknown[], key: string, value: unknown, access: StateAccess): void {
  const indexOrLength = key === "length" ? String(value) : key;
  if (!/^(?:0|[1-9]\d*)$/u.test(indexOrLength) || Number(indexOrLength) > array.length) {
    throw notDataError("a gap or an extra property in an array", key);
  }
  if (key === "length") access.splice(array, Number(indexOrLength), Infinity, []);
  else access.splice(array, Number(indexOrLength), 1, [value]);
}

/**
 * The proxy's own array methods. The built-in versions would be slow, because they read or write
 * each item through the proxy.
 */
function arrayMethods(array: unknown[], access: StateAccess): Methods {
  const insert = (start: number, items: unknown[]): number => {
    access.splice(array, start, 0, items);
    return array.length;
  };
  // Searches compare the objects behind the proxies. Otherwise a handler would not find an object
  // that it has just stored, because the array returns it as a proxy.
  const createSearchMethod =
    (method: "includes" | "indexOf" | "lastIndexOf") =>
    (item: unknown, ...from: [number?]) => {
      const items = isScalar(item) ? array : array.map((element) => access.original(element));
      return items[method](access.original(item), ...from);
    };
  return {
    includes: createSearchMethod("includes"),
    indexOf: createSearchMethod("indexOf"),
    lastIndexOf: createSearchMethod("lastIndexOf"),
    push: (...items: unknown[]) => insert(array.length, items),
    unshift: (...items: unknown[]) => insert(0, items),
    pop: () => access.splice(array, Math.max(0, array.length - 1), 1, [])[0],
    shift: () => access.splice(array, 0, 1, [])[0],
    splice(...args: unknown[]) {
      const from = toInteger(args[0]);
      const start = from < 0 ? Math.max(0, array.length + from) : Math.min(from, array.length);
      const count = args.length === 1 ? Infinity : Math.max(0, toInteger(args[1]));
      return access.splice(array, start, count, args.slice(2));
    },
  };
}

function toInteger(value: unknown): number {
  return Number.isNaN(Number(value)) ? 0 : Math.trunc(Number(value));
}

function collectionMethods(
  target: Map<unknown, unknown> | Set<unknown>,
  access: StateAccess,
): Methods {
  function* entries(): Generator<[unknown, unknown]> {
    for (const [key, value] of target.entries()) yield [key, access.view(value)];
  }
  const set = (key: unknown, value?: unknown): unknown => {
    access.set(target, checkDataKey(key), value);
    return access.view(target);
  };
  const methods: Methods = {
    has: (key: unknown) => target.has(key),
    keys: () => target.keys(),
    valueOf: () => access.view(target),
    delete: (key: unknown) => access.delete(target, key),
    clear() {
      for (const key of target.keys()) access.delete(target, key);
    },
    forEach(visit: (...args: unknown[]) => void, thisArg: unknown) {
      for (const [key, value] of entries()) visit.call(thisArg, value, key, access.view(target));
    },
  };
  if (target instanceof Set) return Object.assign(methods, { add: (key: unknown) => set(key) });
  const getOrInsertComputed = (key: unknown, create: (key: unknown) => unknown): unknown => {
    // A Map stores -0 as 0.
    if (!target.has(key)) set(key, create(key === 0 ? 0 : key));
    return access.view(target.get(key));
  };
  return Object.assign(methods, {
    getOrInsertComputed,
    getOrInsert: (key: unknown, value: unknown) => getOrInsertComputed(key, () => value),
    get: (key: unknown) => access.view(target.get(key)),
    set,
    entries,
    [Symbol.iterator]: entries,
    *values() {
      for (const value of target.values()) yield access.view(value);
    },
  });
}
