import { keyAfterPrefix, type KeyRange, withLegalBounds } from "@quorate/wire";
import { boundArgument, type ByteSource, keyArgument } from "../arguments/byte-argument.ts";
import { RANGE_BOUND_RULES } from "../arguments/foreign-options.ts";
import { invalidArgument } from "../arguments/invalid-argument.ts";
import { PASS_AS_OPTION, rejectMisplaced } from "../arguments/misplaced-options.ts";
import { type Fields, enforceOptionRules } from "../arguments/option-rules.ts";

/**
 * A selection of keys: one key, all keys with a `prefix`, or a range in byte order. A range
 * includes `from` and excludes `to`. Without `from` it starts at the store's first key, and without
 * `to` it extends to the last. {@link ALL_KEYS} selects every key.
 */
export type Keys =
  | ByteSource
  | { readonly prefix: ByteSource }
  | { readonly from: ByteSource; readonly to?: ByteSource }
  | { readonly from?: ByteSource; readonly to: ByteSource };

/** A program may load several copies of this module, such as `quorate/client` and `quorate/node`. */
const ALL_KEYS_MARK = Symbol.for("quorate.allKeys");

/** Every key of the store. A call that deletes, reverts or exposes keys takes no other empty prefix. */
export const ALL_KEYS: { readonly prefix: string } = Object.freeze(
  Object.defineProperty({ prefix: "" }, ALL_KEYS_MARK, { value: true }),
);

/** The smallest possible key. As the end of a range, it means "no upper bound". */
const FIRST_KEY: Uint8Array = new Uint8Array([0]);
/** An empty `rangeEnd` means that the range holds only its start key, as in etcd. */
const SINGLE_KEY_END: Uint8Array = new Uint8Array(0);
/** In etcd's convention, a range is empty if its end is not greater than its start. */
const EMPTY_RANGE: KeyRange = { key: new Uint8Array([1]), rangeEnd: new Uint8Array([1]) };

const EXPECTED_KEYS_TEXT = "a key, { prefix }, or { from, to }";

const SELECTION_FIELDS = ["prefix", "from", "to"];
const MISPLACED_SELECTION_ADVICE =
  "select the keys with { prefix } or { from, to } as the first argument";
/** Call options that would be silently ignored if they were put into the key selection by mistake. */
const CALL_OPTION_NAMES = [
  ["limit", "revision", "keysOnly", "countOnly", "order", "sortBy", "consistency"],
  ["minModRevision", "maxModRevision", "minCreateRevision", "maxCreateRevision"],
  ["startRevision", "prevKv", "noPut", "noDelete", "timeoutMs", "signal", "rev", "dryRun"],
].flat();

/**
 * Validates a key selection and converts it to a range.
 * @param options the call's options, checked for selection fields that were put there by mistake.
 * @throws RequestError `invalid` or `tooLarge`.
 */
export function parseKeysArgument(keys: unknown, options?: unknown): KeyRange {
  rejectMisplacedFields(keys, options);
  if (!isSelectionObject(keys)) return { key: keyArgument(keys), rangeEnd: SINGLE_KEY_END };
  const { prefix, from, to } = keys;
  const hasBounds = (from ?? null) !== null || (to ?? null) !== null;
  if ((prefix ?? null) !== null) {
    if (hasBounds) throw invalidArgument("keys", keys, `${EXPECTED_KEYS_TEXT}, not both`);
    return withLegalBounds(prefixRange(boundArgument("prefix", prefix)));
  }
  // An empty object is more likely a mistake than a request for every key.
  if (!hasBounds) throw invalidArgument("keys", keys, EXPECTED_KEYS_TEXT);
  enforceOptionRules("keys", keys, SELECTION_FIELDS, RANGE_BOUND_RULES);
  const fromBytes = boundArgument("from", from ?? "");
  const key = fromBytes.byteLength === 0 ? FIRST_KEY : fromBytes;
  if ((to ?? null) === null) return withLegalBounds({ key, rangeEnd: FIRST_KEY });
  const toBytes = boundArgument("to", to);
  // An empty `to` is invalid, because an empty `rangeEnd` would select only the key `from`. In that
  // case, call `keyArgument` to throw its usual error for an empty key.
  const rangeEnd = toBytes.byteLength > 0 ? toBytes : keyArgument(toBytes);
  return Buffer.compare(key, rangeEnd) < 0 ? withLegalBounds({ key, rangeEnd }) : EMPTY_RANGE;
}

/**
 * Like {@link parseKeysArgument}, for a call that deletes, changes or exposes the keys. An end that
 * is misspelled, or comes from an unset or blank variable, would extend the range to the edge of the store.
 */
