import type { ChangeLog } from "./change-log.ts";
import type { VersionTable } from "./version-table.ts";

const NO_VERSION = 0xffff_ffff;

/**
 * Fills an empty change log, in revision order. `slots` are the ids of all key versions created in
 * the revisions `first` to `last`. It uses a counting sort, because a comparison sort of a million
 * changes would be slow. Returns false if it finds a change missing, duplicated or out of range.
 */
export function pushInOrder(
  changes: ChangeLog,
  versions: VersionTable,
  slots: Uint32Array,
  [first, last]: readonly [first: number, last: number],
): boolean {
  const positions = startPositions(versions, slots, [first, last]);
  if (positions === null) return false;
  const inOrder = new Uint32Array(slots.length).fill(NO_VERSION);
  for (const slot of slots) {
    const offset = versions.modRevisionOf(slot) - first;
    const position = (positions[offset] ?? 0) + versions.subRevisionOf(slot);
    const isWithinRevision = position < (positions[offset + 1] ?? 0);
    if (!isWithinRevision || inOrder[position] !== NO_VERSION) return false;
    inOrder[position] = slot;
  }
  for (let offset = 0; offset <= last - first; offset++) {
    const end = positions[offset + 1] ?? 0;
    for (let position = positions[offset] ?? 0; position < end; position++) {
      changes.push(first + offset, inOrder[position] ?? 0);
    }
  }
  return true;
}

/**
 * For each revision, the position of its first change in the sorted order. One extra element at the
 * end holds the total number of changes. Null if the changes do not fit the range of revisions.
 */
function startPositions(
  versions: VersionTable,
  slots: Uint32Array,
  [first, last]: readonly [first: number, last: number],
): Uint32Array | null {
  // Every revision after `first` has at least one change, so there cannot be more such revisions
  // than changes. Revision `first` may have none, because compaction may have freed them.
  if (last - first > slots.length) return null;
  const positions = new Uint32Array(last - first + 2);
  for (const slot of slots) {
    const revision = versions.modRevisionOf(slot);
    if (revision < first || revision > last) return null;
    positions[revision - first + 1] = (positions[revision - first + 1] ?? 0) + 1;
  }
  for (let at = 1; at < positions.length; at++) {
    positions[at] = (positions[at] ?? 0) + (positions[at - 1] ?? 0);
  }
  return positions;
}
