import type { LogIndex } from "@quorate/wire";
import type { CommandEnvelope, ListedChange } from "../../kv/commands/kv-command.ts";

/*
 * The position of a change in the log. In an entry with several changes, each has a fractional
 * position between the entry's index and the next. Any other position is the index.
 */

/** Exceeds the number of changes in any entry. */
const POSITIONS_PER_ENTRY = 65_536;

/** The position of change number `at` (from 0) in the entry at `index`. */
export function changePosition(index: LogIndex, at: number): number {
  return index + (at + 1) / POSITIONS_PER_ENTRY;
}

/** The last possible position in the entry at `index`. */
export function lastPositionIn(index: LogIndex): number {
  return index + (POSITIONS_PER_ENTRY - 1) / POSITIONS_PER_ENTRY;
}

/** The position just before `position`. */
export function positionBefore(position: number): number {
  return position - 1 / POSITIONS_PER_ENTRY;
}

/** The index of the entry that contains this position. */
export function indexAt(position: number): LogIndex {
  return Math.floor(position);
}

/**
 * Copies a batch's timestamps to one of its changes, which has none of its own. Even the batch's
 * first change needs them, because a lease may have expired by the batch's time.
 */
export function withTimesOf(batch: CommandEnvelope, change: ListedChange): ListedChange {
  const { clusterTimeMs, proposedAtMs } = batch;
  return { ...change, clusterTimeMs, ...(proposedAtMs === undefined ? {} : { proposedAtMs }) };
}
