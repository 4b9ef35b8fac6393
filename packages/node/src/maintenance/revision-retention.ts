import type { KvStateMachine } from "../kv/kv-state-machine.ts";
import { VERSION_OVERHEAD_BYTES } from "../kv/mvcc/version-pins.ts";
import type { OldVersions } from "../kv/mvcc/version-store.ts";
import { NO_SLOT } from "../kv/mvcc/version-table.ts";
import {
  freeQuotaBytes,
  NO_HISTORY_LIMIT,
  payloadMaxBytes,
  quotaOf,
  scaleOf,
  type StoreLimits,
} from "../kv/state/store-limits.ts";
import type { Clock } from "../ports/clock.ts";

const MIB = 1024 * 1024;
/** Interval between samples of the store's revision. */
const SAMPLE_INTERVAL_MS = 5000;
/**
 * The minimum history for a node that serves the etcd API. Kubernetes reads all pages of a list at
 * one revision, and may need five minutes to do so.
 */
const ETCD_MIN_RETENTION_MS: number = 5 * 60 * 1000;

/** A limit that can make the history shorter than `history-ms`. */
export type HistoryLimit = "quota" | "history-bytes";

/** The store's revision at `atMs`. */
interface Sample {
  readonly atMs: number;
  readonly revision: number;
}

/**
 * Decides up to which revision a leader compacts the history. A revision is normally kept while it
 * is younger than `history-ms`, or among the last `history-revisions` revisions. It can be
 * compacted earlier if one of three size limits is exceeded:
 * - Quota: the store, including its history, must fit in its quota. Beyond a margin of puts, the
 * overhead of each version counts too.
 * - Margin: the puts in the history may add up to the size of the current keys and values, plus a
 * fixed number of bytes (the margin).
 * - Bytes limit: the overwritten and deleted versions of keys must fit in `history-bytes`.
 *
 * See docs/internals/decisions/0050-history-is-measured-in-puts.md.
 */
export class RevisionRetention {
  readonly #store: KvStateMachine;
  readonly #limits: StoreLimits;
  readonly #clock: Clock;
  readonly #marginCutoff = new CutoffFinder((store, version) => store.putBytesOf(version));
  readonly #recentPutsCutoff = new CutoffFinder((store, version) => store.putBytesOf(version));
  readonly #quotaCutoff = new CutoffFinder(replacedBytesOf);
  readonly #memoryCutoff = new CutoffFinder(replacedMemoryOf);
  readonly #lastMarginCutoff = new CutoffFinder((store, version) => store.putBytesOf(version));
  readonly #bytesLimitCutoff = new CutoffFinder(freedBytesOf);
  /** Oldest first. */
  readonly #samples: Sample[] = [];
  /** The last compaction that a size limit required: its time, its target revision, and the limit. */
  #lastSizeCompaction: (Sample & { readonly limit: HistoryLimit }) | null = null;

  constructor(store: KvStateMachine, limits: StoreLimits, clock: Clock) {
    this.#store = store;
    this.#limits = limits;
    this.#clock = clock;
  }

