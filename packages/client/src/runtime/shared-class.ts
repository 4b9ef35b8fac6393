/**
 * Makes `instanceof type` also true for instances that another copy of this library created. A
 * program can load several copies. For example, it may import the client from two npm packages, or
 * bundle the client while `quorate/node` loads its own copy.
 */
export function enableInstanceofAcrossLibraryCopies(
  type: { readonly prototype: object },
  name: string,
): void {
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
