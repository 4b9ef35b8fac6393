import { isDate, isPromise } from "node:util/types";

import { visibleText } from "@quorate/wire/text";
import { invalidArgument } from "./invalid-argument.ts";
import { RequestError } from "../runtime/request-error.ts";

/**
 * Checks one value during `JSON.stringify`. The value is `parent[name]`, after any `toJSON`.
 * Returns null if it is valid, or else a description of what was expected, for the error message.
 */
type ValueCheck = (value: unknown, parent: object, name: string) => string | null;

const AWAIT_PROMISE_HINT = "the result of the promise (await it)";
/**
 * The kinds of objects that JSON preserves. Others, such as a Map, would lose their content in
 * `JSON.stringify`.
 */
const SERIALIZABLE_KINDS = /^\[object (?:Object|Array|Module|String|Number|Boolean)\]$/u;

/**
 * Serializes `value` without loss, except that undefined properties are left out.
 *
 * @throws RequestError with the code `invalid` if JSON cannot represent some part of `value`. The
 * message gives the path to the first such part.
 */
export function losslessJson(value: unknown): string {
  return serialize(value, (part, parent, name) => {
    if (isPromise(part)) return AWAIT_PROMISE_HINT;
    if (isSerializable(part, parent, name)) return null;
    return "what JSON can carry (a plain object, an array, a string, a finite number, a boolean or null)";
  });
}

/**
 * Serializes as `JSON.stringify` does, but refuses promises.
 *
 * @throws RequestError with the code `invalid` if `value` contains a promise or cannot be
 * serialized.
 */
export function lenientJson(value: unknown): string {
  const text = serialize(value, null);
  // Checking for promises takes a second, slower pass. A promise serializes as `{}`, so skip that
  // pass if the text contains no `{}`.
  return text.includes("{}")
    ? serialize(value, (part) => (isPromise(part) ? AWAIT_PROMISE_HINT : null))
    : text;
}

function isSerializable(part: unknown, parent: object, name: string): boolean {
  if (part === undefined) return !Array.isArray(parent);
  // An invalid Date serializes as null, so check the original value.
  if (part === null) return !isDate(Reflect.get(parent, name));
  if (typeof part === "object") {
    return SERIALIZABLE_KINDS.test(Object.prototype.toString.call(part));
  }
  return typeof part === "string" || typeof part === "boolean" || Number.isFinite(part);
}

function serialize(value: unknown, check: ValueCheck | null): string {
  let text: string | undefined;
  try {
    text = JSON.stringify(value, check === null ? undefined : createReplacer(check));
  } catch (error) {
    // Rethrow the errors of `check`. Any other error comes from a bigint or a circular reference,
    // and is reported below.
    if (check !== null && error instanceof RequestError) throw error;
  }
  if (text === undefined) throw invalidArgument("value", value, "a JSON-serializable value");
  return text;
}

function createReplacer(check: ValueCheck): (this: object, name: string, part: unknown) => unknown {
  const paths = new Map<unknown, string>();
  const pathOf = (parent: object, name: string): string => {
    const parentPath = paths.get(parent);
    if (parentPath === undefined) return "value";
    return Array.isArray(parent) ? `${parentPath}[${name}]` : `${parentPath}.${name}`;
  };
  return function (name, part) {
    const expected = check(part, this, name);
    if (expected !== null) {
      throw invalidArgument(visibleText(pathOf(this, name)), Reflect.get(this, name), expected);
    }
    if (typeof part === "object") paths.set(part, pathOf(this, name));
    return part;
  };
}
