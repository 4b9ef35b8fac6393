import type { LogIndex } from "@quorate/wire";
import type { KvState } from "../state/kv-state.ts";

/**
 * Turns the state in a backup into the first state of a new lineage. The result depends only on the
 * arguments, so every founder derives the same one. Keys keep their revisions, and users stay as they
 * were. `state` is fit only to be written as a snapshot afterwards.
 */
export function beginLineage(state: KvState, revision: number, index: LogIndex): void {
  const { sessions, leases, versions } = state;
  // Their clients have sent requests since the backup, which the cached replies do not reflect.
  for (const { id } of Array.from(sessions.byActivity())) sessions.close(id);
  // No holder could renew its lease while the cluster was down.
  for (const { id, ttlMs } of leases.copy()) leases.extend(id, state.clusterTimeMs + ttlMs);
  state.revision = revision;
  // A watch that resumes from any earlier revision would miss that later changes were undone.
  versions.compact(revision);
  state.epochs = [];
  state.firstTimed = null;
  state.appliedIndex = index;
}
