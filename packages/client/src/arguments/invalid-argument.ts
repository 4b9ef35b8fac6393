import { visibleText } from "@quorate/wire/text";
import { RequestError } from "../runtime/request-error.ts";

const SHOWN_MAX_LENGTH = 60;

/** The error for an invalid argument. Nothing has been sent, so the outcome is `notApplied`. */
export function invalidArgument(name: string, given: unknown, expected: string): RequestError {
  const message = `${name}: expected ${expected}, was given ${describeValue(given)}`;
  return new RequestError("invalid", "notApplied", { message });
}

/** Describes any value briefly, on one line: `"5"`, `5`, `an array of 2`, `an AbortController`. */
function describeValue(value: unknown): string {
  switch (typeof value) {
    case "string":
      return quote(value);
    case "bigint":
      return `the bigint ${value}n`;
    case "function":
      return "a function";
    case "symbol":
      return "a symbol";
    case "object":
      return value === null ? "null" : describeObject(value);
    default:
      return Object.is(value, -0) ? "-0" : String(value);
  }
}

/**
 * Quotes a string for an error message, with passwords and PEM text redacted. A connection string
 * may contain a password, and a caller may pass credentials as the wrong argument.
 */
function quote(given: string): string {
  if (given.includes("-----BEGIN ")) return "PEM text";
  const text = given.replace(/^([a-z+]+:\/\/)?[^:]*:.*@|(pass(?:word)?\W+)\S.*/isu, "$1$2…");
  return visibleText(
    JSON.stringify(text.length > SHOWN_MAX_LENGTH ? `${text.slice(0, SHOWN_MAX_LENGTH)}…` : text),
  );
}

function describeObject(value: object): string {
  if (Array.isArray(value)) return `an array of ${value.length}`;
  const { constructor } = value as { readonly constructor?: unknown };
  const name = typeof constructor === "function" ? constructor.name : "";
  if (name === "" || name === "Object") return "an object";
  return `${/^[AEIO]/u.test(name) ? "an" : "a"} ${name}`;
}
