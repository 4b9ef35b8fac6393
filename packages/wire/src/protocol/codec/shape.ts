import type { Check } from "./checks.ts";
import { badField, asArray } from "./checks.ts";

/** One check for each field of `T`: a field that is added to `T` without one does not compile. */
export type Shape<T> = { readonly [K in keyof T]-?: Check<T[K]> };

/**
 * Validates a map that has every field of `shape`. Other fields come from a newer version, and are
 * dropped.
 */
export function asShape<T>(value: unknown, field: string, shape: Shape<T>): T {
  const map = asMap(value, field);
  const result: Partial<T> = {};
  for (const name of namesOf(shape)) {
    result[name] = shape[name](map[name], `${field}.${name}`);
  }
  return result as T; // every name of the shape was filled in
}

/** Like {@link asShape}, but any field may be absent. */
export function asPartOfShape<T>(value: unknown, field: string, shape: Shape<T>): Partial<T> {
  const map = asMap(value, field);
  const result: Partial<T> = {};
  for (const name of namesOf(shape)) {
    if (Object.hasOwn(map, name)) result[name] = shape[name](map[name], `${field}.${name}`);
  }
  return result;
}

/** A MessagePack map with text keys, decoded but unchecked. */
export function asMap(value: unknown, field: string): Readonly<Record<string, unknown>> {
  if (typeof value !== "object" || value === null) throw badField(field, "a map");
  if (Array.isArray(value) || value instanceof Uint8Array) throw badField(field, "a map");
  return value as Readonly<Record<string, unknown>>;
}

function namesOf<T>(shape: Shape<T>): (keyof T & string)[] {
  return Object.keys(shape) as (keyof T & string)[];
}

/** The check of an array whose every element has `shape`. */
export function arrayOf<T>(shape: Shape<T>): Check<T[]> {
  return (value, field) => asArray(value, field, (element) => asShape(element, field, shape));
}
