import type { HistoryCursor, HistoryRequest } from "@quorate/wire";
import { WORK_BUDGET_PER_TURN, workOfBytes } from "../../ports/work.ts";
import { compareBytes } from "../primitives/compare-bytes.ts";
import { isInRange, isOneKey, visitRangeUntilWorkLimit } from "./key-range.ts";
import type { RevisionPoint, VersionStore } from "./version-store.ts";
import { NO_SLOT } from "./version-table.ts";

/** Limits on one page of the list. A page may exceed the byte limit by one change. */
const PAGE_CHANGES_MAX = 1024;
const PAGE_BYTES_MAX: number = 256 * 1024;
/** The CPU work that one page may take: a quarter of the budget of one event loop iteration. */
const PAGE_WORK_BUDGET = WORK_BUDGET_PER_TURN / 4;
/**
 * The estimated CPU cost of comparing a change's key with the range, excluding the cost per byte.
 * CPU cost ("work") is counted in units of about 50 ns (see ports/work.ts).
 */
const WORK_PER_CHANGE = 4;

export type ChangeSelection = Omit<HistoryRequest, "type" | "requestId">;

/**
 * Selects one page of the change history of a key range. The history has two sections:
 * 1. Pre-compaction values: those written before the compacted revision, and still current at that
 * revision. These are in key order, because sorting them by revision would be unbounded work.
 * 2. The change log: all changes from the compacted revision on, in the order in which they were
 * made.
 *
 * A change is located by its `revision` and by `sub`, its position within that revision. A cursor
 * marks where the next page starts. It has a `key` only while it is in the first section.
 */
export class ChangeLister {
  /** The result: the ids of the key versions selected for this page. */
  readonly selectedVersions: number[] = [];
  readonly #store: VersionStore;
  readonly #selection: ChangeSelection;
  /** The oldest and the newest revision to list from the change log. */
  readonly #firstRevision: number;
  readonly #lastRevision: number;
  readonly #workLimit: number;
  #pageBytes = 0;

  constructor(store: VersionStore, selection: ChangeSelection, currentRevision: number) {
    const { fromRevision, toRevision } = selection;
    this.#store = store;
    this.#selection = selection;
    this.#firstRevision = Math.max(fromRevision, store.compactRevision);
    this.#lastRevision = toRevision === 0 ? currentRevision : Math.min(toRevision, currentRevision);
    this.#workLimit = store.work + PAGE_WORK_BUDGET;
  }

  /**
   * Fills {@link selectedVersions}. Returns a cursor for the rest of the list, or null at its end.
   * If the store is compacted between two pages, the cursor stays valid, and the compacted changes
   * are left out.
   */
  listNewestFirst(): HistoryCursor | null {
    const end = { revision: this.#lastRevision + 1, sub: 0, key: null };
    const { cursor } = this.#selection;
    const start =
      cursor !== null && isBefore(cursor, end) ? cursor : { ...end, key: cursor?.key ?? null };
    if (start.key !== null) return this.#listPreCompaction(start, start.key);
    const nextCursor = this.#addMatching(this.#changesBefore(start), 1);
    if (nextCursor !== null) return nextCursor;
    const logSectionStart = { revision: this.#firstRevision, sub: 0 };
    return this.#listPreCompaction(
      isBefore(start, logSectionStart) ? start : logSectionStart,
      this.#selection.key,
    );
  }

  /**
   * Fills {@link selectedVersions}. Returns a cursor for the rest of the list, or null at its end.
   * The selection's cursor must not be at a compacted revision.
   */
  listOldestFirst(): HistoryCursor | null {
    const initialCursor = { revision: this.#firstRevision, sub: 0, key: this.#selection.key };
    const start = this.#selection.cursor ?? initialCursor;
    const nextCursor = start.key === null ? null : this.#listPreCompaction(start, start.key);
    return (
      nextCursor ??
      this.#addMatching(
        this.#changesFrom(isBefore(start, initialCursor) ? initialCursor : start),
        0,
      )
    );
  }

  get #isFull(): boolean {
    const { length } = this.selectedVersions;
    const isAtLimit = length > 0 && length === this.#selection.limit;
    return isAtLimit || length >= PAGE_CHANGES_MAX || this.#pageBytes >= PAGE_BYTES_MAX;
  }

