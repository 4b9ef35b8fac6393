import type {
  Compare,
  KeyRange,
  LeaseId,
  Operation,
  RangeSelection,
  SessionOperation,
  Transaction,
} from "@quorate/wire";
import { LIMITS, VALUE_MAX_BYTES } from "@quorate/wire";
import { hasFeature } from "./primitives/features.ts";
import type { KvState } from "./state/kv-state.ts";
import { type RangeSizeBounds, LEAF_MAX_KEYS } from "./mvcc/key-order.ts";
import { endOf, isOneKey, WORK_PER_LEAF, visitRangeUntilWorkLimit } from "./mvcc/key-range.ts";
import { VERSIONS_PER_SHORTCUT } from "./mvcc/version-shortcuts.ts";
import { NO_SLOT } from "./mvcc/version-table.ts";
import { findEvaluationPoint } from "./store-change.ts";
import { LEGACY_LIMITS, UNCHARGED_FULL_SCANS } from "./transaction/transaction-limits.ts";

/*
 * CPU costs, in work units. One unit is about 50 ns (see ports/work.ts). `WORK_PER_STEP` is the
 * fixed cost of each condition or operation in a transaction.
 */
const WORK_PER_STEP = 100;
/**
 * The cost per live key in a range: visiting it and the deleted keys around it, and sorting it by
 * revision.
 */
const WORK_PER_SCANNED_KEY = 10;
const WORK_PER_KEY_DELETION = 60;
const COMPARED_BYTES_PER_WORK_UNIT = 512;
/**
 * Bytes per work unit for a put with `ignoreValue`, which copies the current value. The copy is
 * deliberately estimated at 20 times its real cost, because it runs while the store is being
 * changed, when the node cannot yield to the event loop.
 */
const COPIED_BYTES_PER_WORK_UNIT = 4;

const SINGLE_KEY_SIZE_BOUNDS: RangeSizeBounds = { leaves: 0, slotCount: 1, liveKeyCount: 1 };
const ALL_KEYS: KeyRange = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

/**
 * Estimates an upper bound on the CPU work of applying one write to the current store. The leader
 * uses the estimate to decide whether a write is too expensive. The estimate is not part of the
 * replicated state. It omits one-time costs whose results are cached: the first scan of a deleted
 * key, and the first walk through a key's history.
 *
 * It misses keys that the entries just ahead create and delete, so thousands of conditions over those
 * can take seconds. A retry rebuilds its reply at the original revision, so it can exceed the limit
 * although the first attempt did not. Its outcome is then `unknown`.
 */
export class WorkEstimate {
  readonly #state: KvState;
  /**
   * To estimate a sort by value, this class scans keys and measures their values. That scan stops
   * when the store's work counter (`versions.work`) reaches this limit.
   */
  readonly #workCounterLimit: number;
  /** The revision that the transaction starts from. */
  #revision = 0;
  /*
   * How many more keys the transaction may scan, and how many more it may delete. The store stops a
   * transaction at these limits, so the estimate need not count keys beyond them.
   */
  #scannableKeysLeft: number = LIMITS.scannedKeys.value;
  #deletesLeft: number;
  /**
   * The total per-key cost of the scans that are subject to the limit on scanned keys. It is summed
   * over the whole transaction, not per branch.
   */
  #scannedKeyWork = 0;
  #writtenBytes = 0;
  /**
   * Whether the store has the feature `largeRevisions`. With that feature, conditions and deletes
   * may cover any number of keys.
   */
  readonly #allowsLargeDeletes: boolean;
  #deleteWork = 0;
  /**
   * The total cost of the range scans for conditions and deletes. It stays 0 unless
   * `#allowsLargeDeletes` exempts those scans from the limit on scanned keys.
   */
  #unlimitedScanWork = 0;

  /**
   * `measurementBudget` is the work that the estimate itself may spend on scanning keys to measure
   * their values.
   */
  constructor(state: KvState, measurementBudget: number) {
    this.#state = state;
    this.#workCounterLimit = state.versions.work + measurementBudget;
    this.#allowsLargeDeletes = hasFeature(state, "largeRevisions");
    this.#deletesLeft = this.#allowsLargeDeletes
      ? state.versions.keyCount
      : LEGACY_LIMITS.deletedKeys;
  }

