import { DecodeError } from "../errors.ts";
import { isIdentifier } from "../ids.ts";

/** Maximum length of human-readable text (a message, a remedy, an event), in UTF-16 code units. */
export const TEXT_MAX_UNITS = 512;

/**
 * Maximum length of a `host:port`, in UTF-16 code units: 253 for a DNS name, 1 for the colon and 5
 * for the port.
 */
const ADDRESS_MAX_CODE_UNITS = 259;

/** Maximum length of a client name, software version or capability, in UTF-16 code units. */
const NAME_MAX_CODE_UNITS = 64;

/** Validates a decoded value, or throws a {@link DecodeError} that names `field`. */
export type Check<T> = (value: unknown, field: string) => T;

/** The error for a `field` whose value is not `expected`. */
export function badField(field: string, expected: string): DecodeError {
  return new DecodeError("badField", `${field} is not ${expected}`, { field });
}

/** An integer from 0 to 2^53 - 1, in any of MessagePack's number formats. */
export function asInteger(value: unknown, field: string): number {
  if (typeof value !== "number" || !Number.isSafeInteger(value) || value < 0) {
    throw badField(field, "an integer from 0 to 2^53 - 1");
  }
  return value + 0; // -0 becomes 0
}

/** Like {@link asInteger}, but may also be negative. */
export function asSignedInteger(value: unknown, field: string): number {
  if (typeof value !== "number" || !Number.isSafeInteger(value)) {
    throw badField(field, "an integer within ±(2^53 - 1)");
  }
  return value + 0;
}

/** Like {@link asInteger}, but also accepts null. */
export function asIntegerOrNull(value: unknown, field: string): number | null {
  return value === null ? null : asInteger(value, field);
}

/** A finite number that is not negative: a duration or a rate. */
export function asMeasure(value: unknown, field: string): number {
  if (typeof value !== "number" || !Number.isFinite(value) || value < 0) {
    throw badField(field, "a finite number of at least 0");
  }
  return value + 0;
}

/** A number from 0 to 1. */
export function asFraction(value: unknown, field: string): number {
  const fraction = asMeasure(value, field);
  if (fraction > 1) throw badField(field, "a number from 0 to 1");
  return fraction;
}

export function asBoolean(value: unknown, field: string): boolean {
  if (typeof value !== "boolean") throw badField(field, "true or false");
  return value;
}

/** Binary data. The result is not a copy: it shares memory with the message that was decoded. */
export function asBytes(value: unknown, field: string): Uint8Array {
  if (!(value instanceof Uint8Array)) throw badField(field, "binary");
  return value;
}

/** An id, such as that of a node, a cluster, a data directory or one run of a node's process. */
export function asIdentifier(value: unknown, field: string): string {
  if (typeof value !== "string" || !isIdentifier(value)) throw badField(field, "an identifier");
  return value;
}

/** Like {@link asIdentifier}, but also accepts null. */
export function asIdentifierOrNull(value: unknown, field: string): string | null {
  return value === null ? null : asIdentifier(value, field);
}

/** Text of at most `maxCodeUnits` UTF-16 code units; may be empty. */
export function asText(value: unknown, field: string, maxCodeUnits: number): string {
  if (typeof value !== "string" || value.length > maxCodeUnits) {
    throw badField(field, `text of at most ${maxCodeUnits} UTF-16 code units`);
  }
  return value;
}

/** Text of any length. */
export function asString(value: unknown, field: string): string {
  if (typeof value !== "string") throw badField(field, "text");
  return value;
}

/** A `host:port`. Only its length is checked here; `dial` parses it. */
export function asAddress(value: unknown, field: string): string {
  return asText(value, field, ADDRESS_MAX_CODE_UNITS);
}

/** A client name, software version or capability: 1 to 64 UTF-16 code units. */
export function asName(value: unknown, field: string): string {
  const name = asText(value, field, NAME_MAX_CODE_UNITS);
  if (name === "") throw badField(field, "a name");
  return name;
}

/** One of the strings in `allowedValues`. */
export function asEnum<T extends string>(
  value: unknown,
  field: string,
  allowedValues: readonly T[],
): T {
  const match = allowedValues.find((candidate) => candidate === value);
  if (match === undefined) throw badField(field, `one of ${allowedValues.join(", ")}`);
  return match;
}

/** An array whose elements are not validated yet. */
export function asUncheckedArray(value: unknown, field: string): readonly unknown[] {
  if (!Array.isArray(value)) throw badField(field, "an array");
  return value;
}

/** A MessagePack map with text keys, decoded but unchecked. */
export function asMap(value: unknown, field: string): Readonly<Record<string, unknown>> {
  if (typeof value !== "object" || value === null) throw badField(field, "a map");
  if (Array.isArray(value) || value instanceof Uint8Array) throw badField(field, "a map");
  return value as Readonly<Record<string, unknown>>;
}

/** An array whose every element passes `check`. */
export function asArray<T>(value: unknown, field: string, check: Check<T>): T[] {
  if (!Array.isArray(value)) throw badField(field, "an array");
  return value.map((element) => check(element, field));
}

/** Extends `check` to accept null. */
export function orNull<T>(check: Check<T>): Check<T | null> {
  return (value, field) => (value === null ? null : check(value, field));
}

/** Truncates human-readable text to the length that the receiver accepts. */
export function truncateText(text: string): string {
  return text.length <= TEXT_MAX_UNITS ? text : text.slice(0, TEXT_MAX_UNITS);
}
