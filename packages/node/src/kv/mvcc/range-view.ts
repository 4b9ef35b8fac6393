import type { Compare, RangeSelection } from "@quorate/wire";
import type { Steps } from "../../ports/work.ts";
import type { StoreRefusal } from "../commands/kv-result.ts";
import { selectPart, type SelectedPart } from "./range-reader.ts";
import { WorkCounter, RangeScan, scanCompare } from "./range-scan.ts";
import { checkRevision } from "./revision-check.ts";
import { type PinningReader, VERSION_OVERHEAD_BYTES } from "./version-pins.ts";
import type { VersionStore } from "./version-store.ts";

/**
 * The CPU cost of freeing one version of a key, where scanning one key costs 1. It is high because
 * freeing may relocate other versions.
 */
const FREE_VERSION_COST = 8;
const UNPIN_VERSION_COST = 1 / 8;
/**
 * A {@link RangeView} keeps old versions of keys in memory while it reads. Those versions may fill
 * at most this fraction of the store's free space, which is the quota minus the size of the current
 * keys and values.
 */
const HISTORY_MAX_SHARE = 3 / 4;
/**
 * How much of the quota must stay free while a view waits for its client. The old versions kept for
 * a view count against the quota, and the store refuses a write that would exceed it. This headroom
 * is more than the largest write, so a waiting view causes no such refusal.
 */
const WRITE_HEADROOM_BYTES = 8 * 1024 * 1024;

/** Reads the versions that a view has selected. */
export type ViewRecords = Pick<
  VersionStore,
  "recordOf" | "fieldsOf" | "keyOf" | "viewOf" | "keyBytesOf" | "bytesOf"
>;

/** These callbacks run while an entry is being applied, so they must not use the store. */
export interface ViewListener {
  /** The size of the compacted versions that the store keeps for this view has changed. */
  onRetained(bytes: number): void;
  /** Called when the view becomes invalid. {@link RangeView.loss} has the reason. */
  onLost(): void;
}

/**
 * A consistent view of key ranges, which can be read while newer entries are applied. The view pins
 * the versions of keys that it selects: they stay in memory even if they are compacted.
 *
 * Run `add`, `count`, `select` and `pin` in this order, but stop if {@link loss} is set. Always
 * finish with `close`.
 */
export class RangeView implements PinningReader {
  /** The store's revision when the view was opened. */
  readonly revision: number;
  oldestRevision: number;
  ranges: readonly RangeScan[] = [];
  readonly effort: WorkCounter = new WorkCounter();
  pinnedBytes = 0;
  storeMaxBytes = 0;
  isWaiting = false;
  /**
   * Why the view was invalidated, or null: its revision was compacted before its versions were
   * pinned, or a snapshot replaced the store.
   */
  loss: "compacted" | "replaced" | null = null;
  readonly #store: VersionStore;
  readonly #listener: ViewListener;
  #pinnedCount = 0;
  /** The first version that is still pinned is `ranges[#nextRange].versions[#nextVersionIndex]`. */
  #nextRange = 0;
  #nextVersionIndex = 0;
  #retainedBytes = 0;

  constructor(store: VersionStore, revision: number, listener: ViewListener) {
    this.revision = revision;
    this.oldestRevision = revision;
    this.#store = store;
    this.#listener = listener;
    store.pins.beginScan(this);
  }

  get records(): ViewRecords {
    return this.#store;
  }

  /**
   * Limits how large the store may grow because of this view. While a view scans, the store
   * postpones freeing compacted versions, and so it grows. The limit leaves part of the quota free
   * for writes.
   */
  holdWithin(quotaBytes: number): void {
    const { payloadBytes } = this.#store;
    this.storeMaxBytes = payloadBytes + HISTORY_MAX_SHARE * (quotaBytes - payloadBytes);
  }

  /**
   * Marks the view as waiting for its client. From now on, the store postpones freeing compacted
   * versions for this view only while `WRITE_HEADROOM_BYTES` of the quota stay free.
   */
  yieldToWrites(quotaBytes: number): void {
    this.isWaiting = true;
    this.storeMaxBytes = Math.min(this.storeMaxBytes, quotaBytes - WRITE_HEADROOM_BYTES);
  }

  /** The number of keys in the store now, not at the view's revision. */
  get keyCount(): number {
    return this.#store.keyCount;
  }

