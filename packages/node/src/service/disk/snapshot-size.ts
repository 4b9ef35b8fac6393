import type { KvStateMachine } from "../../kv/kv-state-machine.ts";
import { PAIR_HEADER_BYTES } from "../../kv/memory/value-slabs.ts";
import { NO_SLOT } from "../../kv/mvcc/version-table.ts";
import { LEASE_RECORD_BYTES, STAMPED_ROW_BYTES } from "../../kv/encoding/snapshot-format.ts";

const ROW_OVERHEAD_BYTES = STAMPED_ROW_BYTES + PAIR_HEADER_BYTES;
/** The number of changes that one `advance` call counts, which takes a few milliseconds. */
const CHANGES_PER_STEP = 32_768;

/**
 * Estimates the size of the next snapshot from the store's totals. The compaction revision is the
 * oldest readable one. If a key was overwritten or deleted exactly at that revision, the totals
 * include its previous value, but a snapshot does not. After a large delete and a compaction, such
 * values are nearly all of the store's size. So this class counts them, and subtracts them.
 */
export class SnapshotSize {
  readonly #store: KvStateMachine;
  /**
   * The state and revision that the counts belong to. The reference is weak, because a snapshot may
   * replace the store's state.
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

  /** Counts some changes of the oldest revision. Returns whether more remain. */
  advance(): boolean {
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
      const stepEnd = Math.min(end, this.#nextChange + CHANGES_PER_STEP);
      this.#nextChange < stepEnd;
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
   * Returns `countedBytes`, or 0 if the count is outdated. Checks for 0 first, because this runs on
   * every step, and dereferencing a weak reference is slow.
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
