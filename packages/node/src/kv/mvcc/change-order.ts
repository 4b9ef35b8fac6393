import type { ChangeLog } from "./change-log.ts";
import type { VersionTable } from "./version-table.ts";

const NO_VERSION = 0xffff_ffff;

/**
 * Tells an empty log the changes of the slots in `changed`, which are all versions that the revisions from
 * `first` to `last` made, in the order of these changes. Each is counted into its place, as a million would
 * take long to sort. Returns false where they cannot be all that there were.
 */
export function pushInOrder(
  changes: ChangeLog,
  versions: VersionTable,
  changed: Uint32Array,
  [first, last]: readonly [first: number, last: number],
): boolean {
  const places = placesOf(versions, changed, [first, last]);
  if (places === null) return false;
  const inOrder = new Uint32Array(changed.length).fill(NO_VERSION);
  for (const slot of changed) {
    const offset = versions.modRevisionOf(slot) - first;
    const place = (places[offset] ?? 0) + versions.subOf(slot);
    const isOfRevision = place < (places[offset + 1] ?? 0);
    if (!isOfRevision || inOrder[place] !== NO_VERSION) return false;
    inOrder[place] = slot;
  }
  for (let offset = 0; offset <= last - first; offset++) {
    const end = places[offset + 1] ?? 0;
    for (let place = places[offset] ?? 0; place < end; place++) {
      changes.push(first + offset, inOrder[place] ?? 0);
    }
  }
  return true;
}

/** Where the changes of each revision begin, and behind them how many there are. Null: not all are there. */
function placesOf(
  versions: VersionTable,
  changed: Uint32Array,
  [first, last]: readonly [first: number, last: number],
): Uint32Array | null {
  // Each revision has changed something; what the first of them did may be forgotten.
  if (last - first > changed.length) return null;
  const places = new Uint32Array(last - first + 2);
  for (const slot of changed) {
    const revision = versions.modRevisionOf(slot);
    if (revision < first || revision > last) return null;
    places[revision - first + 1] = (places[revision - first + 1] ?? 0) + 1;
  }
  for (let at = 1; at < places.length; at++) places[at] = (places[at] ?? 0) + (places[at - 1] ?? 0);
  return places;
}