  /** Evaluates one condition of a transaction at the view's revision. Call it before {@link pin}. */
  holds(compare: Compare): Steps<boolean> {
    return scanCompare(this.#store, compare, this.revision, this.effort);
  }

  /**
   * Sets the ranges to read. Call it only once. Returns a refusal if a range's revision cannot be
   * read.
   * @param earlier Another view, still open and not yet pinned. The revisions that it keeps in
   * memory are readable even if they have been compacted.
   */
  add(selections: readonly RangeSelection[], earlier?: RangeView): StoreRefusal | null {
    const state = { revision: this.revision, versions: this.#store };
    const oldestRetainedRevision = earlier?.loss === null ? earlier.oldestRevision : Infinity;
    for (const { revision } of selections) {
      if (revision >= oldestRetainedRevision && revision <= this.revision) continue;
      const refusal = checkRevision(state, revision);
      if (refusal !== null) return refusal;
    }
    this.ranges = selections.map((selection) => {
      const revision = selection.revision === 0 ? this.revision : selection.revision;
      this.oldestRevision = Math.min(this.oldestRevision, revision);
      return new RangeScan(this.#store, selection, revision, this.effort);
    });
    return null;
  }

  /**
   * Reads the next part of a range, as of `oldestRevision`. `rest` selects the keys that have not
   * been read yet. Use this method instead of `count`, `select` and `pin` to read a range in parts.
   */
  readPart(rest: RangeSelection): SelectedPart {
    return selectPart(this.#store, rest, this.oldestRevision);
  }

  /** Counts the keys of each range. Returns how many bytes of memory {@link select} will need. */
  *count(): Steps<number> {
    for (const range of this.ranges) yield* range.countKeys();
    return this.ranges.reduce((sum, { neededBytes }) => sum + neededBytes, 0);
  }

  *select(): Steps {
    for (const range of this.ranges) yield* range.select();
  }

  /**
   * Pins the selected versions, so that each stays in memory until {@link advance} unpins it.
   * Returns, for each range, the sum of `sizeOf` over its versions.
   */
  *pin(sizeOf: (version: number, keysOnly: boolean) => number): Steps<number[]> {
    const store = this.#store;
    const sums: number[] = [];
    for (const range of this.ranges) {
      let sum = 0;
      for (const version of range.versions) {
        store.pins.pin(version);
        this.#pinnedCount += 1;
        this.pinnedBytes += VERSION_OVERHEAD_BYTES + store.bytesOf(version);
        sum += sizeOf(version, range.selection.keysOnly);
        if (this.effort.add(1)) yield;
      }
      sums.push(sum);
    }
    store.pins.endScan(this);
    return sums;
  }

  /** Unpins the next version, in the order of the reply. */
  advance(): void {
    while (this.#nextVersionIndex === this.ranges[this.#nextRange]?.versions.length) {
      this.#nextRange += 1;
      this.#nextVersionIndex = 0;
    }
    const version = this.ranges[this.#nextRange]?.versions[this.#nextVersionIndex++] ?? 0;
    this.#pinnedCount -= 1;
    this.pinnedBytes -= VERSION_OVERHEAD_BYTES + this.#store.bytesOf(version);
    this.effort.total += this.#store.pins.unpin(version) ? FREE_VERSION_COST : UNPIN_VERSION_COST;
  }

  /** Call when the client has read a part of the reply. */
  noteProgress(): void {
    this.#store.pins.noteProgress(this);
  }

  *close(): Steps {
    const { pins } = this.#store;
    pins.endScan(this);
    while (this.#pinnedCount > 0 && this.loss !== "replaced") {
      this.advance();
      if (this.effort.add(0)) yield;
    }
    pins.removeReader(this);
    this.charge(0);
  }

  /**
   * Records how many bytes of compacted versions the store keeps for this view, and reports a
   * change to the listener.
   */
  charge(bytes: number): void {
    if (bytes === this.#retainedBytes) return;
    this.#retainedBytes = bytes;
    this.#listener.onRetained(bytes);
  }

  /** Invalidates the view, and tells the listener. */
  lose(reason: "compacted" | "replaced"): void {
    this.loss = reason;
    this.#store.pins.endScan(this);
    this.#listener.onLost();
  }
}
