import type { HistoryCursor, HistoryRequest } from "@quorate/wire";
import { TURN_WORK, workOfBytes } from "../../ports/work.ts";
import { compareBytes } from "../primitives/compare-bytes.ts";
import { isInRange, isOneKey, visitUntil } from "./key-range.ts";
import type { RevisionPoint, VersionStore } from "./version-store.ts";
import { NONE } from "./version-table.ts";

/** Limits on one page of the list. A page may exceed the byte limit by one change. */
const PART_CHANGES_MAX = 1024;
const PART_BYTES_MAX: number = 256 * 1024;
const PART_WORK = TURN_WORK / 4;
/**
 * The CPU cost of comparing a change's key with the range, excluding the cost per byte. It is
 * measured in the work units of ports/work.ts.
 */
const SCAN_WORK = 4;

export type ChangeSelection = Omit<HistoryRequest, "type" | "requestId">;

/**
 * Selects one page of the change history of a key range. The history has two sections:
 * 1. Values that were written before the compacted revision, and were still current at that
 * revision. These are in key order, because sorting them by revision would be unbounded work.
 * 2. The changes from the compacted revision on, in log order.
 * A change is located by its `revision` and by `sub`, its position within that revision. A cursor
 * has a `key` only while it is in the first section.
 */
export class ChangeLister {
  /** The result: the ids of the key versions selected for this page. */
  readonly selectedVersions: number[] = [];
  readonly #store: VersionStore;
  readonly #selection: ChangeSelection;
  /** The oldest and the newest revision whose changes may be listed from the log. */
  readonly #firstRevision: number;
  readonly #lastRevision: number;
  readonly #workLimit: number;
  #bytes = 0;

  constructor(store: VersionStore, selection: ChangeSelection, revision: number) {
    const { fromRevision, toRevision } = selection;
    this.#store = store;
    this.#selection = selection;
    this.#firstRevision = Math.max(fromRevision, store.compactRevision);
    this.#lastRevision = toRevision === 0 ? revision : Math.min(toRevision, revision);
    this.#workLimit = store.work + PART_WORK;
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
    const listedFrom = { revision: this.#firstRevision, sub: 0 };
    return this.#listPreCompaction(
      isBefore(start, listedFrom) ? start : listedFrom,
      this.#selection.key,
    );
  }

  /**
   * Fills {@link selectedVersions}. Returns a cursor for the rest of the list, or null at its end. The
   * selection's cursor must not be at a compacted revision.
   */
  listOldestFirst(): HistoryCursor | null {
    const first = { revision: this.#firstRevision, sub: 0, key: this.#selection.key };
    const start = this.#selection.cursor ?? first;
    const nextCursor = start.key === null ? null : this.#listPreCompaction(start, start.key);
    return (
      nextCursor ?? this.#addMatching(this.#changesFrom(isBefore(start, first) ? first : start), 0)
    );
  }

  get #isFull(): boolean {
    const { length } = this.selectedVersions;
    const isAtLimit = length > 0 && length === this.#selection.limit;
    return isAtLimit || length >= PART_CHANGES_MAX || this.#bytes >= PART_BYTES_MAX;
  }

  #add(version: number): void {
    this.selectedVersions.push(version);
    this.#bytes += this.#store.bytesOf(version);
  }

  /**
   * Adds the versions whose keys are in the range, and returns a cursor if it stops early. `offset`
   * is added to the cursor's `sub`, its position within the revision. Pass 1 when listing newest
   * first: that direction resumes before the cursor, and would otherwise skip the version at which
   * it stopped.
   */
  #addMatching(versions: Iterable<number>, offset: 0 | 1): HistoryCursor | null {
    const store = this.#store;
    let hasAdvanced = false;
    for (const version of versions) {
      // Process at least one version, even if the work budget is spent. Finding a key's first
      // version may use the whole budget, and every following page would then repeat that search
      // without progress.
      if (this.#isFull || (hasAdvanced && store.work >= this.#workLimit)) {
        const { modRevision, sub } = store.fieldsOf(version);
        return { revision: modRevision, sub: sub + offset, key: null };
      }
      hasAdvanced = true;
      const key = store.keyOf(version);
      store.work += SCAN_WORK + workOfBytes(key.length);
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
      const first = store.changes.placeOf(this.#firstRevision);
      for (let at = this.#positionOf(end) - 1; at >= first; at--) yield store.changes.versionAt(at);
      return;
    }
    const slot = store.slotOf(this.#selection.key);
    let at = slot === NONE ? NONE : store.changeAt(slot, end);
    for (; at !== NONE && store.modRevisionOf(at) >= this.#firstRevision; at = store.olderOf(at)) {
      yield at;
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
    let first = slot === NONE ? NONE : store.firstChangeFrom(slot, start.revision);
    while (first !== NONE && store.modRevisionOf(first) <= this.#lastRevision) {
      // A revision can change a key more than once, and versions link only to older ones. So walk
      // back from the revision's last change, and reverse the result.
      const revision = store.modRevisionOf(first);
      const later: number[] = [];
      const last = store.changeAt(slot, { revision, sub: Infinity });
      for (let at = last; at !== first; at = store.olderOf(at)) later.push(at);
      for (const version of [first, ...later.reverse()]) {
        if (!isBefore({ revision, sub: store.fieldsOf(version).sub }, start)) yield version;
      }
      first = store.firstChangeFrom(slot, revision + 1);
    }
  }

  #positionOf({ revision, sub }: RevisionPoint): number {
    const { changes } = this.#store;
    return Math.min(changes.placeOf(revision) + sub, changes.placeOf(revision + 1));
  }

  /** Lists the values that were current at the compacted revision and written before `end`, from `key` on. */
  #listPreCompaction(end: RevisionPoint, key: Uint8Array): HistoryCursor | null {
    const store = this.#store;
    const { fromRevision, rangeEnd, key: firstKey } = this.#selection;
    if (Math.max(fromRevision, 1) >= store.compactRevision) return null;
    // Read permission was checked for the range only, so ignore a cursor key that lies before the
    // range.
    const isInside = !isOneKey(this.#selection) && compareBytes(key, firstKey) > 0;
    const range = { key: isInside ? key : firstKey, rangeEnd };
    const moment = { revision: store.compactRevision, sub: Infinity };
    let nextKey = null as Uint8Array | null;
    const unscanned = visitUntil(store, { range, moment, endWork: this.#workLimit }, (version) => {
      const { modRevision: revision, sub } = store.fieldsOf(version);
      const isSelected = revision >= fromRevision && revision <= this.#lastRevision;
      if (!isSelected || !isBefore({ revision, sub }, end)) return true;
      if (this.#isFull) nextKey = store.keyOf(version).slice();
      else this.#add(version);
      return nextKey === null;
    });
    nextKey ??= unscanned?.key ?? null;
    return nextKey === null ? null : { revision: end.revision, sub: end.sub, key: nextKey };
  }
}

function isBefore(a: RevisionPoint, b: RevisionPoint): boolean {
  return a.revision < b.revision || (a.revision === b.revision && a.sub < b.sub);
}
