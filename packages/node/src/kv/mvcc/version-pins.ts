const PIN_COUNT_CHUNK_BITS = 12;
/**
 * A version is one value in a key's history. Its pin count is the number of pins by which readers
 * keep it in memory. This flag is added to the count once compaction has removed the version from
 * the history.
 */
const DROPPED_FROM_HISTORY_FLAG = 0x80_00_00_00;
/** The memory overhead of a version, besides its key and value. */
export const VERSION_OVERHEAD_BYTES = 88;
/**
 * After a compaction, a background task (the sweep) frees the compacted versions. The sweep waits
 * for readers that are still scanning those versions. A scan may be aborted once the history has
 * grown by this many bytes since the scan began.
 */
const SCAN_HISTORY_GROWTH_MAX_BYTES: number = 8 * 1024 * 1024;
/**
 * Compacted versions that are still pinned count against their readers' memory budgets. These
 * charges are recalculated whenever the total size of such versions has changed by this much.
 */
const CHARGE_STEP_BYTES = 64 * 1024;

/**
 * The store's interface to a reader that pins versions. A pinned version stays in memory even if it
 * is compacted.
 */
export interface PinningReader {
  /** The oldest revision that the reader needs. */
  readonly oldestRevision: number;
  /**
   * While the store, including its history, is no larger than this, the reader's scan is never
   * aborted to free memory. `SCAN_HISTORY_GROWTH_MAX_BYTES` applies only above this size.
   */
  readonly storeMaxBytes: number;
  /**
   * Whether the reader is blocked on its client. A blocked reader that holds up the sweep is
   * aborted as soon as the store exceeds `storeMaxBytes`.
   */
  readonly isWaiting: boolean;
  /** The size of the versions that it has pinned. */
  readonly pinnedBytes: number;
  /** Sets how many bytes of compacted but still pinned versions are charged to this reader. */
  charge(bytes: number): void;
  /** Notifies the reader that its revision can no longer be read. */
  lose(reason: "compacted" | "replaced"): void;
}

interface PinnedStore {
  readonly compactRevision: number;
  /** The total size of all versions ever overwritten or deleted, including those already freed. */
  readonly supersededBytes: number;
  /** The total size of the current keys and values. */
  readonly payloadBytes: number;
  /** The total size of the overwritten or deleted versions that are not freed yet. */
  readonly oldVersionBytes: number;
  /** The store's list of changes. `end` grows by one with each change. */
  readonly changes: { readonly end: number };
  bytesOf(version: number): number;
}

/**
 * Keeps compacted key versions in memory while a reply that contains them is being sent.
 *
 * A reader first scans the store to select versions. Scanning takes only CPU time, so the sweep
 * waits for the scan before it frees anything that the reader needs. The reader then pins the
 * selected versions, and the sweep continues. A pinned version that is compacted leaves the
 * history, and no longer counts against the store's quota. Its memory is freed once it has been
 * sent.
 */
export class VersionPins {
  /** The number of versions that are compacted but still pinned. */
  compactedPinnedCount = 0;
  readonly #store: PinnedStore;
  readonly #free: (version: number) => void;
  /** Pin counts by version, in chunks that are allocated at first use. */
  readonly #pinCounts: (Uint32Array | undefined)[] = [];
  /** The readers, ordered by when they last made progress, least recent first. */
  readonly #readers = new Set<PinningReader>();
  /**
   * The readers that are still scanning, with the store's `supersededBytes` and `changes.end` when
   * each scan began.
   */
  readonly #scans = new Map<
    PinningReader,
    { readonly supersededBytes: number; readonly changesEnd: number }
  >();
  /** The total size of the versions that are compacted but still pinned. */
  #compactedPinnedBytes = 0;
  #chargedBytes = 0;

  constructor(store: PinnedStore, free: (version: number) => void) {
    this.#store = store;
    this.#free = free;
  }

  beginScan(reader: PinningReader): void {
    this.#readers.add(reader);
    const { supersededBytes, changes } = this.#store;
    this.#scans.set(reader, { supersededBytes, changesEnd: changes.end });
  }

  endScan(reader: PinningReader): void {
    this.#scans.delete(reader);
  }

