import type { KvStateMachine } from "../../kv/kv-state-machine.ts";
import { PAIR_HEADER_BYTES } from "../../kv/memory/value-slabs.ts";
import { NO_SLOT } from "../../kv/mvcc/version-table.ts";
import { LEASE_RECORD_BYTES, STAMPED_ROW_BYTES } from "../../kv/encoding/snapshot-format.ts";

/**
 * The bytes that a snapshot needs for each version of a key, besides the key and value themselves:
 * a row of metadata, and a header with their lengths.
 */
const ROW_OVERHEAD_BYTES = STAMPED_ROW_BYTES + PAIR_HEADER_BYTES;
/** How many key changes one call of `countNextBatch` examines. That takes a few milliseconds. */
const CHANGES_PER_BATCH = 32_768;

/**
 * Estimates the size of the next snapshot from the store's running byte totals.
 * The totals need one correction. If a key was overwritten or deleted exactly at the oldest
 * readable revision (`compactRevision`), the store keeps its previous value, but a snapshot omits
 * it. After a large delete and a compaction, such values are nearly all of the store's size. So
 * this class adds up their sizes, a batch at a time, and subtracts the sum.
 */
export class SnapshotSize {
  readonly #store: KvStateMachine;
  /**
   * The store's `oldVersions` and `compactRevision` when counting began. If either has changed
   * since, the byte counts below are outdated. Installing a snapshot replaces `oldVersions`, so the
   * reference is weak to let the replaced object be freed.
   */
  #countedFor: { readonly versions: WeakRef<object>; readonly revision: number } | null = null;
  #nextChange = 0;
  #previousValueBytes = 0;
  #tombstoneBytes = 0;

  constructor(store: KvStateMachine) {
    this.#store = store;
  }

  get bytes(): number {
    const { payloadBytes, keyCount, leaseCount, applicationBytes, oldVersions } = this.#store;
    const rowBytes = (keyCount + oldVersions.oldVersionCount) * ROW_OVERHEAD_BYTES;
    const keyValueBytes = payloadBytes + oldVersions.oldVersionBytes;
    const allBytes = rowBytes + keyValueBytes + leaseCount * LEASE_RECORD_BYTES + applicationBytes;
    return allBytes + this.#store.replyBytes - this.#zeroIfOutdated(this.#previousValueBytes);
  }

  /**
   * The estimate without the tombstones of the oldest revision, for deciding whether to refuse
   * writes. Those tombstones can be compacted only after another write, so counting them could
   * block the very write that frees them.
   */
  get bytesWithoutOldestTombstones(): number {
    return this.bytes - this.#zeroIfOutdated(this.#tombstoneBytes);
  }

  /** Whether the estimate is about to fall, because compacted history is being freed. */
  get isShrinking(): boolean {
    return this.#store.isFreeing;
  }

  /**
   * Adds the next batch of the oldest revision's changes to the byte counts. Returns whether more
   * remain.
   */
  countNextBatch(): boolean {
    if (this.#store.isLoading) return false;
    const { oldVersions: versions, compactRevision: revision } = this.#store;
    const { changes } = versions;
    if (!this.#areCountsCurrent) {
      this.#countedFor = { versions: new WeakRef(versions), revision };
      this.#nextChange = changes.placeOf(revision);
      this.#previousValueBytes = 0;
      this.#tombstoneBytes = 0;
    }
    const end = changes.placeOf(revision + 1);
    for (
      const batchEnd = Math.min(end, this.#nextChange + CHANGES_PER_BATCH);
      this.#nextChange < batchEnd;
      this.#nextChange++
    ) {
      const version = changes.versionAt(this.#nextChange);
      if (versions.isDeletion(version)) {
        this.#tombstoneBytes += versions.bytesOf(version) + ROW_OVERHEAD_BYTES;
      }
      const older = versions.olderOf(version);
      if (older === NO_SLOT || versions.isDeletion(older)) continue;
      this.#previousValueBytes += versions.bytesOf(older) + ROW_OVERHEAD_BYTES;
    }
    return this.#nextChange < end;
  }

  /**
   * Returns `countedBytes`, or 0 if the count is outdated. This method is called very often, and
   * `#areCountsCurrent` is slow because it reads a weak reference. So the cheap comparison with 0
   * comes first.
   */
  #zeroIfOutdated(countedBytes: number): number {
    return countedBytes > 0 && this.#areCountsCurrent ? countedBytes : 0;
  }

  get #areCountsCurrent(): boolean {
    const { oldVersions, compactRevision } = this.#store;
    return (
      this.#countedFor?.revision === compactRevision &&
      this.#countedFor.versions.deref() === oldVersions
    );
  }
}