  /**
   * The size limit that made this node compact revisions younger than `history-ms`. Null if none
   * did.
   */
  get shortenedBy(): HistoryLimit | null {
    const compaction = this.#lastSizeCompaction;
    const { historyMs } = this.#limits;
    if (compaction === null || this.#clock.nowMs() - compaction.atMs >= historyMs) return null;
    const revision = Math.min(compaction.revision, this.#store.compactRevision);
    return revision > this.#revisionAtAge(historyMs) ? compaction.limit : null;
  }

  /**
   * Records the store's current revision and the time. Call this often, on followers too, so that a
   * new leader knows the age of its revisions.
   */
  sample(): void {
    const nowMs = this.#clock.nowMs();
    const last = this.#samples.at(-1);
    if (last !== undefined && nowMs - last.atMs < SAMPLE_INTERVAL_MS) return;
    this.#samples.push({ atMs: nowMs, revision: this.#store.revision });
    const lastExpiredIndex = this.#samples.findLastIndex(
      ({ atMs }) => atMs <= nowMs - this.#limits.historyMs,
    );
    if (lastExpiredIndex > 0) this.#samples.splice(0, lastExpiredIndex);
  }

  /** The oldest revision to keep, or 0 if there is nothing to compact. */
  oldestToKeep(): number {
    const { historyMs, historyRevisions } = this.#limits;
    const { revision } = this.#store;
    const compactRevision = Math.max(0, this.#store.compactRevision);
    const byAge = Math.min(this.#revisionAtAge(historyMs), revision - historyRevisions);
    const byQuota = Math.max(this.#oldestByQuota(), this.#oldestByMemory());
    const byMargin = this.#oldestByMargin();
    const bySize = Math.min(revision, Math.max(byQuota, byMargin, this.#oldestByBytesLimit()));
    if (bySize <= compactRevision) {
      return byAge - compactRevision > historyRevisions / 10 ? byAge : 0;
    }
    const isByQuota = bySize === byQuota || (bySize === byMargin && this.#hasBytesLimit);
    const limit = isByQuota ? "quota" : "history-bytes";
    this.#lastSizeCompaction = { revision: bySize, limit, atMs: this.#clock.nowMs() };
    return Math.max(byAge, bySize);
  }

  get #hasBytesLimit(): boolean {
    return this.#limits.historyBytes < NO_HISTORY_LIMIT;
  }

  get #defaultMarginBytes(): number {
    return Math.min(scaleOf(this.#limits) / 4, this.#store.servesEtcd ? Infinity : 64 * MIB);
  }

  /** A revision that the store had reached `ageMs` ago, or 0 if none is known. */
  #revisionAtAge(ageMs: number): number {
    const thenMs = this.#clock.nowMs() - ageMs;
    return this.#samples.findLast(({ atMs }) => atMs <= thenMs)?.revision ?? 0;
  }

  /** The oldest revision that the margin limit allows keeping. */
  #oldestByMargin(): number {
    const { payloadBytes, keyCount, oldVersions } = this.#store;
    // The margin applies even if `history-bytes` is set, because it is the only limit that counts
    // each version's fixed overhead. Without it, many tiny puts could use far more memory than the
    // other limits allow.
    const { maxBytes } = quotaOf(this.#store, this.#limits);
    const marginBytes = this.#hasBytesLimit ? maxBytes : this.#defaultMarginBytes;
    const liveDataBytes = payloadBytes + keyCount * VERSION_OVERHEAD_BYTES;
    return this.#marginCutoff.findCutoff(
      oldVersions,
      oldVersions.putBytes - liveDataBytes - marginBytes,
    );
  }

  /**
   * The oldest revision that the quota allows keeping. A little history and the last few puts are
   * always kept, so that a delete can be undone even in a full store.
   */
  #oldestByQuota(): number {
    const { usedBytes, payloadBytes, oldVersions } = this.#store;
    const maxBytes = payloadMaxBytes(this.#store, this.#limits);
    const alwaysKeptBytes = Math.min(MIB, scaleOf(this.#limits) / 64);
    const excessBytes = usedBytes - Math.max(maxBytes, payloadBytes + alwaysKeptBytes);
    if (excessBytes <= 0) return 0;
    return Math.min(
      // Plus one, because the versions that a revision replaced are freed only when that revision
      // itself is compacted.
      this.#quotaCutoff.findCutoff(oldVersions, excessBytes) + 1,
      this.#recentPutsCutoff.findCutoff(oldVersions, oldVersions.putBytes - alwaysKeptBytes),
    );
  }

  /**
   * Like {@link #oldestByQuota}, with each version's overhead. Small keys and their history could
   * otherwise take several times the quota.
   * History may always take what further keys could, so a half-full store can undo an overwrite of
   * every key.
   */
  #oldestByMemory(): number {
    const { usedBytes, payloadBytes, keyCount, oldVersions } = this.#store;
    const marginBytes = this.#defaultMarginBytes;
    const keysBytes = payloadBytes + keyCount * VERSION_OVERHEAD_BYTES;
    const oldBytes =
      usedBytes - payloadBytes + oldVersions.oldVersionCount * VERSION_OVERHEAD_BYTES;
    const { maxBytes, roomBytes = maxBytes } = quotaOf(this.#store, this.#limits);
    const freeRoomBytes = freeQuotaBytes(this.#store, this.#limits) * (roomBytes / maxBytes);
    const excessBytes =
      oldBytes - Math.max(scaleOf(this.#limits) - keysBytes, freeRoomBytes, marginBytes);
    if (excessBytes <= 0) return 0;
    return Math.min(
      this.#memoryCutoff.findCutoff(oldVersions, excessBytes) + 1,
      this.#lastMarginCutoff.findCutoff(oldVersions, oldVersions.putBytes - marginBytes),
    );
  }

  /**
   * The oldest revision that `history-bytes` allows keeping. If that setting is absent, a default
   * limit applies, but only to revisions older than `history-ms`.
   * Without the default, an idle store would never free the values of a mass delete. That delete is
   * a single revision, so it would stay among the last `history-revisions` revisions forever.
   */
  #oldestByBytesLimit(): number {
    const { servesEtcd, compactRevision, oldVersions } = this.#store;
    const { historyBytes, historyMs } = this.#limits;
    const alwaysKeptMs = this.#hasBytesLimit
      ? Math.min(ETCD_MIN_RETENTION_MS, historyMs)
      : historyMs;
    const firstAlwaysKeptRevision =
      this.#hasBytesLimit && !servesEtcd ? Infinity : this.#revisionAtAge(alwaysKeptMs);
    if (firstAlwaysKeptRevision <= Math.max(0, compactRevision)) return 0;
    const limitBytes = this.#hasBytesLimit ? historyBytes : this.#defaultMarginBytes;
    const cutoffRevision = this.#bytesLimitCutoff.findCutoff(
      oldVersions,
      oldVersions.oldVersionBytes - limitBytes,
    );
    return Math.min(firstAlwaysKeptRevision, cutoffRevision + 1);
  }
}

/** The size of the key and value that `version` overwrote or deleted. 0 if the key did not exist. */
function replacedBytesOf(store: OldVersions, version: number): number {
  const older = store.olderOf(version);
  return older === NO_SLOT || store.isDeletion(older) ? 0 : store.bytesOf(older);
}

/** Like {@link replacedBytesOf}, with the overhead of the versions that compacting `version` frees. */
function replacedMemoryOf(store: OldVersions, version: number): number {
  const count =
    Number(store.olderOf(version) !== NO_SLOT) + Number(isFinalTombstone(store, version));
  return replacedBytesOf(store, version) + count * VERSION_OVERHEAD_BYTES;
}

/** If the key was put again after its deletion, the tombstone is freed with that put instead. */
function isFinalTombstone(store: OldVersions, version: number): boolean {
  return store.isDeletion(version) && store.isNewest(version);
}

/**
 * The bytes that compacting `version` frees: the key's previous version, plus `version` itself if
 * it is a tombstone and the key has no later version.
 */
function freedBytesOf(store: OldVersions, version: number): number {
  const older = store.olderOf(version);
  return (
    (older === NO_SLOT ? 0 : store.bytesOf(older)) +
    (isFinalTombstone(store, version) ? store.bytesOf(version) : 0)
  );
}

/**
 * The most changes (puts or deletions of one key) that one `findCutoff` call examines. Examining
 * this many takes about 10 ms. Clients cannot write this many changes between two calls, so the
 * scan always catches up.
 */
const CHANGES_PER_CALL_MAX = 131_072;

/** The bytes attributed to the change that created `version`. */
type SizeOf = (store: OldVersions, version: number) => number;

/**
 * The progress of a scan. `bytes` is the total size of the changes from position `start` up to, but
 * excluding, `next`.
 */
interface Scan {
  readonly start: number;
  next: number;
  bytes: number;
}

/**
 * Finds the revision to compact to by adding up the exact sizes of the oldest changes. An estimate
 * from the average size would not do, because one revision can be huge. Compacting one revision too
 * far could discard all the values needed to undo a mass delete.
 */
class CutoffFinder {
  readonly #sizeOf: SizeOf;
  /**
   * A partial scan for the next call to continue, unless changes have been freed since, or a
   * snapshot has replaced the store.
   */
  readonly #unfinishedScans = new WeakMap<OldVersions, Scan>();

  constructor(sizeOf: SizeOf) {
    this.#sizeOf = sizeOf;
  }

  /**
   * Sums the sizes of the changes, oldest first, and returns the revision at which they reach
   * `excessBytes`. Returns -1 if there is no excess. A long scan continues over several calls.
   */
  findCutoff(store: OldVersions, excessBytes: number): number {
    const { changes } = store;
    const { start } = changes;
    const previousScan = this.#unfinishedScans.get(store);
    const canResume = previousScan?.start === start && previousScan.bytes < excessBytes;
    const scan = canResume ? previousScan : { start, next: start, bytes: 0 };
    this.#unfinishedScans.set(store, scan);
    const end = Math.min(changes.end, scan.next + CHANGES_PER_CALL_MAX);
    for (; scan.bytes < excessBytes && scan.next < end; scan.next++) {
      scan.bytes += this.#sizeOf(store, changes.versionAt(scan.next));
    }
    if (scan.bytes >= excessBytes || scan.next === changes.end) this.#unfinishedScans.delete(store);
    return scan.bytes === 0 ? -1 : changes.revisionAt(scan.next - 1);
  }
}
