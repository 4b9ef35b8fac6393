import type { HistoryReply, RecordedChange } from "@quorate/wire";
import type { StoreRefusal } from "./commands/kv-result.ts";
import { hasFeature } from "./primitives/features.ts";
import type { KvState, TimedRevision } from "./state/kv-state.ts";
import { ChangeLister, type ChangeSelection } from "./mvcc/change-lister.ts";
import { revisionCompactedRefusal } from "./mvcc/revision-check.ts";
import { authorOf, timeOf } from "./primitives/stamp.ts";

/**
 * The error for a lookup by time in a cluster that does not record timestamps yet. The code is
 * `invalid`, because clients would retry `notUpgraded`. Retrying cannot help: an upgrade does not
 * add timestamps to past changes.
 */
const NO_TIMESTAMPS_REFUSAL: StoreRefusal = {
  code: "invalid",
  message:
    "the cluster does not record the times of changes yet: upgrade every member and finish the upgrade, or use a revision",
};

/** Reads the store's changes with their times and users. */
export class ChangeHistory {
  readonly #state: KvState;

  constructor(state: KvState) {
    this.#state = state;
  }

  /**
   * Returns one page of the selected changes. The work per page is limited, so that the event loop
   * is not blocked for long.
   */
  list(selection: ChangeSelection): Omit<HistoryReply, "type" | "requestId"> | StoreRefusal {
    const { versions, revision } = this.#state;
    if (!hasFeature(this.#state, "mvcc")) return { code: "notUpgraded" };
    const { cursor, isOldestFirst } = selection;
    // The revision at the cursor has been compacted since the previous page, so continuing would
    // silently skip changes.
    if (isOldestFirst && cursor !== null && cursor.revision < versions.compactRevision) {
      return revisionCompactedRefusal(versions, cursor.revision);
    }
    const lister = new ChangeLister(versions, selection, revision);
    const nextCursor = isOldestFirst ? lister.listOldestFirst() : lister.listNewestFirst();
    const changes = lister.selectedVersions.map((version) => this.#readChange(version));
    return {
      revision,
      compactRevision: Math.max(0, versions.compactRevision),
      changes,
      rest: nextCursor,
    };
  }

  /** The timestamp of the oldest revision that can still be read, in ms since 1970. Null if unknown. */
  get oldestTimeMs(): number | null {
    if (this.#state.versions.isDiscarded) return null;
    const oldest = this.#oldestTimedRevision();
    const revision = Math.max(0, this.#state.versions.compactRevision);
    return oldest?.revision === revision ? oldest.timeMs : null;
  }

  /**
   * Returns the revision that was current at `timeMs`. That revision was written at or before
   * `timeMs`, and its successor was written later. Only one revision qualifies, unless a leader's
   * clock was set back across that time.
   */
  revisionAt(timeMs: number): number | StoreRefusal {
    const oldest = this.#oldestTimedRevision();
    if (oldest === null) return NO_TIMESTAMPS_REFUSAL;
    if (timeMs < oldest.timeMs) {
      const oldestReadableRevision = Math.max(1, this.#state.versions.compactRevision);
      if (oldestReadableRevision < oldest.revision) {
        const message = `changes have times only since ${formatTime(oldest.timeMs)} (revision ${oldest.revision}): use a revision, from ${oldestReadableRevision} on`;
        return { code: "invalid", message };
      }
      const message = `the history reaches back to ${formatTime(oldest.timeMs)} (revision ${oldest.revision}), not to ${formatTime(timeMs)}`;
      return { code: "compacted", message, compactRevision: oldest.revision };
    }
    let [low, high] = [oldest.revision, this.#state.revision];
    while (low < high) {
      const middle = low + Math.ceil((high - low) / 2);
      if ((this.#timeOfRevision(middle) ?? 0) <= timeMs) low = middle;
      else high = middle - 1;
    }
    if (low === oldest.revision || this.#timeOfRevision(low) !== null || low === 1) return low;
    const message = `revision ${low} has no time, so it may be later than ${formatTime(timeMs)}: use a revision`;
    return { code: "invalid", message };
  }

  /** The oldest readable revision whose time is known. */
  #oldestTimedRevision(): TimedRevision | null {
    const { firstTimedRevision, versions } = this.#state;
    if (firstTimedRevision === null) return null;
    const revision = Math.max(firstTimedRevision.revision, versions.compactRevision);
    return { revision, timeMs: this.#timeOfRevision(revision) ?? firstTimedRevision.timeMs };
  }

  /**
   * When `revision` was written, or null if that is unknown. Timestamps are stored with puts and
   * deletes, so a revision that changed no key has no timestamp. One example is the first revision
   * after a restore. Another is revision 1, if an empty store was advanced from 0 to 1 to match
   * etcd's initial revision.
   */
  #timeOfRevision(revision: number): number | null {
    const { versions } = this.#state;
    const position = versions.changes.placeOf(revision);
    if (position === versions.changes.end || versions.changes.revisionAt(position) > revision) {
      return null;
    }
    return timeOf(versions.fieldsOf(versions.changes.versionAt(position)));
  }

  #readChange(versionId: number): RecordedChange {
    const { versions, authors } = this.#state;
    const fields = versions.fieldsOf(versionId);
    const user = authors.nameOf(authorOf(fields));
    const change = { kv: versions.recordOf(versionId), timeMs: timeOf(fields), user };
    return versions.isExpiredDeletion(versionId) ? { ...change, reason: "expired" } : change;
  }
}

function formatTime(timeMs: number): string {
  return new Date(timeMs).toISOString();
}
