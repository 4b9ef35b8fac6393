import type { ChangeLog } from "./change-log.ts";
import type { VersionTable } from "./version-table.ts";

const NO_VERSION = 0xffff_ffff;

/**
 * Fills an empty change log from `changed`, the slots of all versions that revisions `first` to
 * `last` created. It uses a counting sort, because a comparison sort of a million changes would be
 * slow. Returns false if the versions cannot be a complete set.
 */
export function pushInOrder(
  changes: ChangeLog,
  versions: VersionTable,
  changed: Uint32Array,
  [first, last]: readonly [first: number, last: number],
): boolean {
  const positions = startPositions(versions, changed, [first, last]);
  if (positions === null) return false;
  const inOrder = new Uint32Array(changed.length).fill(NO_VERSION);
  for (const slot of changed) {
    const offset = versions.modRevisionOf(slot) - first;
    const position = (positions[offset] ?? 0) + versions.subOf(slot);
    const isOfRevision = position < (positions[offset + 1] ?? 0);
    if (!isOfRevision || inOrder[position] !== NO_VERSION) return false;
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
 * The start position of each revision's changes, followed by their total. Null if the changes do
 * not fit the range of revisions.
 */
function startPositions(
  versions: VersionTable,
  changed: Uint32Array,
  [first, last]: readonly [first: number, last: number],
): Uint32Array | null {
  // Every revision changed something, although the first one's changes may have been freed.
  if (last - first > changed.length) return null;
  const positions = new Uint32Array(last - first + 2);
  for (const slot of changed) {
    const revision = versions.modRevisionOf(slot);
    if (revision < first || revision > last) return null;
    positions[revision - first + 1] = (positions[revision - first + 1] ?? 0) + 1;
  }
  for (let at = 1; at < positions.length; at++) {
    positions[at] = (positions[at] ?? 0) + (positions[at - 1] ?? 0);
  }
  return positions;
}
