import type { KeyRange } from "../../protocol/store.ts";
import { type ByteSource, keyArgument, prefixArgument } from "../byte-argument.ts";
import { invalidArgument } from "../invalid-argument.ts";

/**
 * Which keys, in the order of their bytes: one key; all that begin with a `prefix`; or those `from` one
 * key, which belongs to them, up `to` another one, which does not. Without `from` they begin with the
 * first key of the store, without `to` they end with its last. All keys: {@link ALL_KEYS}.
 */
export type Keys =
  | ByteSource
  | { readonly prefix: ByteSource }
  | { readonly from: ByteSource; readonly to?: ByteSource }
  | { readonly from?: ByteSource; readonly to: ByteSource };

/** Every key of the store. */
export const ALL_KEYS: { readonly prefix: string } = Object.freeze({ prefix: "" });

/** No key is smaller. As the end of a range: all that follow. */
const FIRST_KEY: Uint8Array = new Uint8Array([0]);
const NO_END: Uint8Array = new Uint8Array(0);
/** etcd's way to name a range without keys is an end that does not lie behind the beginning. */
const NOTHING: KeyRange = { key: new Uint8Array([1]), rangeEnd: new Uint8Array([1]) };

const EXPECTED = "a key, { prefix }, or { from, to }";

/** @throws RequestError `invalid`, or `tooLarge`. */
export function keysArgument(keys: unknown): KeyRange {
  if (!isSelection(keys)) return { key: keyArgument(keys), rangeEnd: NO_END };
  const { prefix, from, to } = keys;
  const hasBounds = (from ?? null) !== null || (to ?? null) !== null;
  if ((prefix ?? null) !== null) {
    if (hasBounds) throw invalidArgument("keys", keys, `${EXPECTED}, not both`);
    return prefixRange(prefixArgument("prefix", prefix));
  }
  // Nothing at all is more likely a mistake than a wish for every key.
  if (!hasBounds) throw invalidArgument("keys", keys, EXPECTED);
  const first = prefixArgument("from", from ?? "");
  const key = first.byteLength === 0 ? FIRST_KEY : first;
  if ((to ?? null) === null) return { key, rangeEnd: FIRST_KEY };
  const rangeEnd = keyArgument(to);
  return Buffer.compare(key, rangeEnd) < 0 ? { key, rangeEnd } : NOTHING;
}

/** The keys that begin with these bytes. */
function prefixRange(prefix: Uint8Array): KeyRange {
  if (prefix.byteLength === 0) return { key: FIRST_KEY, rangeEnd: FIRST_KEY };
  let end = prefix.byteLength;
  while (end > 0 && prefix[end - 1] === 0xff) end -= 1;
  if (end === 0) return { key: prefix, rangeEnd: FIRST_KEY };
  const rangeEnd = new Uint8Array(prefix.subarray(0, end));
  rangeEnd[end - 1] = (prefix[end - 1] ?? 0) + 1;
  return { key: prefix, rangeEnd };
}

function isSelection(keys: unknown): keys is Readonly<Record<"prefix" | "from" | "to", unknown>> {
  if (typeof keys !== "object" || keys === null || ArrayBuffer.isView(keys)) return false;
  return "prefix" in keys || "from" in keys || "to" in keys || isPlain(keys);
}

/** A program that passes `{}` is told what is expected of an object. */
function isPlain(value: object): boolean {
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === Object.prototype || prototype === null;
}
