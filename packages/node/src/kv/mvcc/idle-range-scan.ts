import type { WatchEvent, WatchRequest } from "@quorate/wire";
import { endOf, isInRange, isOneKey, keyAfter } from "./key-range.ts";
import type { VersionStore } from "./version-store.ts";
import { NO_SLOT } from "./version-table.ts";

/**
 * The CPU budget of one step of the scan, in work units. One unit is about the cost of visiting one
 * key. See ports/work.ts.
 */
const STEP_WORK_BUDGET = 20_000;
/** The work of comparing one change with the range, apart from the bytes of its key. */
const WORK_PER_CHANGE = 4;
/**
 * Limits on the watch events that `eventsAt` reconstructs from compacted history. They must fit in
 * one message.
 */
const EVENTS_MAX = 1000;
const EVENT_BYTES_MAX: number = 2 * 1024 * 1024;

export type WatchedRange = Pick<WatchRequest, "key" | "rangeEnd" | "noPut">;

/**
 * Lets a watch start at a compacted revision if its key range has been idle since then, because
 * such a watch has missed nothing
 * (docs/internals/decisions/0044-idle-watches-outlast-compaction.md). To find out, this class scans
 * the range, in small steps, for its newest compacted change.
 *
 * Each key's `modRevision` shows its last put. Deleted keys leave no such trace, so the store keeps
 * an approximate summary of them, `compactedDeletes`.
 *
 * The range may have changed in the start revision itself. The scan then reconstructs that
 * revision's events, ordered by sub-revision (`sub`). An etcd client that has received no event
 * needs this, because it resumes from the revision at which it created the watch.
 *
 * Keys are read at a fixed revision: the store's compaction revision when the scan began. If a
 * newer change is compacted before the scan has examined it, the scan must restart. To avoid that,
 * each step also reads ahead in the store's change log, up to the first change that affects the
 * range.
 */
export class IdleRangeScan {
  readonly #versions: VersionStore;
  readonly #range: WatchedRange;
  readonly #rangeEnd: Uint8Array | null;
  /** The revision at which the keys are read. */
  #scanRevision = Infinity;
  /**
   * A position in the change log. No change between {@link #scanRevision} and this position affects
   * the range. -1 before the first step.
   */
  #changeLogPosition = -1;
  /** Null once all keys are read. */
  #nextKey: Uint8Array | null = null;
  #newestChangeRevision = 0;
  /** The ids of the key versions that were written at revision {@link #newestChangeRevision}. */
  #newestPuts: number[] = [];
  /**
   * Only watches that start at or before this revision are checked against `compactedDeletes`. That
   * summary can report deletes that never happened, so it is skipped where possible. This is
   * Infinity unless the range is a single key that exists.
   */
  #lastRevisionToCheckForDeletes = Infinity;

  constructor(versions: VersionStore, range: WatchedRange) {
    this.#versions = versions;
    this.#range = range;
    this.#rangeEnd = isOneKey(range) ? keyAfter(range.key) : endOf(range);
  }

  get isComplete(): boolean {
    return this.#nextKey === null && !this.#isOutdated;
  }

