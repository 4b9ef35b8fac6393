/** Prints a part of a decoded state as JSON, in the forms that `quorate query` gives a result. */
import { isUtf8 } from "node:buffer";
import { LeanObject } from "@quorate/wire";
import { copyLeaf } from "../object-state/stored-objects.ts";

const PATH_MAX_LENGTH = 200;
const SUGGESTED_KEYS_MAX = 5;
/** A container of up to this many entries is cheap to go through again. */
const RESUMED_MAX = 16;

type Entry = [key: unknown, value: unknown];

/** An object or array whose closing bracket is still to come. */
interface Open {
  readonly container: LeanObject | unknown[];
  /** Null while a part of a small container is printed, because a linked list keeps very many open. */
  entries: Iterator<Entry> | null;
  readonly path: string;
  readonly hasKeys: boolean;
  printedCount: number;
}

/**
 * Follows a path such as `orders.lamp`. A key may contain dots, so the longest one that fits counts.
 * @returns The part, or else a sentence that says where the path ends.
 */
export function findPart(state: unknown, path: string): { readonly part: unknown } | string {
  const dotted = path === "" ? "" : `${path}.`;
  let part = state;
  for (let at = 0; at < dotted.length;) {
    const keys: string[] = [];
    let found: [key: string, value: unknown] | undefined;
    for (const [key, value] of isContainer(part) ? entriesOf(part) : []) {
      const text = String(key);
      if (keys.length <= SUGGESTED_KEYS_MAX) keys.push(clip(text));
      const fits = dotted.startsWith(`${text}.`, at);
      if (fits && text.length > (found?.[0].length ?? -1)) found = [text, value];
    }
    if (found === undefined) {
      if (keys.length > SUGGESTED_KEYS_MAX) keys[SUGGESTED_KEYS_MAX] = "…";
      const parent = at === 0 ? "it" : path.slice(0, at - 1);
      return `the state has no ${path}: ${parent} has ${keys.length === 0 ? "no keys" : keys.join(", ")}`;
    }
    part = found[1];
    at += found[0].length + 1;
  }
  return { part };
}

/**
 * Yields the JSON of `part` in pieces, with a line for each item of a top-level field or of the part.
 * A state is a graph, so an object that was printed before becomes `{"$ref": PATH}`.
 * @param shared The objects that may be in two places. It gets their paths.
 */
export function* partAsJson(
  part: unknown,
  partPath: string,
  shared: WeakMap<object, string | null>,
): Generator<string> {
  // A linked list would overflow the call stack.
  const stack: Open[] = [];
  const linesDepth = partPath === "" ? 2 : 1;
  const begin = (value: unknown, path: string): string => {
    if (!isContainer(value)) return JSON.stringify(leafForJson(value));
    const firstPath = shared.get(value);
    if (typeof firstPath === "string") return JSON.stringify({ $ref: firstPath });
    if (firstPath === null) shared.set(value, path);
    const isList = !(value instanceof LeanObject) || value.kind === "Set";
    const hasKeys = !isList && !hasKeysOfOneSpelling(value);
    stack.push({ container: value, entries: null, path, hasKeys, printedCount: 0 });
    return hasKeys ? "{" : "[";
  };
  yield begin(part, partPath);
  while (stack.length > 0) {
    const open = stack.at(-1) as Open;
    const hasLines = stack.length <= linesDepth;
    open.entries ??= resume(open);
    const next = open.entries.next();
    if (next.done === true) stack.pop();
    const lineBreak = hasLines ? `\n${"  ".repeat(stack.length)}` : "";
    if (next.done === true) {
      yield (open.printedCount === 0 ? "" : lineBreak) + (open.hasKeys ? "}" : "]");
      continue;
    }
    const key = String(next.value[0]);
    const label = open.hasKeys ? JSON.stringify(key) + (hasLines ? ": " : ":") : "";
    const path = extendPath(open.path, key);
    const comma = open.printedCount === 0 ? "" : ",";
    open.printedCount += 1;
    yield comma + lineBreak + label + begin(next.value[1], path);
    if (stack.at(-1) !== open && sizeOf(open.container) <= RESUMED_MAX) open.entries = null;
  }
}

/** A path that was clipped is reused, so that a deep one costs no memory for each level. */
function extendPath(path: string, key: string): string {
  if (path.length > PATH_MAX_LENGTH) return path;
  return clip(path === "" ? key : `${path}.${key}`);
}

function resume({ container, hasKeys, printedCount }: Open): Iterator<Entry> {
  const isPairs = !hasKeys && container instanceof LeanObject && container.kind !== "Set";
  const entries = (isPairs ? numbered(container) : entriesOf(container))[Symbol.iterator]();
  for (let at = 0; at < printedCount; at++) entries.next();
  return entries;
}

function sizeOf(container: LeanObject | unknown[]): number {
  return container instanceof LeanObject ? container.size : container.length;
}

function isContainer(value: unknown): value is LeanObject | unknown[] {
  return value instanceof LeanObject ? !value.isLeaf : Array.isArray(value);
}

function entriesOf(container: LeanObject | unknown[]): Iterable<Entry> {
  return container instanceof LeanObject ? container : container.entries();
}

function* numbered(items: Iterable<unknown>): Generator<Entry> {
  let at = 0;
  for (const item of items) {
    yield [at, item];
    at += 1;
  }
}

/** Keys such as 1 and "1" would become one property, so their Map is printed as a list of pairs. */
function hasKeysOfOneSpelling(object: LeanObject): boolean {
  for (const key of object.isCollection ? object.keys() : []) {
    if (typeof key !== "string" && object.has(String(key))) return true;
  }
  return false;
}

function leafForJson(value: unknown): unknown {
  const leaf = value instanceof LeanObject ? copyLeaf(value) : value;
  if (leaf instanceof Uint8Array) {
    const bytes = Buffer.from(leaf);
    return isUtf8(bytes) ? bytes.toString() : { base64: bytes.toString("base64") };
  }
  const hasNoJsonForm =
    typeof leaf === "bigint" || (typeof leaf === "number" && !Number.isFinite(leaf));
  return hasNoJsonForm ? String(leaf) : (leaf ?? null);
}

function clip(text: string): string {
  return text.length > PATH_MAX_LENGTH ? `${text.slice(0, PATH_MAX_LENGTH)}…` : text;
}
