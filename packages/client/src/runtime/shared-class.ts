/**
 * Makes `instanceof type` true for the objects of every copy of this library. A program can hold
 * several: one from each package, or a bundled one beside the one that `quorate/node` loads.
 */
export function shareAcrossCopies(type: { readonly prototype: object }, name: string): void {
  const mark = Symbol.for(`quorate.${name}`);
  Object.defineProperty(type.prototype, mark, { value: true });
  Object.defineProperty(type, Symbol.hasInstance, {
    value(this: unknown, candidate: unknown): boolean {
      // A subclass inherits this method, but not every marked object belongs to the subclass.
      if (this !== type) return Function.prototype[Symbol.hasInstance].call(this, candidate);
      return typeof candidate === "object" && candidate !== null && mark in candidate;
    },
  });
}
