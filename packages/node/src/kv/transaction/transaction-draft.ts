import { countWhile } from "@quorate/wire";
import type { KeyRange, KeyRecord, LeaseId, PutOperation } from "@quorate/wire";
import type { Steps } from "../../ports/work.ts";
import { compareBytes } from "../primitives/compare-bytes.ts";
import { isInRange, type VersionVisitor } from "../mvcc/key-range.ts";
import type { KvState } from "../state/kv-state.ts";
import { leaseIdOf } from "../primitives/lease-id.ts";
import type { Pacer } from "../mvcc/pace.ts";
import type { RecordRevisions, SizedSource } from "../mvcc/sort-versions.ts";
import type { RevisionPoint, VersionStore } from "../mvcc/version-store.ts";
import { NO_SLOT } from "../mvcc/version-table.ts";
import { RecordSet } from "./record-set.ts";

const NO_BYTES: Uint8Array = new Uint8Array(0);
/**
 * The estimated CPU cost of handling one record, such as marking it as deleted or finding its
 * lease. Costs are added to the store's `work` counter, from which the `Pacer` decides when to
 * yield to the event loop. See ports/work.ts for the unit.
 */
const WORK_PER_RECORD = 4;
const WORK_PER_INDEXED_PUT = 30;

/** A put that is not in the store yet. */
interface DraftPut {
  readonly operation: PutOperation;
  /**
   * The number that identifies the stored record that this put replaces, or {@link NO_SLOT} if the
   * key is absent. Set by `#updateIndex`.
   */
  replacedRecord: number;
}

/**
 * The store as a transaction sees it: a stored revision, overlaid with the transaction's own
 * writes. The store changes only at {@link commit}, so the transaction can still be refused after
 * its whole reply has been built.
 *
 * A record is one version of a key, and is identified by a number. For a stored record, that number
 * is its slot (position) in the store, from 0 up. {@link NO_SLOT} (-1) means no record. The draft's
 * own puts are numbered -2, -3, and so on.
 *
 * Slow methods are generators (`Steps`), so that they can pause and let the event loop run.
 */
export class TransactionDraft implements SizedSource {
  /**
   * How many keys {@link visit} has scanned, including those that the draft has replaced or
   * deleted.
   */
  scannedKeys = 0;
  readonly #state: KvState;
  readonly #store: VersionStore;
  /**
   * The point in the store's history at which the draft reads. `sub` is the sub-revision: Infinity
   * means after all of the revision's changes.
   */
  readonly #basePoint: RevisionPoint;
  readonly #pacer: Pacer;
  readonly #puts: DraftPut[] = [];
  /**
   * The puts and deletes, in operation order. A delete is stored as its key range, which is scanned
   * again at commit.
   */
  readonly #writes: (DraftPut | KeyRange)[] = [];
  #deletedCount = 0;
  /** Records that the draft has replaced or deleted. */
  readonly #supersededRecords = new RecordSet();
  /**
   * The index of the draft's puts: their record numbers, sorted by key. It is built on the first
   * read, because most transactions only write.
   */
  readonly #sortedPuts: number[] = [];

  /** @param revision The store's revision before the transaction. */
  constructor(state: KvState, revision: number) {
    this.#state = state;
    this.#pacer = state.pacer;
    this.#store = state.versions;
    this.#basePoint = { revision, sub: Infinity };
  }

  get hasWrites(): boolean {
    return this.#writes.length > 0;
  }

  get writeCount(): number {
    return this.#puts.length + this.#deletedCount;
  }

  put(operation: PutOperation): void {
    const put = { operation, replacedRecord: NO_SLOT };
    this.#puts.push(put);
    this.#writes.push(put);
  }

