import { isTtlLeaseId, type LogIndex } from "@quorate/wire";
import { hasFeature } from "../primitives/features.ts";
import type { KvState } from "../state/kv-state.ts";

/**
 * Turns the state in a backup into the initial state of the restored cluster. The restored cluster
 * starts a new history (a lineage), separate from the original's. The result depends only on the
 * arguments, so every initial member derives the same state. Keys keep their revisions, and users
 * stay as they were. Afterwards, the caller may save `state` as a snapshot, but must not use it for
 * anything else.
 */
export function resetForRestoredCluster(state: KvState, revision: number, index: LogIndex): void {
  const { sessions, leases, versions } = state;
  // Close all client sessions. Their cached replies, which deduplicate retries, lack every request
  // made after the backup.
  for (const { id } of Array.from(sessions.leastRecentlyActiveFirst())) sessions.close(id);
  // Give every lease its full TTL again, because no holder could renew while the cluster was down.
  for (const { id, ttlMs } of leases.copy()) {
    // Nobody renews the shared lease of a TTL. But an older release, which may be restoring an older
    // format alongside this node, does so here.
    if (isTtlLeaseId(id) && hasFeature(state, "expiryTimes")) continue;
    leases.setExpiry(id, state.clusterTimeMs + ttlMs);
  }
  state.revision = revision;
  // Compact all history. Otherwise a watch could resume from an earlier revision without noticing
  // that the restore undid later changes.
  versions.compact(revision);
  state.epochs = [];
  state.firstTimedRevision = null;
  state.appliedIndex = index;
}
