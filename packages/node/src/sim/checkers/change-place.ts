import type { LogIndex } from "@quorate/wire";
import type { CommandEnvelope, ListedChange } from "../../kv/commands/kv-command.ts";

/*
 * The position ("place") of a change in the log. In an entry with several changes, each has a
 * fractional position between the entry's index and the next. Any other position is the index.
 */

/** Exceeds the number of changes in any entry. */
const PARTS = 65_536;

/** The position of change number `at` (from 0) in the entry at `index`. */
export function placeOf(index: LogIndex, at: number): number {
  return index + (at + 1) / PARTS;
}

/** The last possible position in the entry at `index`. */
export function endOf(index: LogIndex): number {
  return index + (PARTS - 1) / PARTS;
}

/** The position just before `place`. */
export function placeBefore(place: number): number {
  return place - 1 / PARTS;
}

/** The index of the entry that contains this position. */
export function indexAt(place: number): LogIndex {
  return Math.floor(place);
}

/** Only the batch carries times, and they hold from its first change on: a lease may have expired by then. */
export function withTimesOf(batch: CommandEnvelope, change: ListedChange): ListedChange {
  const { clusterTimeMs, proposedAtMs } = batch;
  return { ...change, clusterTimeMs, ...(proposedAtMs === undefined ? {} : { proposedAtMs }) };
}
