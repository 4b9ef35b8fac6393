import type { StoreRefusal } from "../commands/kv-result.ts";
import type { VersionStore } from "./version-store.ts";

/** Why the store cannot be read at `revision` (0 for the current one), or null if it can. */
export function checkRevision(
  { revision: newest, versions }: { readonly revision: number; readonly versions: VersionStore },
  revision: number,
): StoreRefusal | null {
  if (revision > newest) {
    const message = `the store is at revision ${newest}, not yet at ${revision}`;
    return { code: "futureRevision", message };
  }
  return revision === 0 || revision >= versions.compactRevision
    ? null
    : revisionCompactedRefusal(versions, revision);
}

export function revisionCompactedRefusal(
  { compactRevision }: VersionStore,
  revision: number,
): StoreRefusal {
  const message = `revision ${revision} is compacted: the oldest that can be read is ${compactRevision}`;
  return { code: "compacted", message, compactRevision };
}
