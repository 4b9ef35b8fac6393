import type { KvStateMachine } from "../../kv/kv-state-machine.ts";
import { PAIR_HEADER_BYTES } from "../../kv/memory/value-slabs.ts";
import { NONE } from "../../kv/mvcc/version-table.ts";
import { LEASE_RECORD_BYTES, STAMPED_ROW_BYTES } from "../../kv/encoding/snapshot-format.ts";

const ROW_BYTES = STAMPED_ROW_BYTES + PAIR_HEADER_BYTES;
/** The number of changes that one `advance` call counts, which takes a few milliseconds. */
const STEP_CHANGES = 32_768;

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
  #replacedBytes = 0;
  #deletionBytes = 0;

  constructor(store: KvStateMachine) {
    this.#store = store;
  }

  get bytes(): number {
    const { payloadBytes, keyCount, leaseCount, applicationBytes, oldVersions } = this.#store;
    const rowBytes = (keyCount + oldVersions.oldVersionCount) * ROW_BYTES;
    const pairBytes = payloadBytes + oldVersions.oldVersionBytes;
    const allBytes = rowBytes + pairBytes + leaseCount * LEASE_RECORD_BYTES + applicationBytes;
    return allBytes + this.#store.replyBytes - this.#ifCurrent(this.#replacedBytes);
  }

  /**
   * The estimate without the tombstones of the oldest revision, for deciding whether to refuse
   * writes. Those tombstones can be compacted only after another write, so counting them could
   * block the very write that frees them.
   */
  get bytesWithoutOldestTombstones(): number {
    return this.bytes - this.#ifCurrent(this.#deletionBytes);
  }

  /** Whether the estimate is about to fall, because compacted history is being freed. */
  get isShrinking(): boolean {
    return this.#store.isFreeing;
  }

  /** Counts some changes of the oldest revision. Returns whether more remain. */
  advance(): boolean {
    const { oldVersions: versions, compactRevision: revision } = this.#store;
    const { changes } = versions;
    if (!this.#isCurrent) {
      this.#countedFor = { versions: new WeakRef(versions), revision };
      this.#nextChange = changes.placeOf(revision);
      this.#replacedBytes = 0;
      this.#deletionBytes = 0;
    }
    const end = changes.placeOf(revision + 1);
    for (
      const stop = Math.min(end, this.#nextChange + STEP_CHANGES);
      this.#nextChange < stop;
      this.#nextChange++
    ) {
      const version = changes.versionAt(this.#nextChange);
      if (versions.isDeletion(version)) {
        this.#deletionBytes += versions.bytesOf(version) + ROW_BYTES;
      }
      const older = versions.olderOf(version);
      if (older === NONE || versions.isDeletion(older)) continue;
      this.#replacedBytes += versions.bytesOf(older) + ROW_BYTES;
    }
    return this.#nextChange < end;
  }

  /**
   * Returns `countedBytes`, or 0 if the count is outdated. Checks for 0 first, because this runs on
   * every step, and dereferencing a weak reference is slow.
   */
  #ifCurrent(countedBytes: number): number {
    return countedBytes > 0 && this.#isCurrent ? countedBytes : 0;
  }

  get #isCurrent(): boolean {
    const { oldVersions, compactRevision } = this.#store;
    return (
      this.#countedFor?.revision === compactRevision &&
      this.#countedFor.versions.deref() === oldVersions
    );
  }
}
