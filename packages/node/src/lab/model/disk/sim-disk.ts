import type { Configuration, EntryId, LogEntry, LogIndex } from "@quorate/wire";
import { decodeEntries, encodeEntries } from "@quorate/wire";
import type {
  HardState,
  PersistBatch,
  RecoveredState,
  SnapshotPoint,
  SnapshotSwitch,
} from "../../../raft/index.ts";
import { assert } from "../../../raft/index.ts";
import type { HashAt } from "../checkers/chain-hash.ts";
import { chainHash, EMPTY_CHAIN, UNKNOWN_CHAIN } from "../checkers/chain-hash.ts";
import { DiskTrouble } from "./disk-trouble.ts";

interface WrittenBatch {
  readonly batch: Omit<PersistBatch, "entries">;
  readonly entries: Uint8Array;
}

/** Called after the durable state has changed. */
export type OnDurable = (before: HardState, disk: SimDisk) => void;

/**
 * The contents of one node's disk, across restarts. Batches that were written but not synced are in
 * the page cache. A crash keeps only a prefix of them, as with SQLite's write-ahead log. Entries
 * are stored as encoded records.
 */
export class SimDisk {
  /** The faults that are currently injected, such as a full disk or a stalled sync. */
  readonly trouble: DiskTrouble = new DiskTrouble();
  readonly #onDurable: OnDurable;
  readonly #committedHashAt: HashAt;
  readonly #unsynced: WrittenBatch[] = [];
  #snapshot: SnapshotPoint;
  /** The index and term just before the first entry of the log. */
  #baseEntry: EntryId = { index: 0, term: 0 };
  #entries: LogEntry[] = [];
  /** Element i is the hash of the log up to index `#baseEntry.index + i`. */
  #chainHashes: number[] = [EMPTY_CHAIN];
  #hardState: HardState = { currentTerm: 0, votedFor: null, commitIndex: 0 };
  /**
   * The vote floor: the entry at which the log ended before disk damage truncated the log, or null.
   * The node may have acknowledged the lost entries, so it votes only for candidates whose logs
   * reach this entry.
   */
  #voteFloor: EntryId | null = null;
  #hasLostEntries = false;
  /**
   * Hashes of entries lost to damage. The node still votes as if it had these entries, until its
   * log reaches `#voteFloor` again.
   */
  readonly #lostEntryHashes = new Map<LogIndex, number>();

  /**
   * A new disk for a server that starts with `configuration`. `committedHashAt` supplies the hashes
   * of the entries that snapshots have replaced.
   */
  constructor(
    configuration: Configuration,
    onDurable: OnDurable,
    committedHashAt: HashAt = () => null,
  ) {
    this.#snapshot = emptySnapshotPoint(configuration);
    this.#onDurable = onDurable;
    this.#committedHashAt = committedHashAt;
  }

  /** The durable hard state. */
  get hardState(): HardState {
    return this.#hardState;
  }

  /** The snapshot that the durable log follows. */
  get snapshot(): SnapshotPoint {
    return this.#snapshot;
  }

  get voteFloor(): EntryId | null {
    return this.#voteFloor;
  }

  /** Whether durable entries were ever lost. */
  get hasLostEntries(): boolean {
    return this.#hasLostEntries;
  }

  /** Last index of the durable log. */
  get lastIndex(): LogIndex {
    return this.#baseEntry.index + this.#entries.length;
  }

  get lastTerm(): number {
    return this.#entries.at(-1)?.term ?? this.#baseEntry.term;
  }

  /** The entries of the durable log. */
  get entries(): readonly LogEntry[] {
    return this.#entries;
  }

  /** The number of batches that a crash could lose. */
  get unsyncedBatches(): number {
    return this.#unsynced.length;
  }

  /** Hash of the durable log up to `index`, or null if the log is shorter. */
  chainHashAt(index: LogIndex): number | null {
    const offset = index - this.#baseEntry.index;
    if (offset < 0) return this.#committedHashAt(index);
    return this.#chainHashes[offset] ?? this.#lostEntryHashes.get(index) ?? null;
  }

  /** Writes a batch to the page cache. It is not durable yet. */
  write({ entries, ...batch }: PersistBatch): void {
    this.#unsynced.push({ batch, entries: encodeEntries(entries) });
  }

