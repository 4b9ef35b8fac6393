import type { Tally } from "./key-order.ts";
import type { VersionStore } from "./version-store.ts";

/**
 * Counts the live (not deleted) keys in one leaf of the sorted key index. `slots` must be the whole
 * leaf.
 */
export function tallyLeaf(store: VersionStore, slots: Uint32Array): Tally {
  const existing: number[] = [];
  let since = 0;
  for (const slot of slots) {
    const { version, createRevision, modRevision } = store.fieldsOf(store.newestOf(slot));
    if (version > 0) existing.push(slot);
    since = Math.max(since, version > 0 ? createRevision : modRevision);
  }
  store.work += slots.length;
  const sparseSlots = 2 * existing.length < slots.length ? Uint32Array.from(existing) : null;
  return { existing: existing.length, since, few: sparseSlots };
}
