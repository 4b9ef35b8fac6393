import { LeanObject } from "@quorate/wire";
import { isLeaf } from "./patches.ts";

const VALUE_BYTES = 8;

/**
 * Approximate bytes of `values` and all that they reach. All numbers weigh the same, so that counting
 * up is no growth.
 *
 * @param open Gives an object's contents, or null to count only the reference to it.
 * @param maxBytes Ends the count, because one object of a graph may reach the whole state.
 */
export function weigh(
  values: unknown[],
  open: (object: object) => object | null,
  maxBytes: number = Infinity,
): number {
  let sizeBytes = 0;
  // The loop also meets the objects that it adds, and each only once.
  const objects = new Set<object>([values]);
  for (const object of objects) {
    if (object instanceof Uint8Array) sizeBytes += object.length;
    else if (object instanceof Date) sizeBytes += String(object.getTime()).length;
    else if (object instanceof LeanObject && object.isLeaf) sizeBytes += String(object[0]).length;
    for (const value of contentsOf(object)) {
      if (sizeBytes >= maxBytes) return sizeBytes;
      sizeBytes += VALUE_BYTES;
      if (typeof value === "string") sizeBytes += Buffer.byteLength(value);
      else if (typeof value === "bigint") sizeBytes += value.toString(16).length;
      else if (typeof value === "object" && value !== null) {
        const opened = open(value);
        if (opened !== null) objects.add(opened);
      }
    }
  }
  return sizeBytes;
}

function* contentsOf(object: object): Generator<unknown, void> {
  if (object instanceof LeanObject) {
    if (object.kind === "Set") yield* object.keys();
    else if (!object.isLeaf) for (const entry of object) yield* entry;
  } else if (Array.isArray(object) || object instanceof Set) yield* object;
  else if (!isLeaf(object)) {
    for (const entry of object instanceof Map ? object : Object.entries(object)) yield* entry;
  }
}