  /** Undoes the newest write, which failed for lack of space. */
  takeBack(): void {
    assert(this.#unsynced.pop() !== undefined, "nothing was written");
  }

  /** Makes the oldest `count` batches durable. */
  sync(count: number): void {
    for (const batch of this.#unsynced.splice(0, count)) this.#apply(batch);
  }

  /**
   * Simulates a power cut in which the oldest `survivingBatchCount` unsynced batches had reached
   * the disk. Returns the number of batches lost.
   */
  crash(survivingBatchCount: number): number {
    this.sync(survivingBatchCount);
    return this.#unsynced.splice(0).length;
  }

  /**
   * Makes the entries from `index` on unreadable. As in a real data directory, the log is truncated
   * there, and its former end is kept as the vote floor.
   */
  damage(index: LogIndex): void {
    assert(index > this.#snapshot.lastIncludedIndex, `damage at ${index}, within the snapshot`);
    if (index > this.lastIndex) return;
    this.#hasLostEntries = true;
    this.#voteFloor ??= { index: this.lastIndex, term: this.lastTerm };
    for (let lostIndex = index; lostIndex <= this.lastIndex; lostIndex++) {
      this.#lostEntryHashes.set(lostIndex, this.chainHashAt(lostIndex) ?? UNKNOWN_CHAIN);
    }
    this.#truncateFrom(index);
    const commitIndex = Math.min(this.#hardState.commitIndex, this.lastIndex);
    this.#hardState = { ...this.#hardState, commitIndex };
  }

  /** The vote floor that must be kept if the log is truncated after `index`. */
  voteFloorWithout(index: LogIndex): EntryId | null {
    if (index >= this.lastIndex) return this.#voteFloor;
    return this.#voteFloor ?? { index: this.lastIndex, term: this.lastTerm };
  }

  /**
   * Some simulations keep a real SQLite data directory with the same contents as this disk, damage
   * that directory, and let the storage code repair it. This method makes the simulated disk match
   * the state that the repair recovered.
   */
  repaired({ beforeFirst, entries, voteFloor }: RecoveredState): void {
    const lastIndex = beforeFirst.index + entries.length;
    this.damage(lastIndex + 1);
    this.#entries.splice(0, beforeFirst.index - this.#baseEntry.index);
    this.#chainHashes.splice(0, beforeFirst.index - this.#baseEntry.index);
    this.#baseEntry = beforeFirst;
    this.#voteFloor = voteFloor;
  }

  /** Erases everything, leaving a new disk for a server that starts with `configuration`. */
  wipe(configuration: Configuration): void {
    this.#unsynced.length = 0;
    this.#snapshot = emptySnapshotPoint(configuration);
    this.#baseEntry = { index: 0, term: 0 };
    this.#entries = [];
    this.#chainHashes = [EMPTY_CHAIN];
    this.#hardState = { currentTerm: 0, votedFor: null, commitIndex: 0 };
    this.#voteFloor = null;
    this.#lostEntryHashes.clear();
    this.#hasLostEntries = true;
  }

  /**
   * Initializes an empty disk as that of a node restored from a backup: its log begins after a
   * snapshot at the given index and term.
   */
  static beginAfter(disk: SimDisk, { index, term }: EntryId): void {
    const point = { lastIncludedIndex: index, lastIncludedTerm: term, configurationIndex: index };
    disk.#snapshot = { ...disk.#snapshot, ...point };
    disk.#baseEntry = { index, term };
    disk.#hardState = { currentTerm: term, votedFor: null, commitIndex: index };
  }

  /** A disk with the same durable content: a backup. */
  static copyOf(
    disk: SimDisk,
    onDurable: OnDurable = disk.#onDurable,
    committedHashAt: HashAt = disk.#committedHashAt,
  ): SimDisk {
    const copy = new SimDisk(disk.#snapshot.configuration, onDurable, committedHashAt);
    copy.#snapshot = disk.#snapshot;
    copy.#baseEntry = disk.#baseEntry;
    copy.#entries = [...disk.#entries];
    copy.#chainHashes = [...disk.#chainHashes];
    copy.#hardState = disk.#hardState;
    copy.#voteFloor = disk.#voteFloor;
    return copy;
  }

  /** The state that a process would recover if it started now. */
  recover(): RecoveredState {
    return {
      hardState: this.#hardState,
      entries: decodeEntries(encodeEntries(this.#entries)),
      snapshot: this.#snapshot,
      beforeFirst: this.#baseEntry,
      voteFloor: this.#voteFloor,
    };
  }

  /** Copies of the durable entries from `fromIndex` to `toIndex`, as far as the log has them. */
  read(fromIndex: LogIndex, toIndex: LogIndex): LogEntry[] | Error {
    const offset = fromIndex - this.#baseEntry.index - 1;
    if (offset < 0 || fromIndex > this.lastIndex) return new Error(`entry ${fromIndex} is missing`);
    return decodeEntries(
      encodeEntries(this.#entries.slice(offset, offset + toIndex + 1 - fromIndex)),
    );
  }

  sizeBytes(): number {
    return this.#entries.reduce((sum, entry) => sum + entry.data.length, 0);
  }

  #apply({ batch, entries }: WrittenBatch): void {
    const before = this.#hardState;
    if (batch.snapshot !== undefined) this.#switchToSnapshot(batch.snapshot);
    if (batch.hardState !== null) this.#hardState = batch.hardState;
    for (const [offset, entry] of decodeEntries(entries).entries()) {
      if (offset === 0) this.#truncateFrom(entry.index);
      assert(entry.index === this.lastIndex + 1, `a gap before entry ${entry.index}`);
      this.#chainHashes.push(chainHash(this.#chainHashes.at(-1) ?? UNKNOWN_CHAIN, entry));
      this.#entries.push(entry);
    }
    if (batch.clearsVoteFloor === true) {
      this.#voteFloor = null;
      this.#lostEntryHashes.clear();
    }
    this.#onDurable(before, this);
  }

  #switchToSnapshot({ point, beforeFirst, keepsLog }: SnapshotSwitch): void {
    const { index } = beforeFirst;
    assert(index >= this.#baseEntry.index, "the start of the log went back");
    assert(index <= point.lastIncludedIndex, "the log begins after a gap");
    this.#snapshot = point;
    if (keepsLog) {
      assert(index <= this.lastIndex, "a log that is kept ends before it begins");
      this.#entries.splice(0, index - this.#baseEntry.index);
      this.#chainHashes.splice(0, index - this.#baseEntry.index);
    } else {
      this.#entries = [];
      this.#chainHashes = [this.#committedHashAt(index) ?? UNKNOWN_CHAIN];
    }
    this.#baseEntry = beforeFirst;
  }

  #truncateFrom(index: LogIndex): void {
    if (index > this.lastIndex) return;
    const kept = index - 1 - this.#baseEntry.index;
    assert(kept >= 0, `entry ${index} would overwrite an entry that a snapshot covers`);
    this.#entries.length = kept;
    this.#chainHashes.length = kept + 1;
  }
}

function emptySnapshotPoint(configuration: Configuration): SnapshotPoint {
  return { lastIncludedIndex: 0, lastIncludedTerm: 0, configuration, configurationIndex: 0 };
}