  /**
   * The part of the estimate that the leader ignores when it decides whether a write is too
   * expensive. All deletions are exempt. So are the scans for conditions and deletes, up to the
   * cost of scanning the whole store `UNCHARGED_FULL_SCANS` times. A client can therefore compare
   * and delete a range of any size.
   */
  get exemptWork(): number {
    if (this.#unlimitedScanWork === 0) return 0;
    const storeSizeBounds = this.#sizeBoundsOf(ALL_KEYS);
    const scanWork =
      UNCHARGED_FULL_SCANS * this.#costOfScan(storeSizeBounds, this.#revision, Infinity).work;
    return this.#deleteWork + Math.min(this.#unlimitedScanWork, scanWork);
  }

  ofTransaction(transaction: Transaction, session: SessionOperation | null): number {
    const start = findEvaluationPoint(this.#state, session, 0);
    if (start === null) return 0;
    this.#revision = start.revision;
    const work = this.#costOfTransaction(transaction);
    return Math.ceil(work + this.#scannedKeyWork + this.#deleteWork);
  }

  ofRevocation(id: LeaseId): number {
    return (WORK_PER_SCANNED_KEY + WORK_PER_KEY_DELETION) * this.#state.leases.keySlotsOf(id).size;
  }

  #costOfTransaction({ compare, success, failure }: Transaction): number {
    let work = WORK_PER_STEP * (compare.length + success.length + failure.length);
    for (const condition of compare) work += this.#costOfCompare(condition);
    return work + Math.max(this.#costOfBranch(success), this.#costOfBranch(failure));
  }

  #costOfBranch(operations: readonly Operation[]): number {
    let work = 0;
    for (const step of operations) {
      if (step.kind === "txn") work += this.#costOfTransaction(step);
      else if (step.kind === "put") work += this.#costOfPut(step);
      else if (step.kind === "range") work += this.#costOfRange(step);
      else work += this.#costOfDelete(step);
    }
    return work;
  }

  #costOfCompare(compare: Compare): number {
    const sizeBounds = this.#sizeBoundsOf(compare);
    const bytes = compare.target === "value" ? sizeBounds.slotCount * compare.operand.length : 0;
    const compareWork = Math.min(bytes, this.#storedBytes) / COMPARED_BYTES_PER_WORK_UNIT;
    return this.#costOfCompareOrDeleteScan(compare, sizeBounds) + compareWork;
  }

  #costOfPut({ key, value, ignoreValue }: Extract<Operation, { kind: "put" }>): number {
    const { versions } = this.#state;
    this.#writtenBytes += value.length;
    const currentVersion = ignoreValue ? versions.find(key) : NO_SLOT;
    return currentVersion === NO_SLOT
      ? 0
      : (versions.bytesOf(currentVersion) - key.length) / COPIED_BYTES_PER_WORK_UNIT;
  }

  #costOfDelete(range: KeyRange): number {
    const sizeBounds = this.#sizeBoundsOf(range);
    const deleted = Math.min(sizeBounds.liveKeyCount, this.#deletesLeft);
    this.#deletesLeft -= deleted;
    this.#deleteWork += WORK_PER_KEY_DELETION * deleted;
    return this.#costOfCompareOrDeleteScan(range, sizeBounds);
  }

  /**
   * The cost of scanning for a condition or a delete. With the feature `largeRevisions`, the limit
   * on scanned keys does not stop such a scan.
   */
  #costOfCompareOrDeleteScan(range: KeyRange, sizeBounds: RangeSizeBounds): number {
    if (!this.#allowsLargeDeletes) return this.#costOfLimitedScan(sizeBounds, this.#revision);
    const { work } = this.#costOfScan(sizeBounds, this.#revision, Infinity);
    if (!isOneKey(range)) this.#unlimitedScanWork += work;
    return work;
  }

  #costOfRange(selection: RangeSelection): number {
    const { revision, sortTarget, countOnly } = selection;
    // A compacted revision makes the store refuse the transaction before reading, so do not charge
    // for reading that far back.
    const isReadable = revision > 0 && revision >= this.#state.versions.compactRevision;
    const readRevision = isReadable ? revision : this.#revision;
    const sizeBounds = this.#sizeBoundsOf(selection);
    const sortsByValue = sortTarget === "value" && !countOnly && !isOneKey(selection);
    return (
      this.#costOfLimitedScan(sizeBounds, readRevision) +
      (sortsByValue ? this.#costOfSort(selection, sizeBounds, readRevision) : 0)
    );
  }

  /**
   * Estimates a scan that stops at the limit on scanned keys. Adds the per-key cost to
   * `#scannedKeyWork`, and returns the rest of the cost.
   */
  #costOfLimitedScan(sizeBounds: RangeSizeBounds, revision: number): number {
    const { keys, work } = this.#costOfScan(sizeBounds, revision, this.#scannableKeysLeft);
    this.#scannableKeysLeft -= keys;
    this.#scannedKeyWork += WORK_PER_SCANNED_KEY * keys;
    return work - WORK_PER_SCANNED_KEY * keys;
  }