  /**
   * Deletes the keys of a range, and calls `visitor` for each. If `visitor` ends the scan early,
   * the draft must not be committed.
   */
  *delete(range: KeyRange, visitor: VersionVisitor): Steps {
    const deletedCountBefore = this.#deletedCount;
    yield* this.visit(range, 0, (record) => {
      this.#supersededRecords.add(record);
      this.#deletedCount += 1;
      this.#store.work += WORK_PER_RECORD;
      return visitor(record);
    });
    if (this.#deletedCount > deletedCountBefore) this.#writes.push(range);
  }

  /**
   * Looks a key up in the store, without searching the draft's puts. Returns {@link NO_SLOT} if the
   * key is absent, or if the draft has marked its record as replaced or deleted.
   */
  findStored(key: Uint8Array): number {
    const version = this.#store.findAt(key, this.#basePoint);
    return this.#supersededRecords.has(version) ? NO_SLOT : version;
  }

  /**
   * Visits a range in key order, as it was stored at `revision`. If `revision` is 0, visits the
   * current state, including the draft's writes.
   */
  *visit(range: KeyRange, revision: number, visitor: VersionVisitor): Steps<void> {
    const includesDraft = revision === 0;
    const scan = (record: number): boolean => {
      this.scannedKeys += 1;
      return (includesDraft && this.#supersededRecords.has(record)) || visitor(record);
    };
    if (includesDraft && this.#sortedPuts.length < this.#puts.length) yield* this.#updateIndex();
    const draftPuts = includesDraft ? this.#putsInRange(range) : [];
    let nextPutIndex = 0;
    let wantsMore = true;
    yield* this.#pacer.visit(
      range,
      includesDraft ? this.#basePoint : { revision, sub: Infinity },
      (stored) => {
        for (
          let put = draftPuts[nextPutIndex];
          wantsMore && put !== undefined;
          put = draftPuts[nextPutIndex]
        ) {
          const order = compareBytes(this.keyOf(put), this.keyOf(stored));
          if (order > 0) break;
          nextPutIndex += 1;
          wantsMore = scan(put);
          if (order === 0) return wantsMore;
        }
        wantsMore &&= scan(stored);
        return wantsMore;
      },
    );
    this.#store.work += WORK_PER_RECORD * draftPuts.length;
    if (wantsMore) draftPuts.slice(nextPutIndex).every(scan);
  }

  /** The net number of keys that the draft attaches to each lease. */
  *keysAddedToLeases(): Steps<ReadonlyMap<LeaseId | null, number>> {
    yield* this.#updateIndex();
    const added = new Map<LeaseId | null, number>();
    const adjustLeaseCount = (record: number, change: number): void => {
      const lease = this.#leaseOf(record);
      added.set(lease, (added.get(lease) ?? 0) + change);
    };
    for (const record of this.#sortedPuts) adjustLeaseCount(record, 1);
    for (const record of this.#supersededRecords) {
      adjustLeaseCount(record, -1);
      this.#store.work += WORK_PER_RECORD;
      if (this.#pacer.shouldYield) yield;
    }
    return added;
  }

  /** Writes the draft to the store as the next revision. */
  *commit(): Steps {
    const revision = this.#basePoint.revision + 1;
    let sub = 0;
    for (const write of this.#writes) {
      if (this.#pacer.shouldYield) yield;
      if (!("operation" in write)) {
        // This write is a delete, so scan its range again. The transaction's earlier writes are in
        // the store by now, so the scan finds the same keys as the draft's `delete` did.
        yield* this.#pacer.visit(write, { revision, sub: Infinity }, (version) => {
          this.#state.delete(version, { revision, sub: sub++ });
          return true;
        });
        continue;
      }
      commitPut(this.#state, write.operation, { revision, sub: sub++ });
    }
  }

  keyOf(record: number): Uint8Array {
    return record > NO_SLOT ? this.#store.keyOf(record) : this.#putOf(record).operation.key;
  }

  /** The record's value, without copying it. */
  viewOf(record: number): Uint8Array {
    if (record > NO_SLOT) return this.#store.viewOf(record);
    const { operation, replacedRecord } = this.#putOf(record);
    return operation.ignoreValue && replacedRecord !== NO_SLOT
      ? this.viewOf(replacedRecord)
      : operation.value;
  }

  /** The size of the record's key and value, in bytes. */
  bytesOf(record: number): number {
    if (record > NO_SLOT) return this.#store.bytesOf(record);
    return this.keyOf(record).length + this.viewOf(record).length;
  }

  fieldsOf(record: number): RecordRevisions {
    if (record > NO_SLOT) return this.#store.fieldsOf(record);
    const { replacedRecord } = this.#putOf(record);
    const modRevision = this.#basePoint.revision + 1;
    if (replacedRecord === NO_SLOT) return { createRevision: modRevision, modRevision, version: 1 };
    const { createRevision, version } = this.#store.fieldsOf(replacedRecord);
    return { createRevision, modRevision, version: version + 1 };
  }

  /** The record for a reply. Later changes to the store do not affect it. */
  recordOf(record: number, isValueWanted: boolean): KeyRecord {
    if (record > NO_SLOT) return this.#store.recordOf(record, isValueWanted);
    const key = new Uint8Array(this.keyOf(record));
    const value = isValueWanted ? new Uint8Array(this.viewOf(record)) : NO_BYTES;
    return { key, ...this.fieldsOf(record), value, lease: this.#leaseOf(record) };
  }

  #leaseOf(record: number): LeaseId | null {
    if (record > NO_SLOT) return leaseIdOf(this.#store.fieldsOf(record));
    const { operation, replacedRecord } = this.#putOf(record);
    if (operation.ignoreLease && replacedRecord !== NO_SLOT) return this.#leaseOf(replacedRecord);
    // The leader dates a retry's TTL anew, but the reply must show the time that was stored.
    const original = operation.lease === null ? NO_SLOT : this.#findOriginalPut(operation.key);
    return original === NO_SLOT ? operation.lease : this.#leaseOf(original);
  }

  /** In a retry, the record that the first execution wrote for `key`. Otherwise {@link NO_SLOT}. */
  #findOriginalPut(key: Uint8Array): number {
    const store = this.#store;
    const revision = this.#basePoint.revision + 1;
    const slot = revision <= this.#state.revision ? store.slotOf(key) : NO_SLOT;
    if (slot === NO_SLOT) return NO_SLOT;
    const last = store.versionOrDeletionAt(slot, { revision, sub: Infinity });
    // A later step of the transaction may have deleted the key again.
    const put = last !== NO_SLOT && store.isDeletion(last) ? store.olderOf(last) : last;
    return put !== NO_SLOT && store.modRevisionOf(put) === revision ? put : NO_SLOT;
  }

  #putOf(record: number): DraftPut {
    const put = this.#puts[NO_SLOT - 1 - record];
    if (put === undefined) throw new RangeError(`the draft has no record ${record}`);
    return put;
  }

  #putsInRange(range: KeyRange): number[] {
    const from = this.#countPutsBelow(range.key);
    let end = from;
    for (let put = this.#sortedPuts[end]; put !== undefined; put = this.#sortedPuts[++end]) {
      if (!isInRange(range, this.keyOf(put))) break;
    }
    return this.#sortedPuts.slice(from, end);
  }

  /**
   * Adds the new puts to the index. Every delete calls this through {@link visit}, so a put is
   * always indexed before a later delete runs.
   */
  *#updateIndex(): Steps {
    for (let at = this.#sortedPuts.length; at < this.#puts.length; at++) {
      const record = NO_SLOT - 1 - at;
      const put = this.#putOf(record);
      const { key } = put.operation;
      put.replacedRecord = this.findStored(key);
      if (put.replacedRecord !== NO_SLOT) this.#supersededRecords.add(put.replacedRecord);
      this.#sortedPuts.splice(this.#countPutsBelow(key), 0, record);
      this.#store.work += WORK_PER_INDEXED_PUT;
      if (this.#pacer.shouldYield) yield;
    }
  }

  #countPutsBelow(key: Uint8Array): number {
    return countWhile(this.#sortedPuts, (record) => compareBytes(this.keyOf(record), key) < 0);
  }
}

/**
 * Writes a put to the store. With `ignoreValue` or `ignoreLease`, the key keeps its current value
 * or lease.
 */
export function commitPut(
  state: KvState,
  put: PutOperation,
  { revision, sub }: RevisionPoint,
): void {
  const store = state.versions;
  const { key, ignoreValue, ignoreLease } = put;
  const currentVersion = ignoreValue || ignoreLease ? store.find(key) : NO_SLOT;
  let { value, lease } = put;
  if (ignoreValue && currentVersion !== NO_SLOT) value = store.valueOf(currentVersion);
  if (ignoreLease && currentVersion !== NO_SLOT) lease = leaseIdOf(store.fieldsOf(currentVersion));
  state.put(key, value, { revision, sub, lease });
}
