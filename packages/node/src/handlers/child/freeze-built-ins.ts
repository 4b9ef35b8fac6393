/**
 * Freezes every built-in that a chain of keys can reach from plain data. A handler that runs
 * `groups[tenant][name] = value` for the tenant `__proto__` or `constructor` then throws, instead of
 * changing all objects of its thread. Call it only in that thread, and after the module has loaded,
 * so that polyfills work. (`--frozen-intrinsics` is experimental, and would come before them.)
 */
export function freezeBuiltIns(): void {
  const types = [Object, Array, Map, Set, Date, Buffer, String, Number, Boolean, BigInt];
  const reachable = new Set<object>(types);
  for (const object of reachable) {
    const values = Reflect.ownKeys(object).map(
      (key): unknown => Reflect.getOwnPropertyDescriptor(object, key)?.value,
    );
    for (const value of [Reflect.getPrototypeOf(object), ...values]) {
      if (Object(value) === value) reachable.add(value as object);
    }
  }
  allowShadowing(Object.prototype);
  allowShadowing(Function.prototype);
  for (const object of reachable) Object.freeze(object);
}

/**
 * JavaScript refuses an assignment such as `counts.constructor = 1` if the inherited property is
 * frozen. A setter allows it again.
 */
function allowShadowing(prototype: object): void {
  for (const [key, property] of Object.entries(Object.getOwnPropertyDescriptors(prototype))) {
    if (property.writable !== true || property.configurable !== true) continue;
    const inherited: unknown = property.value;
    Object.defineProperty(prototype, key, {
      get: () => inherited,
      set(this: object, value: unknown) {
        Object.defineProperty(this, key, {
          value,
          writable: true,
          enumerable: true,
          configurable: true,
        });
      },
    });
  }
}
