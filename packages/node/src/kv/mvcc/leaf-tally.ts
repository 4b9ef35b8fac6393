import type { LiveKeyCache } from "./key-order.ts";
import type { VersionStore } from "./version-store.ts";

/**
 * Counts the live (not deleted) keys in one leaf of the sorted key index. `slots` must hold the
 * numeric ids of all the leaf's keys.
 */
export function tallyLeaf(store: VersionStore, slots: Uint32Array): LiveKeyCache {
  const liveSlots: number[] = [];
  let lastCreateOrDelete = 0;
  for (const slot of slots) {
    const { version, createRevision, modRevision } = store.fieldsOf(store.newestVersionOf(slot));
    if (version > 0) liveSlots.push(slot);
    lastCreateOrDelete = Math.max(lastCreateOrDelete, version > 0 ? createRevision : modRevision);
  }
  store.work += slots.length;
  const liveSlotsIfSparse =
    2 * liveSlots.length < slots.length ? Uint32Array.from(liveSlots) : null;
  return {
    liveKeys: liveSlots.length,
    validFromRevision: lastCreateOrDelete,
    sparseLiveSlots: liveSlotsIfSparse,
  };
}