  #add(version: number): void {
    this.selectedVersions.push(version);
    this.#pageBytes += this.#store.bytesOf(version);
  }

  /**
   * Adds the versions whose keys are in the range. If the page fills up or its work budget runs
   * out, returns a cursor that resumes at the first unprocessed version.
   *
   * `cursorSubOffset` is added to that cursor's `sub`. Pass 1 when listing newest first: such a
   * listing excludes the cursor's own position, so the cursor must point just past the unprocessed
   * version.
   */
  #addMatching(versions: Iterable<number>, cursorSubOffset: 0 | 1): HistoryCursor | null {
    const store = this.#store;
    let hasAdvanced = false;
    for (const version of versions) {
      // Process at least one version, even if the work budget is spent. Finding a key's first
      // version may use the whole budget, and every following page would then repeat that search
      // without progress.
      if (this.#isFull || (hasAdvanced && store.work >= this.#workLimit)) {
        const { modRevision, sub } = store.fieldsOf(version);
        return { revision: modRevision, sub: sub + cursorSubOffset, key: null };
      }
      hasAdvanced = true;
      const key = store.keyOf(version);
      store.work += WORK_PER_CHANGE + workOfBytes(key.length);
      if (isInRange(this.#selection, key)) this.#add(version);
    }
    return null;
  }

  /**
   * The changes before `end`, newest first. For a single-key selection, only that key's changes.
   * For a range, the changes of all keys, which the caller filters.
   */
  *#changesBefore(end: RevisionPoint): Generator<number> {
    const store = this.#store;
    if (end.revision < this.#firstRevision) return;
    if (!isOneKey(this.#selection)) {
      const firstPosition = store.changes.placeOf(this.#firstRevision);
      for (let at = this.#positionOf(end) - 1; at >= firstPosition; at--) {
        yield store.changes.versionAt(at);
      }
      return;
    }
    const slot = store.slotOf(this.#selection.key);
    let version = slot === NO_SLOT ? NO_SLOT : store.versionOrDeletionAt(slot, end);
    for (
      ;
      version !== NO_SLOT && store.modRevisionOf(version) >= this.#firstRevision;
      version = store.olderOf(version)
    ) {
      yield version;
    }
  }

  /**
   * The changes from `start` on, oldest first. For a single-key selection, only that key's changes.
   * For a range, the changes of all keys, which the caller filters.
   */
  *#changesFrom(start: RevisionPoint): Generator<number> {
    const store = this.#store;
    if (!isOneKey(this.#selection)) {
      const end = store.changes.placeOf(this.#lastRevision + 1);
      for (let at = this.#positionOf(start); at < end; at++) yield store.changes.versionAt(at);
      return;
    }
    const slot = store.slotOf(this.#selection.key);
    let firstInRevision = slot === NO_SLOT ? NO_SLOT : store.firstChangeFrom(slot, start.revision);
    while (
      firstInRevision !== NO_SLOT &&
      store.modRevisionOf(firstInRevision) <= this.#lastRevision
    ) {
      // A revision can change a key more than once, and versions link only to older ones. So walk
      // back from the revision's last change, and reverse the result.
      const revision = store.modRevisionOf(firstInRevision);
      const laterInRevision: number[] = [];
      const lastInRevision = store.versionOrDeletionAt(slot, { revision, sub: Infinity });
      for (let at = lastInRevision; at !== firstInRevision; at = store.olderOf(at)) {
        laterInRevision.push(at);
      }
      for (const version of [firstInRevision, ...laterInRevision.reverse()]) {
        if (!isBefore({ revision, sub: store.fieldsOf(version).sub }, start)) yield version;
      }
      firstInRevision = store.firstChangeFrom(slot, revision + 1);
    }
  }

  #positionOf({ revision, sub }: RevisionPoint): number {
    const { changes } = this.#store;
    return Math.min(changes.placeOf(revision) + sub, changes.placeOf(revision + 1));
  }

  /**
   * Lists the values that were current at the compacted revision and written before `end`, from
   * `key` on.
   */
  #listPreCompaction(end: RevisionPoint, key: Uint8Array): HistoryCursor | null {
    const store = this.#store;
    const { fromRevision, rangeEnd, key: firstKey } = this.#selection;
    if (Math.max(fromRevision, 1) >= store.compactRevision) return null;
    // Read permission was checked for the range only, so ignore a cursor key that lies before the
    // range.
    const isCursorPastRangeStart = !isOneKey(this.#selection) && compareBytes(key, firstKey) > 0;
    const range = { key: isCursorPastRangeStart ? key : firstKey, rangeEnd };
    const moment = { revision: store.compactRevision, sub: Infinity };
    let nextKey = null as Uint8Array | null;
    const unscanned = visitRangeUntilWorkLimit(
      store,
      { range, moment, workLimit: this.#workLimit },
      (version) => {
        const { modRevision: revision, sub } = store.fieldsOf(version);
        const isSelected = revision >= fromRevision && revision <= this.#lastRevision;
        if (!isSelected || !isBefore({ revision, sub }, end)) return true;
        if (this.#isFull) nextKey = store.keyOf(version).slice();
        else this.#add(version);
        return nextKey === null;
      },
    );
    nextKey ??= unscanned?.key ?? null;
    return nextKey === null ? null : { revision: end.revision, sub: end.sub, key: nextKey };
  }
}

function isBefore(a: RevisionPoint, b: RevisionPoint): boolean {
  return a.revision < b.revision || (a.revision === b.revision && a.sub < b.sub);
}