export function parseDefiniteKeysArgument(keys: unknown, options?: unknown): KeyRange {
  const range = parseKeysArgument(keys, options);
  if (!isSelectionObject(keys) || ALL_KEYS_MARK in keys) return range;
  const start = (keys.prefix ?? null) === null ? "from" : "prefix";
  rejectEmptyStart(start, keys[start] ?? null, (keys.to ?? null) !== null);
  if (start === "prefix") return range;
  const stranger = Object.keys(keys).find((name) => !SELECTION_FIELDS.includes(name));
  if (stranger !== undefined && !("from" in keys && "to" in keys)) {
    throw invalidArgument("keys", keys, `${EXPECTED_KEYS_TEXT} (an open range has no other field)`);
  }
  for (const end of ["from", "to"] as const) {
    if (!(end in keys) || (keys[end] ?? null) !== null) continue;
    throw invalidArgument(end, keys[end], `a key (for an open range, leave out "${end}")`);
  }
  return range;
}

function rejectEmptyStart(field: "from" | "prefix", start: unknown, hasEnd: boolean): void {
  if (start === null || boundArgument(field, start).byteLength > 0) return;
  const advice = hasEnd ? 'for an open range, leave out "from"' : "for every key, pass ALL_KEYS";
  throw invalidArgument(field, start, `at least one byte (${advice})`);
}

/**
 * Validates the key passed to a method that takes a single key. If the caller passed a prefix or a
 * range instead, the error recommends calling the method named `rangeMethod`.
 */
export function parseSingleKeyArgument(key: unknown, rangeMethod: string): Uint8Array {
  if (!isSelectionObject(key) || !SELECTION_FIELDS.some((name) => name in key)) {
    return keyArgument(key);
  }
  throw invalidArgument("key", key, `one key (for several, call ${rangeMethod})`);
}

function rejectMisplacedFields(keys: unknown, options: unknown): void {
  if (isSelectionObject(keys)) {
    rejectMisplaced("keys", keys, {
      names: CALL_OPTION_NAMES,
      intendedArgument: options,
      advice: PASS_AS_OPTION,
    });
  }
  if (options === undefined) return;
  const names = isPrefixOptionRedundant(keys, options) ? ["from", "to"] : SELECTION_FIELDS;
  rejectMisplaced("options", options, {
    names,
    intendedArgument: keys,
    advice: MISPLACED_SELECTION_ADVICE,
  });
}

/**
 * Whether a `prefix` in the options is redundant, and so harmless, because the selected keys
 * already start with it. For example, a program may call `list({ prefix: config.prefix }, config)`.
 */
function isPrefixOptionRedundant(keys: unknown, options: unknown): boolean {
  const { prefix } = Object(options) as Fields;
  if (prefix === true) return isSelectionObject(keys);
  const startKey = isSelectionObject(keys) ? (keys.prefix ?? keys.from) : keys;
  return typeof startKey === "string" && typeof prefix === "string" && startKey.startsWith(prefix);
}

/** The inverse of {@link parseKeysArgument}. */
export function rangeToKeys({ key, rangeEnd }: KeyRange): Keys {
  if (rangeEnd.byteLength === 0) return key;
  return isUnbounded(rangeEnd) ? { from: key } : { from: key, to: rangeEnd };
}

export function isUnbounded(rangeEnd: Uint8Array): boolean {
  return rangeEnd.byteLength === 1 && rangeEnd[0] === 0;
}

/** The range of keys that start with `prefix`. */
function prefixRange(prefix: Uint8Array): KeyRange {
  if (prefix.byteLength === 0) return { key: FIRST_KEY, rangeEnd: FIRST_KEY };
  return { key: prefix, rangeEnd: keyAfterPrefix(prefix) ?? FIRST_KEY };
}

function isSelectionObject(
  keys: unknown,
): keys is Readonly<Record<"prefix" | "from" | "to", unknown>> {
  if (typeof keys !== "object" || keys === null || ArrayBuffer.isView(keys)) return false;
  return "prefix" in keys || "from" in keys || "to" in keys || isPlainObject(keys);
}

/**
 * Whether `value` is an object literal. Such an object counts as a selection even without selection
 * fields, so that `{}` is reported as an invalid selection instead of an invalid key.
 */
function isPlainObject(value: object): boolean {
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === Object.prototype || prototype === null;
}

/**
 * Converts bytes to a string with one character per byte. Unlike with UTF-8 decoding, different
 * binary keys give different strings, and the strings sort in byte order.
 */
export function toLatin1({ buffer, byteOffset, byteLength }: Uint8Array): string {
  return Buffer.from(buffer, byteOffset, byteLength).toString("latin1");
}
