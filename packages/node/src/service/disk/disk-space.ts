import type { LogEntry } from "@quorate/wire";
import type { DriverObserver, SnapshotWork } from "../../driver/driver-outcomes.ts";
import type { SnapshotDiskSpace } from "../../driver/snapshot-disk-space.ts";
import type { Replica } from "../../membership/replica.ts";
import type { Timer } from "../../ports/clock.ts";
import type { SnapshotName } from "../../ports/snapshot-store.ts";
import type { PersistBatch } from "../../raft/index.ts";
import { RESERVE_BYTES, type Volume, type VolumeSpace } from "../../storage/index.ts";
import { SnapshotSize } from "./snapshot-size.ts";

const MIB = 1024 * 1024;
/**
 * The safety margin that is kept free on top of the space for the next snapshot. The margin leaves
 * room in the log for delete requests and for writes in flight. On a tiny disk the margin is a
 * quarter of the disk.
 */
const MARGIN_BYTES = 16 * MIB;
/** The disk is measured at this interval, and after each MiB of entries. */
const MEASURE_INTERVAL_MS = 1000;
/**
 * How long to wait before retrying a snapshot that seemed to fit but ran out of space. A disk quota
 * can cause that.
 */
const SNAPSHOT_RETRY_MS = 5000;
/**
 * Limits how often snapshots are taken just for a follower. The pause before such a snapshot is
 * this factor times the duration of the last snapshot.
 */
const FOLLOWER_SNAPSHOT_PAUSE_FACTOR = 10;
/** An entry's size on disk, without its data. */
const ENTRY_OVERHEAD_BYTES = 32;

const UNLIMITED: VolumeSpace = { totalBytes: Infinity, freeBytes: Infinity, transientBytes: 0 };

interface DiskSpaceCallbacks {
  /**
   * Whether some follower can catch up only if this node takes a new snapshot. `bytes` is the
   * expected size of that snapshot.
   */
  readonly followerNeedsSnapshot: (bytes: number) => boolean;
  readonly onMeasured: () => void;
}

/**
 * Keeps enough disk space free for the next snapshot. A node frees space only by compacting its
 * log, and for that it must first write a snapshot. So a node that wrote until its disk was full
 * could never free any (docs/internals/decisions/0051-room-for-the-next-snapshot.md).
 */
export class DiskSpace implements SnapshotDiskSpace, DriverObserver<unknown> {
  readonly #node: Replica;
  readonly #callbacks: DiskSpaceCallbacks;
  readonly #snapshotSize: SnapshotSize;
  #space = UNLIMITED;
  #timer: Timer | null = null;
  #isMeasuring = false;
  #bytesSinceMeasurement = 0;
  /** Admitted writes that are not stored yet. */
  #admittedBytes = 0;
  /** The size of the leader's snapshot, if this node needs it. */
  #incomingSnapshotBytes = 0;
  /**
   * When to retry a snapshot. Non-null only while writes fail for lack of space even though the
   * measured free space is enough, as under a disk quota.
   */
  #snapshotRetryAtMs: number | null = null;
  /**
   * The bytes of the current snapshot and log that a new snapshot would replace. Infinity if the
   * amount is unknown, as when the last compaction kept entries for lagging followers. A new
   * snapshot is then assumed to free space.
   */
  #replaceableBytes = Infinity;
  /** Bytes of entries stored since the last snapshot, in total and while disk space was low. */
  #storedSinceSnapshot = { bytes: 0, whileLowBytes: 0 };
  #nextFollowerSnapshotAtMs = 0;
  /** When the free space last changed by more than a MiB, and to what. */
  #lastFreeSpaceChange = { atMs: 0, freeBytes: 0 };
  /**
   * Whether the snapshot being taken is meant for a follower that is low on disk space. If so,
   * compaction must drop all entries that the snapshot covers. Otherwise Raft would send the
   * follower those entries instead of the snapshot.
   */
  #isSnapshotForFollower = false;

  constructor(node: Replica, callbacks: DiskSpaceCallbacks) {
    this.#node = node;
    this.#callbacks = callbacks;
    this.#snapshotSize = new SnapshotSize(node.store);
  }

