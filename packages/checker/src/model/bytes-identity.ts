import { bytesOfHistory, historyBytes } from "../format/history-bytes.ts";
import type { HistoryBytes } from "../format/operation.ts";

/** Keeps each Map below V8's limit on the number of entries. */
const MAP_ENTRIES_MAX: number = 2 ** 23;

/**
 * Converts bytes to a string that can serve as a map key: equal bytes give equal strings. Valid
 * UTF-8 becomes its text. Other bytes become base64, prefixed with a lone surrogate. Valid text
 * never contains that character, so the two forms cannot collide.
 */
export function bytesIdentity(bytes: HistoryBytes): string {
  if (typeof bytes === "string") return bytes;
  const canonical = historyBytes(Buffer.from(bytes.b64, "base64"));
  return typeof canonical === "string" ? canonical : `\uDC00${canonical.b64}`;
}

/** Compares bytewise, which differs from JavaScript's string order. */
export function compareBytes(left: HistoryBytes, right: HistoryBytes): number {
  return Buffer.compare(bytesOfHistory(left), bytesOfHistory(right));
}

/** Interns strings, numbering them from 0 in order of first appearance. */
export class StringInterner {
  #maps: Map<string, number>[] = [new Map()];
  #count = 0;

  get count(): number {
    return this.#count;
  }

  /** The string's number, assigning one if it is new. */
  intern(text: string): number {
    const known = this.find(text);
    if (known !== -1) return known;
    let map = this.#maps.at(-1);
    if (map === undefined || map.size >= MAP_ENTRIES_MAX) {
      map = new Map();
      this.#maps.push(map);
    }
    map.set(text, this.#count);
    return this.#count++;
  }

  /** The string's number, or -1 if it has none. */
  find(text: string): number {
    for (const map of this.#maps) {
      const known = map.get(text);
      if (known !== undefined) return known;
    }
    return -1;
  }
}