  noteProgress(reader: PinningReader): void {
    if (this.#readers.delete(reader)) this.#readers.add(reader);
    this.updateCharges();
  }

  /** Call once `reader` has no pins left. */
  removeReader(reader: PinningReader): void {
    this.#readers.delete(reader);
    if (this.#chargedBytes > 0) this.#chargeReaders();
  }

  /** Invalidates all readers. Call when a snapshot replaces the store. */
  invalidateAllReaders(): void {
    for (const reader of this.#readers) reader.lose("replaced");
    this.#pinCounts.length = 0;
  }

  pin(version: number): void {
    const counts = (this.#pinCounts[version >>> PIN_COUNT_CHUNK_BITS] ??= new Uint32Array(
      1 << PIN_COUNT_CHUNK_BITS,
    ));
    const indexInChunk = version % counts.length;
    counts[indexInChunk] = (counts[indexInChunk] ?? 0) + 1;
  }

  /** Releases one pin. Returns true if the version was freed as a result. */
  unpin(version: number): boolean {
    const counts = this.#pinCounts[version >>> PIN_COUNT_CHUNK_BITS] as Uint32Array;
    const indexInChunk = version % counts.length;
    const count = (counts[indexInChunk] ?? 0) - 1;
    counts[indexInChunk] = count === DROPPED_FROM_HISTORY_FLAG ? 0 : count;
    if (count !== DROPPED_FROM_HISTORY_FLAG) return false;
    this.compactedPinnedCount -= 1;
    this.#compactedPinnedBytes -= VERSION_OVERHEAD_BYTES + this.#store.bytesOf(version);
    this.#free(version);
    return true;
  }

  /** Frees a version that has left the history: now, or when its last pin is released. */
  freeWhenUnpinned(version: number): void {
    const counts = this.#pinCounts[version >>> PIN_COUNT_CHUNK_BITS];
    const indexInChunk = version % (1 << PIN_COUNT_CHUNK_BITS);
    const count = counts?.[indexInChunk] ?? 0;
    if (counts === undefined || count === 0) return this.#free(version);
    counts[indexInChunk] = count + DROPPED_FROM_HISTORY_FLAG;
    this.compactedPinnedCount += 1;
    this.#compactedPinnedBytes += VERSION_OVERHEAD_BYTES + this.#store.bytesOf(version);
  }

  /**
   * Returns the revision up to which the sweep may go: it may free the versions that were
   * superseded before that revision. Invalidates scans that have delayed the sweep too much.
   */
  sweepLimitRevision(): number {
    const { compactRevision, supersededBytes } = this.#store;
    let limit = compactRevision;
    if (this.#scans.size === 0) return limit;
    const storeBytes = this.#store.payloadBytes + this.#store.oldVersionBytes;
    for (const [scanningReader, atScanStart] of this.#scans) {
      if (scanningReader.oldestRevision + 1 >= compactRevision) continue;
      // Add the per-version overhead. The quota ignores it, but it is most of the memory if keys
      // and values are small.
      const overheadBytes =
        VERSION_OVERHEAD_BYTES * (this.#store.changes.end - atScanStart.changesEnd);
      const grownBytes = supersededBytes - atScanStart.supersededBytes + overheadBytes;
      const isBlockedOrTooSlow =
        scanningReader.isWaiting || grownBytes > SCAN_HISTORY_GROWTH_MAX_BYTES;
      if (isBlockedOrTooSlow && storeBytes + overheadBytes > scanningReader.storeMaxBytes) {
        scanningReader.lose("compacted");
      } else limit = Math.min(limit, scanningReader.oldestRevision + 1);
    }
    return limit;
  }

  /** Updates the memory charged to readers. Call after versions were dropped or unpinned. */
  updateCharges(): void {
    const changedBytes = Math.abs(this.#compactedPinnedBytes - this.#chargedBytes);
    if (changedBytes >= CHARGE_STEP_BYTES) this.#chargeReaders();
  }

  /**
   * Divides the memory of compacted, pinned versions among the readers. Several readers may pin the
   * same version, but each byte is charged only once. Only readers of a compacted revision are
   * charged, starting with the one that has gone longest without progress.
   */
  #chargeReaders(): void {
    let unchargedBytes = this.#compactedPinnedBytes;
    this.#chargedBytes = unchargedBytes;
    for (const reader of this.#readers) {
      const isCompacted = reader.oldestRevision < this.#store.compactRevision;
      const bytes = isCompacted ? Math.min(unchargedBytes, reader.pinnedBytes) : 0;
      unchargedBytes -= bytes;
      reader.charge(bytes);
    }
  }
}
