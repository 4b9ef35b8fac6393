import type { LogIndex } from "@quorate/wire";
import type { KvState } from "../state/kv-state.ts";

/**
 * Turns the state in a backup into the initial state of the restored cluster, which begins a new
 * lineage (line of history). The result depends only on the arguments, so every initial member
 * derives the same state. Keys keep their revisions, and users stay as they were. Afterwards
 * `state` may only be written as a snapshot.
 */
export function beginLineage(state: KvState, revision: number, index: LogIndex): void {
  const { sessions, leases, versions } = state;
  // Close all sessions: their clients have sent requests since the backup, which the cached replies
  // do not reflect.
  for (const { id } of Array.from(sessions.byActivity())) sessions.close(id);
  // Give every lease its full TTL again, because no holder could renew while the cluster was down.
  for (const { id, ttlMs } of leases.copy()) leases.extend(id, state.clusterTimeMs + ttlMs);
  state.revision = revision;
  // Compact all history. Otherwise a watch could resume from an earlier revision without noticing
  // that the restore undid later changes.
  versions.compact(revision);
  state.epochs = [];
  state.firstTimed = null;
  state.appliedIndex = index;
}
