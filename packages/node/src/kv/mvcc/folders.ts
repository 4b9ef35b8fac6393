import type { FolderEntry, FoldersReply, FoldersRequest, KeyRange } from "@quorate/wire";
import { keyAfterPrefix } from "@quorate/wire";
import { compareBytes } from "../primitives/compare-bytes.ts";
import { type CountedPart, countPart } from "./key-count.ts";
import { endOf, visitRangeUntilWorkLimit } from "./key-range.ts";
import type { VersionStore } from "./version-store.ts";
import { NO_SLOT } from "./version-table.ts";

/** The work of one page, about 2 ms. An entry costs enough to keep a page's names under 256 KiB. */
const PAGE_WORK = 32 * 1024;
const workOfEntry = (name: Uint8Array): number => 16 + (name.length >>> 3);
const SLASH = 0x2f;

export type FolderSelection = Pick<
  FoldersRequest,
  "key" | "rangeEnd" | "prefixBytes" | "depth" | "withSizes"
>;
export type FolderPage = Pick<FoldersReply, "entries" | "rest">;

/** Folds as much of a range as one event loop iteration may visit. */
export function foldPage(
  store: VersionStore,
  selection: FolderSelection,
  revision: number,
): FolderPage {
  const { rangeEnd, withSizes } = selection;
  const end = endOf(selection);
  const moment = { revision, sub: Infinity };
  const workLimit = store.work + PAGE_WORK;
  const entries: FolderEntry[] = [];
  let rest: KeyRange | null = null;
  let next: Uint8Array | null = selection.key;
  const visit = (slot: number): boolean => {
    if (end !== null && !store.isKeyBefore(slot, end)) return false;
    const key = store.keyOf(store.newestVersionOf(slot)).slice();
    if (store.work >= workLimit) {
      rest = { key, rangeEnd };
      return false;
    }
    store.work += workOfEntry(key);
    const name = folderOf(key, selection);
    if (name === null) {
      const id = store.versionAt(slot, moment);
      if (id === NO_SLOT) return true;
      const { modRevision, version } = store.fieldsOf(id);
      const sizeBytes = withSizes ? store.bytesOf(id) : 0;
      entries.push({ name: key, isFolder: false, keyCount: 1, sizeBytes, modRevision, version });
      return true;
    }
    // The caller may have no permission for the keys of this folder that lie beyond the range.
    const after = keyAfterPrefix(name) ?? rangeEnd;
    const folder = { key, rangeEnd: end !== null && compareBytes(end, after) < 0 ? end : after };
    const part = withSizes
      ? measurePart(store, folder, revision, workLimit)
      : {
          ...countPart(store, folder, revision, Math.max(1, workLimit - store.work)),
          sizeBytes: 0,
        };
    const { count: keyCount, sizeBytes } = part;
    if (keyCount > 0) {
      entries.push({ name, isFolder: true, keyCount, sizeBytes, modRevision: 0, version: 0 });
    }
    next = part.rest?.key ?? folder.rangeEnd;
    return false;
  };
  while (next !== null) {
    const from = next;
    next = null;
    store.visitFrom(from, visit);
  }
  return { entries, rest };
}

/** A slash that begins a key ends no folder, or all of Kubernetes's keys would be in `/`. */
function folderOf(key: Uint8Array, { prefixBytes, depth }: FolderSelection): Uint8Array | null {
  let length = Math.max(1, prefixBytes);
  for (let level = 0; level < depth && length > 0; level++) length = key.indexOf(SLASH, length) + 1;
  return depth === 0 || length === 0 ? null : key.subarray(0, length);
}

function measurePart(
  store: VersionStore,
  range: KeyRange,
  revision: number,
  workLimit: number,
): CountedPart & { readonly sizeBytes: number } {
  const scan = { range, moment: { revision, sub: Infinity }, workLimit };
  let count = 0;
  let sizeBytes = 0;
  const rest = visitRangeUntilWorkLimit(store, scan, (version) => {
    store.work += 1;
    count += 1;
    sizeBytes += store.bytesOf(version);
    return true;
  });
  return { count, sizeBytes, rest };
}
