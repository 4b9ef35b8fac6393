const CHUNK_BITS = 12;
/**
 * Flag in a version's pin count, set once compaction has removed the version from the store's
 * history.
 */
const DROPPED = 0x80_00_00_00;
/** The memory overhead of a version, besides its key and value. */
export const VERSION_BYTES = 88;
/**
 * The sweep is the task that frees compacted versions. A reader that is scanning the store may
 * delay the sweep until the history has grown by this many bytes since the scan began.
 */
const SCAN_SUPERSEDED_MAX_BYTES: number = 8 * 1024 * 1024;
/**
 * Readers are charged for compacted versions that their pins keep in memory. The charges are
 * updated whenever that memory has changed by this much.
 */
const CHARGE_STEP_BYTES = 64 * 1024;

/**
 * A reader that pins versions, as the store sees it. A pinned version stays in memory even if it is
 * compacted.
 */
export interface PinHolder {
  /** The oldest revision that it reads. */
  readonly oldestRevision: number;
  /**
   * A second allowance for delaying the sweep. After using up `SCAN_SUPERSEDED_MAX_BYTES`, this
   * reader may still delay it as long as the store, including its history, is no larger than this.
   */
  readonly storeMaxBytes: number;
  /**
   * Whether the reader is waiting for its client. If so, it does not get the allowance
   * `SCAN_SUPERSEDED_MAX_BYTES`, and only `storeMaxBytes` applies.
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
  readonly supersededBytes: number;
  readonly payloadBytes: number;
  readonly oldVersionBytes: number;
  readonly changes: { readonly end: number };
  bytesOf(version: number): number;
}

/**
 * Keeps the versions of a reply in memory if they are compacted while the reply is being sent.
 * While a reader scans, which takes only CPU time, the sweep waits for it. The reader then pins the
 * versions that it has selected, and the sweep continues. A compacted, pinned version no longer
 * counts as history or against the quota, but is freed only once it has been sent.
 */
export class VersionPins {
  /** The number of versions that only pins keep in memory. */
  droppedCount = 0;
  readonly #store: PinnedStore;
  readonly #free: (version: number) => void;
  /** Pin counts by version, in chunks that are allocated at first use. */
  readonly #pinCounts: (Uint32Array | undefined)[] = [];
  /** The readers, ordered by when they last made progress, least recent first. */
  readonly #holders = new Set<PinHolder>();
  /**
   * The readers that are still scanning, with the store's `supersededBytes` and `changes.end` when
   * each scan began.
   */
  readonly #scans = new Map<PinHolder, { readonly bytes: number; readonly changes: number }>();
  /** The size of the versions that only pins keep in memory. */
  #retainedBytes = 0;
  #chargedBytes = 0;

  constructor(store: PinnedStore, free: (version: number) => void) {
    this.#store = store;
    this.#free = free;
  }

  beginScan(holder: PinHolder): void {
    this.#holders.add(holder);
    const { supersededBytes, changes } = this.#store;
    this.#scans.set(holder, { bytes: supersededBytes, changes: changes.end });
  }

  endScan(holder: PinHolder): void {
    this.#scans.delete(holder);
  }

  noteProgress(holder: PinHolder): void {
    if (this.#holders.delete(holder)) this.#holders.add(holder);
    this.settle();
  }

  /** Call once `holder` has no pins left. */
  remove(holder: PinHolder): void {
    this.#holders.delete(holder);
    if (this.#chargedBytes > 0) this.#chargeHolders();
  }

  /**
   * Invalidates all readers. Call when a snapshot replaces the store, or they would keep the old
   * store in memory.
   */
  abandon(): void {
    for (const holder of this.#holders) holder.lose("replaced");
  }

  pin(version: number): void {
    const counts = (this.#pinCounts[version >>> CHUNK_BITS] ??= new Uint32Array(1 << CHUNK_BITS));
    const at = version % counts.length;
    counts[at] = (counts[at] ?? 0) + 1;
  }

  /** Releases one pin. Returns true if the version was freed as a result. */
  unpin(version: number): boolean {
    const counts = this.#pinCounts[version >>> CHUNK_BITS] as Uint32Array;
    const at = version % counts.length;
    const count = (counts[at] ?? 0) - 1;
    counts[at] = count === DROPPED ? 0 : count;
    if (count !== DROPPED) return false;
    this.droppedCount -= 1;
    this.#retainedBytes -= VERSION_BYTES + this.#store.bytesOf(version);
    this.#free(version);
    return true;
  }

  /** Frees a version that has left the history: now, or when its last pin is released. */
  drop(version: number): void {
    const counts = this.#pinCounts[version >>> CHUNK_BITS];
    const at = version % (1 << CHUNK_BITS);
    const count = counts?.[at] ?? 0;
    if (counts === undefined || count === 0) return this.#free(version);
    counts[at] = count + DROPPED;
    this.droppedCount += 1;
    this.#retainedBytes += VERSION_BYTES + this.#store.bytesOf(version);
  }

  /**
   * Returns the revision up to which the sweep may go: it may free the versions that were
   * superseded before that revision. Invalidates scans that have delayed the sweep too much.
   */
  sweepLimit(): number {
    const { compactRevision, supersededBytes } = this.#store;
    let limit = compactRevision;
    if (this.#scans.size === 0) return limit;
    const storeBytes = this.#store.payloadBytes + this.#store.oldVersionBytes;
    for (const [scan, atScanStart] of this.#scans) {
      if (scan.oldestRevision + 1 >= compactRevision) continue;
      // Add the per-version overhead. The quota ignores it, but it is most of the memory if keys
      // and values are small.
      const overheadBytes = VERSION_BYTES * (this.#store.changes.end - atScanStart.changes);
      const grownBytes = supersededBytes - atScanStart.bytes + overheadBytes;
      const isPastAllowance = scan.isWaiting || grownBytes > SCAN_SUPERSEDED_MAX_BYTES;
      if (isPastAllowance && storeBytes + overheadBytes > scan.storeMaxBytes) {
        scan.lose("compacted");
      } else limit = Math.min(limit, scan.oldestRevision + 1);
    }
    return limit;
  }

  /** Updates the memory charged to readers. Call after versions were dropped or unpinned. */
  settle(): void {
    const changedBytes = Math.abs(this.#retainedBytes - this.#chargedBytes);
    if (changedBytes >= CHARGE_STEP_BYTES) this.#chargeHolders();
  }

  /**
   * Divides the memory of compacted, pinned versions among the readers. Several readers may pin the
   * same version, but each byte is charged only once. Only readers of a compacted revision are
   * charged, starting with the one that has gone longest without progress.
   */
  #chargeHolders(): void {
    let unchargedBytes = this.#retainedBytes;
    this.#chargedBytes = unchargedBytes;
    for (const holder of this.#holders) {
      const isCompacted = holder.oldestRevision < this.#store.compactRevision;
      const bytes = isCompacted ? Math.min(unchargedBytes, holder.pinnedBytes) : 0;
      unchargedBytes -= bytes;
      holder.charge(bytes);
    }
  }
}