  /**
   * The cost of scanning a range of the key index. The range spans `leaves` leaf nodes with
   * `slotCount` keys, of which `liveKeyCount` are not deleted. A scan normally skips a leaf's
   * deleted keys all at once. It must examine them one by one in the first and last leaf, and in
   * leaves that have changed since `revision`. For each key, it also steps past the versions newer
   * than `revision`.
   */
  #costOfScan(
    { leaves, slotCount, liveKeyCount }: RangeSizeBounds,
    revision: number,
    keysMax: number,
  ): { keys: number; work: number } {
    const { changes, keyCount } = this.#state.versions;
    const newerChanges =
      revision < this.#state.revision ? changes.end - changes.placeOf(revision + 1) : 0;
    const keys = Math.min(liveKeyCount + newerChanges, slotCount, keyCount + newerChanges, keysMax);
    const examinedSlots = Math.min(slotCount, LEAF_MAX_KEYS * (2 + newerChanges));
    const walkedVersions = Math.min(newerChanges, 2 * VERSIONS_PER_SHORTCUT * slotCount);
    return {
      keys,
      work: WORK_PER_SCANNED_KEY * keys + WORK_PER_LEAF * leaves + examinedSlots + walkedVersions,
    };
  }

  /**
   * The cost of sorting a range by value. Each round of a merge sort compares every byte at most
   * once.
   */
  #costOfSort(selection: RangeSelection, { slotCount }: RangeSizeBounds, revision: number): number {
    const { versions } = this.#state;
    let [count, bytes] = [0, 0];
    const scanBounds = {
      range: selection,
      moment: { revision, sub: Infinity },
      workLimit: this.#workCounterLimit,
    };
    const isMeasured =
      versions.work < this.#workCounterLimit &&
      visitRangeUntilWorkLimit(versions, scanBounds, (version) => {
        bytes += versions.bytesOf(version);
        return ++count <= LIMITS.scannedKeys.value;
      }) === null;
    if (!isMeasured) {
      count = Math.min(slotCount, LIMITS.scannedKeys.value);
      bytes = Math.min(count * VALUE_MAX_BYTES, this.#storedBytes);
    }
    const rounds = Math.log2(
      2 + (selection.limit > 0 ? Math.min(count, 2 * selection.limit) : count),
    );
    return (rounds * (bytes + this.#writtenBytes)) / COMPARED_BYTES_PER_WORK_UNIT;
  }

  #sizeBoundsOf(range: KeyRange): RangeSizeBounds {
    return isOneKey(range)
      ? SINGLE_KEY_SIZE_BOUNDS
      : this.#state.versions.rangeSizeBounds(range.key, endOf(range));
  }

  get #storedBytes(): number {
    const { payloadBytes, oldVersionBytes } = this.#state.versions;
    return payloadBytes + oldVersionBytes;
  }
}