  start(): void {
    if (this.#node.directory.volume === undefined) return;
    this.#timer = this.#node.clock.after(MEASURE_INTERVAL_MS, () => this.start());
    // Halve the count on each timer tick. An admitted write may be refused later and never stored,
    // and its bytes would otherwise be counted forever.
    this.#admittedBytes /= 2;
    this.#measure();
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = null;
  }

  /** Whether the disk lacks space for the next snapshot and the margin. */
  get isLow(): boolean {
    return this.#snapshotRetryAtMs !== null || this.#freeBytesWithNextSnapshot < this.#marginBytes;
  }

  /** The size of the file system, or null if it is unknown. */
  get totalBytes(): number | null {
    const { totalBytes } = this.#space;
    return totalBytes === Infinity ? null : clampToNonNegativeSafeInteger(totalBytes);
  }

  get expectedSnapshotBytes(): number {
    return this.#snapshotSize.bytes;
  }

  /**
   * What a follower that is low on space reports to its leader. `windowBytes` is how many more
   * bytes of entries it accepts. Entries may use only half of its free space. The other half is
   * kept for a snapshot, which can free space once enough keys have been deleted.
   */
  reportForLeader(): { freeBytes: number; windowBytes: number } {
    const { freeBytes, logFreeBytes = freeBytes } = this.#space;
    // Under a disk quota, the measured free space cannot actually be used.
    const usableBytes = Math.min(
      logFreeBytes,
      this.#snapshotRetryAtMs === null ? Infinity : MARGIN_BYTES,
    );
    const windowBytes =
      (usableBytes - this.#bytesSinceMeasurement - this.#storedSinceSnapshot.whileLowBytes) / 2;
    return {
      freeBytes: clampToNonNegativeSafeInteger(freeBytes),
      windowBytes: clampToNonNegativeSafeInteger(windowBytes),
    };
  }

  /**
   * Counts a write that is about to be proposed. Returns false if the writes in flight may use up
   * the free-space margin.
   */
  tryAdmitWrite(bytes: number): boolean {
    // Each write is stored twice: in the log, and in the next snapshot.
    if (
      2 * (this.#admittedBytes + this.#bytesSinceMeasurement) >
      this.#freeBytesWithNextSnapshot - this.#marginBytes / 2
    ) {
      return false;
    }
    this.#admittedBytes += bytes;
    return true;
  }

  /** Whether compaction should keep some entries that the snapshot covers, for lagging followers. */
  get keepsTrailing(): boolean {
    return !this.#isNearlyLow && !this.#isSnapshotForFollower;
  }

  /** Call before taking a snapshot. Returns whether the disk has space for it. */
  tryTake(): boolean {
    const snapshotBytes = this.#snapshotSize.bytes;
    if (!this.#canWriteSnapshot(snapshotBytes)) return false;
    this.#replaceableBytes = snapshotBytes;
    this.#isSnapshotForFollower = this.#callbacks.followerNeedsSnapshot(snapshotBytes);
    return true;
  }

  tryReceive(totalBytes: number): boolean {
    this.#incomingSnapshotBytes = totalBytes;
    return this.#canWriteSnapshot(totalBytes);
  }

  /** A snapshot ran out of disk space. */
  ranOut(): void {
    this.#snapshotRetryAtMs = this.#node.clock.nowMs() + SNAPSHOT_RETRY_MS;
    this.#replaceableBytes = Infinity;
  }

  onApplied({ data }: LogEntry): void {
    this.#replaceableBytes += data.length + ENTRY_OVERHEAD_BYTES;
  }

  onPersisted({ entries, snapshot }: PersistBatch): void {
    let bytes = 0;
    for (const { data } of entries) bytes += data.length + ENTRY_OVERHEAD_BYTES;
    if (bytes > 0 || snapshot?.keepsLog === false) this.#incomingSnapshotBytes = 0;
    if (snapshot !== undefined) {
      this.#snapshotRetryAtMs = null;
      this.#storedSinceSnapshot = { bytes: 0, whileLowBytes: 0 };
    }
    this.#storedSinceSnapshot.bytes += bytes;
    this.#storedSinceSnapshot.whileLowBytes = this.isLow
      ? this.#storedSinceSnapshot.whileLowBytes + bytes
      : 0;
    this.#admittedBytes = Math.max(0, this.#admittedBytes - bytes);
    this.#bytesSinceMeasurement += bytes;
    if (this.#bytesSinceMeasurement >= MIB || snapshot !== undefined) this.#measure();
  }

  onSnapshotTaken(_name: SnapshotName, { durationMs }: SnapshotWork): void {
    if (this.keepsTrailing) this.#replaceableBytes = Infinity;
    this.#nextFollowerSnapshotAtMs =
      this.#node.clock.nowMs() + FOLLOWER_SNAPSHOT_PAUSE_FACTOR * durationMs;
  }

  get #marginBytes(): number {
    return Math.min(MARGIN_BYTES, this.#space.totalBytes / 4);
  }

  /**
   * The free space at its lowest point: when the next snapshot has been written, and the current
   * one is not yet deleted.
   */
  get #freeBytesWithNextSnapshot(): number {
    const { freeBytes, logFreeBytes = Infinity, transientBytes } = this.#space;
    const nextSnapshotBytes = Math.max(
      this.#snapshotSize.bytesWithoutOldestTombstones,
      this.#incomingSnapshotBytes,
    );
    return Math.min(logFreeBytes, freeBytes - Math.max(0, nextSnapshotBytes - transientBytes));
  }

  /**
   * Whether less than twice the margin would be free after the next snapshot is written. The node
   * starts to free space this early, so that it need not refuse writes.
   */
  get #isNearlyLow(): boolean {
    return this.isLow || this.#freeBytesWithNextSnapshot < 2 * this.#marginBytes;
  }

  #canWriteSnapshot(bytes: number): boolean {
    const isAwaitingRetry = this.#node.clock.nowMs() < (this.#snapshotRetryAtMs ?? -Infinity);
    return !isAwaitingRetry && fitsSnapshot(bytes, this.#space.freeBytes);
  }

  #measure(): void {
    const { clock } = this.#node;
    const { volume } = this.#node.directory;
    if (volume === undefined || this.#isMeasuring || this.#timer === null) return;
    this.#isMeasuring = true;
    const measuredBytes = this.#bytesSinceMeasurement;
    const finish = (space: VolumeSpace | null): void => {
      if (this.#timer === null) return;
      if (this.#snapshotSize.countNextBatch()) return clock.soon(() => finish(space));
      this.#isMeasuring = false;
      this.#space = space ?? UNLIMITED;
      this.#bytesSinceMeasurement -= measuredBytes;
      this.#reclaimSpace(volume);
      this.#callbacks.onMeasured();
    };
    // `finish` may start a snapshot, which calls the user's state machine and so may throw. Run
    // `finish` through `clock.soon`: in a node that is embedded in a user's program, `clock.soon`
    // wraps each callback in the node's error handler.
    volume.measure((space) => clock.soon(() => finish(space)));
  }

  #reclaimSpace(volume: Volume): void {
    const { clock, directory, driver } = this.#node;
    const nowMs = clock.nowMs();
    if (this.#freeBytesWithNextSnapshot < this.#marginBytes) this.#snapshotRetryAtMs = null;
    else if (directory.state() === "full") this.#snapshotRetryAtMs ??= nowMs;
    if (this.#isNearlyLow) volume.reclaim();
    this.#adjustReserve(volume, nowMs);
    if (!this.#wouldSnapshotHelp(nowMs)) return;
    if (!driver.takeSnapshot()) this.#snapshotRetryAtMs = null;
  }

  /**
   * Creates or deletes the reserve file, which holds disk space for an emergency. If another
   * program fills the disk, deleting the file makes room for a snapshot. A node with little data
   * keeps no reserve, because a snapshot would free nothing.
   */
  #adjustReserve(volume: Volume, nowMs: number): void {
    const { freeBytes } = this.#space;
    if (Math.abs(freeBytes - this.#lastFreeSpaceChange.freeBytes) > MIB) {
      this.#lastFreeSpaceChange = { atMs: nowMs, freeBytes };
    }
    // Wait until the free space is stable: a program that is still filling the disk would take the
    // released reserve too.
    const isSettled = nowMs - this.#lastFreeSpaceChange.atMs >= MEASURE_INTERVAL_MS / 2;
    if (this.#snapshotRetryAtMs !== null || (this.isLow && isSettled)) volume.setReserve(false);
    else if (
      this.#freeBytesWithNextSnapshot > 2 * MARGIN_BYTES + RESERVE_BYTES &&
      this.#node.directory.sizeBytes() + this.#node.driver.snapshotStatus().bytes > RESERVE_BYTES
    ) {
      volume.setReserve(true);
    }
  }

  #wouldSnapshotHelp(nowMs: number): boolean {
    if (this.#snapshotSize.isShrinking) return false;
    if (this.#snapshotRetryAtMs !== null) return nowMs >= this.#snapshotRetryAtMs;
    const logBytes = this.#space.logFreeBytes === undefined ? 0 : this.#storedSinceSnapshot.bytes;
    const freedBytes = Math.max(logBytes, this.#replaceableBytes - this.#snapshotSize.bytes);
    if (this.#isNearlyLow && freedBytes >= this.#marginBytes / 4) return true;
    return (
      nowMs >= this.#nextFollowerSnapshotAtMs &&
      this.#callbacks.followerNeedsSnapshot(this.#snapshotSize.bytes)
    );
  }
}

export function fitsSnapshot(bytes: number, freeBytes: number): boolean {
  return bytes + MIB <= freeBytes;
}

function clampToNonNegativeSafeInteger(bytes: number): number {
  return Math.max(0, Math.min(Math.floor(bytes), Number.MAX_SAFE_INTEGER));
}
