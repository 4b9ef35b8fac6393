import type { LogIndex } from "@quorate/wire";

/*
 * Where a change stands in the log. An entry with several changes has a place for each: they follow its
 * index, and are before the next one. Everything else stands at its index.
 */

/** More than one entry has changes. */
const PARTS = 65_536;

/** The place of the change `at` (from 0 on) among several of the entry at `index`. */
export function placeOf(index: LogIndex, at: number): number {
  return index + (at + 1) / PARTS;
}

/** The last place that the entry at `index` may have. */
export function endOf(index: LogIndex): number {
  return index + (PARTS - 1) / PARTS;
}

/** The last place before `place`. */
export function placeBefore(place: number): number {
  return place - 1 / PARTS;
}

/** The index of the entry that has this place. */
export function indexAt(place: number): LogIndex {
  return Math.floor(place);
}
