import type { EntryId } from "@quorate/wire";
import type { ChangeResult, StoreRefusal } from "./commands/kv-result.ts";
import { hasFeature } from "./primitives/features.ts";
import { timeOf } from "./primitives/stamp.ts";
import type { KvState } from "./state/kv-state.ts";

/** Leaves half of the safe integers for later writes. */
const RAISED_REVISION_MAX = 2 ** 52;

/**
 * Moves a store without keys to `revision`, and leaves any other store as it is. That is decided
 * here and not by the sender, so a concurrent writer never loses its history.
 */
export function raiseRevision(
  state: KvState,
  revision: number,
  at: EntryId,
): ChangeResult | StoreRefusal {
  if (!hasFeature(state, "raisedRevision")) return { code: "notUpgraded" };
  if (revision > RAISED_REVISION_MAX) {
    return { code: "invalid", message: "a revision can be raised to at most 2^52" };
  }
  const { versions } = state;
  if (versions.keyCount === 0 && revision > state.revision) {
    state.revision = revision;
    // Snapshots and watches rely on every revision in the history having a change.
    versions.compact(revision);
    // Otherwise every earlier time would resolve to this revision, at which there are no keys.
    const timeMs = timeOf(versions.stamp);
    state.firstTimedRevision = timeMs === null ? null : { revision, timeMs };
  }
  return { kind: "compacted", revision: state.revision, at };
}