  /**
   * The first revision after the scanned revision in which the range may have changed, or null if
   * there is none. Valid once the scan is complete.
   */
  get nextRevision(): number | null {
    const { changes } = this.#versions;
    return this.#changeLogPosition < changes.end
      ? changes.revisionAt(this.#changeLogPosition)
      : null;
  }

  /**
   * Whether this scan's result applies to a watch that starts at the compacted revision
   * `startRevision`.
   */
  covers(startRevision: number): boolean {
    return startRevision < this.#scanRevision;
  }

  /** Whether a watch from `startRevision` is already known to have missed a change. */
  refutes(startRevision: number): boolean {
    return (
      startRevision < this.#newestChangeRevision ||
      startRevision < this.#versions.compactedDeletes.sinceRevision
    );
  }

  step(): void {
    const versions = this.#versions;
    const workLimit = versions.work + STEP_WORK_BUDGET;
    if (this.#isOutdated) this.#restartScan();
    else this.#skipUnrelatedChanges(workLimit);
    const from = this.#nextKey;
    if (from === null) return;
    this.#nextKey = null;
    versions.visitFrom(from, (slot) => {
      if (this.#rangeEnd !== null && !versions.isKeyBefore(slot, this.#rangeEnd)) return false;
      this.#scanKey(slot);
      if (versions.work < workLimit) return true;
      this.#nextKey = keyAfter(versions.keyOf(versions.newestVersionOf(slot)));
      return false;
    });
  }

  /**
   * The events of revision `startRevision`, or null if the watch may have missed any. Call only while
   * {@link isComplete} is true. Otherwise a delete could be overlooked: as compacted history is
   * freed, deletes move from the keys' versions into the summary of compacted deletes.
   */
  eventsAt(startRevision: number, request: WatchRequest): WatchEvent[] | null {
    const versions = this.#versions;
    const puts = startRevision === this.#newestChangeRevision ? this.#newestPuts : [];
    const bytes = puts.reduce((sum, version) => sum + versions.bytesOf(version), 0);
    if (this.refutes(startRevision) || puts.length > EVENTS_MAX || bytes > EVENT_BYTES_MAX) {
      return null;
    }
    const changes = puts.map((version) => ({
      sub: versions.fieldsOf(version).sub,
      event: { type: "put", kv: versions.recordOf(version), prevKv: null } as WatchEvent,
    }));
    const deletedKeySpans =
      startRevision <= this.#lastRevisionToCheckForDeletes
        ? versions.compactedDeletes.spansOverlapping(this.#range.key, this.#rangeEnd)
        : [];
    versions.work += deletedKeySpans.length;
    for (const { first: firstKey, revision, sub } of deletedKeySpans) {
      if (revision < startRevision) continue;
      if (revision > startRevision || sub === null) return null;
      if (!request.noDelete) changes.push({ sub, event: deleteEvent(firstKey, revision) });
    }
    const events = changes.toSorted((one, other) => one.sub - other.sub).map(({ event }) => event);
    // Compaction has discarded the previous values. A watch that wants `prevKv` is served without
    // them only if each event is one of these:
    // - A put that created its key, and so has no previous value.
    // - A put at the requested start revision. Otherwise a client that writes a key and then
    // watches it could never resume.
    const canOmitPrevKv = ({ type, kv }: WatchEvent): boolean =>
      type === "put" && (kv.version === 1 || startRevision === request.startRevision);
    return !request.prevKv || events.every(canOmitPrevKv) ? events : null;
  }

  /**
   * Whether the scan must restart: compaction freed a change before the scan examined it, and so
   * may have freed versions in the range.
   */
  get #isOutdated(): boolean {
    return this.#changeLogPosition < this.#versions.changes.start;
  }

  #restartScan(): void {
    this.#scanRevision = this.#versions.compactRevision;
    this.#changeLogPosition = this.#versions.changes.placeOf(this.#scanRevision + 1);
    this.#nextKey = this.#range.key;
    this.#newestChangeRevision = 0;
    this.#newestPuts = [];
    this.#lastRevisionToCheckForDeletes = Infinity;
  }

  #skipUnrelatedChanges(workLimit: number): void {
    const versions = this.#versions;
    const { changes } = versions;
    for (
      ;
      this.#changeLogPosition < changes.end && versions.work < workLimit;
      this.#changeLogPosition++
    ) {
      const version = changes.versionAt(this.#changeLogPosition);
      const key = versions.keyOf(version);
      versions.work += WORK_PER_CHANGE + (key.length >>> 7);
      const isFiltered = this.#range.noPut && !versions.isDeletion(version);
      if (!isFiltered && isInRange(this.#range, key)) return;
    }
  }

  #scanKey(slot: number): void {
    const versions = this.#versions;
    const version = versions.versionOrDeletionAt(slot, {
      revision: this.#scanRevision,
      sub: Infinity,
    });
    if (version === NO_SLOT) return;
    const { createRevision, modRevision, sub } = versions.fieldsOf(version);
    const isPut = !versions.isDeletion(version);
    if (isPut && isOneKey(this.#range)) {
      this.#lastRevisionToCheckForDeletes = sub > 0 ? createRevision : 0;
    }
    // A watch with `noPut` ignores puts. The key's creation still counts, because a delete may have
    // preceded it.
    const isFiltered = isPut && this.#range.noPut;
    const revision = isFiltered ? Math.min(modRevision, createRevision + 1) : modRevision;
    if (revision < this.#newestChangeRevision) return;
    if (revision > this.#newestChangeRevision) this.#newestPuts = [];
    this.#newestChangeRevision = revision;
    if (this.covers(revision)) versions.addDeletionToSummary(version, versions.compactedDeletes);
    if (isPut && !isFiltered && this.#newestPuts.length <= EVENTS_MAX) {
      this.#newestPuts.push(version);
    }
  }
}

function deleteEvent(latin1Key: string, modRevision: number): WatchEvent {
  const [key, value] = [Uint8Array.from(Buffer.from(latin1Key, "latin1")), new Uint8Array(0)];
  const kv = { key, value, createRevision: 0, modRevision, version: 0, lease: null };
  return { type: "delete", kv, prevKv: null };
}
