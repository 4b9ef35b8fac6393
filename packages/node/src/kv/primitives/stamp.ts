/**
 * When and by whom a version of a key was written, packed into two 32-bit words. The first 42 bits
 * are the time in ms since 1970. The other 22 are a number that identifies the author, the user who
 * wrote it.
 */
export interface Stamp {
  readonly stampHigh: number;
  readonly stampLow: number;
}

const AUTHOR_BITS = 22;
const LOW_WORD_TIME_RANGE_MS = 2 ** (32 - AUTHOR_BITS);

/** The latest time that fits in a stamp, which is in the year 2109. */
export const STAMP_TIME_MAX_MS: number = 2 ** 42 - 1;
export const AUTHOR_NUMBER_MAX: number = 2 ** AUTHOR_BITS - 1;

export const NO_STAMP: Stamp = { stampHigh: 0, stampLow: 0 };

/** For both arguments, 0 means unknown. */
export function packStamp(timeMs: number, author: number): Stamp {
  return {
    stampHigh: Math.floor(timeMs / LOW_WORD_TIME_RANGE_MS),
    stampLow: (timeMs % LOW_WORD_TIME_RANGE_MS) * 2 ** AUTHOR_BITS + author,
  };
}

export function timeOf({ stampHigh, stampLow }: Stamp): number | null {
  const timeMs = stampHigh * LOW_WORD_TIME_RANGE_MS + (stampLow >>> AUTHOR_BITS);
  return timeMs === 0 ? null : timeMs;
}

export function authorOf({ stampLow }: Stamp): number {
  return stampLow & AUTHOR_NUMBER_MAX;
}
