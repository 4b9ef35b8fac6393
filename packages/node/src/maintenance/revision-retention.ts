import { hasFeature } from "../kv/features.ts";
import type { KvStateMachine } from "../kv/kv-state-machine.ts";
import { VERSION_BYTES } from "../kv/mvcc/version-pins.ts";
import type { StoreLimits } from "../kv/store-limits.ts";
import { historyRoomBytes, modestHistoryBytes, NO_HISTORY_LIMIT } from "../kv/store-limits.ts";
import type { Clock } from "../ports/clock.ts";
import { HistoryCut } from "./history-cut.ts";
import { RecentOverwrites } from "./recent-overwrites.ts";

/** Interval between samples of the store's revision. */
const SAMPLE_MS = 5000;
/** Kubernetes counts on this much history: one paged list may take that long. */
const ETCD_RETENTION_MS: number = 5 * 60 * 1000;

/** Fewer recent overwrites than this endanger no node. */
const FLOOD_MIN_BYTES = 16 * 1024 * 1024;

/** A limit that can make the history shorter than `history-ms`. */
export type HistoryLimit = "quota" | "memory" | "history-bytes";

interface Cut {
  readonly revision: number;
  readonly limit: HistoryLimit;
}

/**
 * Decides how much history a leader keeps: the configured time and number of revisions, unless that
 * exceeds the room that the keys leave, or an explicit limit.
 */
export class RevisionRetention {
  readonly #store: KvStateMachine;
  readonly #limits: StoreLimits;
  readonly #clock: Clock;
  readonly #byRoom = new HistoryCut(VERSION_BYTES);
  readonly #bySetting = new HistoryCut(0);
  readonly #overwrites = new RecentOverwrites();
  /** The store's revision at earlier times, oldest first. */
  readonly #samples: { readonly atMs: number; readonly revision: number }[] = [];
  #lastCut: (Cut & { readonly atMs: number }) | null = null;

  constructor(store: KvStateMachine, limits: StoreLimits, clock: Clock) {
    this.#store = store;
    this.#limits = limits;
    this.#clock = clock;
  }

  /** The limit for which this node has compacted revisions that `history-ms` would still keep. */
  get shortenedBy(): HistoryLimit | null {
    const cut = this.#lastCut;
    const { historyMs } = this.#limits;
    if (cut === null || this.#clock.nowMs() - cut.atMs >= historyMs) return null;
    const revision = Math.min(cut.revision, this.#store.compactRevision);
    return revision > this.#revisionAgo(historyMs) ? cut.limit : null;
  }

  /** Call often, on followers too, so that a new leader knows the age of its revisions. */
  sample(): void {
    const nowMs = this.#clock.nowMs();
    const last = this.#samples.at(-1);
    if (last !== undefined && nowMs - last.atMs < SAMPLE_MS) return;
    this.#samples.push({ atMs: nowMs, revision: this.#store.revision });
    const old = this.#samples.findLastIndex(({ atMs }) => atMs <= nowMs - this.#limits.historyMs);
    if (old > 0) this.#samples.splice(0, old);
  }

  /** Call while this node does not lead: a snapshot may replace its store. */
  follow(): void {
    this.#byRoom.clear();
    this.#bySetting.clear();
    this.#overwrites.clear();
  }

  /** The oldest revision to keep, or 0 if there is nothing to compact. */
  oldestToKeep(): number {
    const { historyMs, historyRevisions } = this.#limits;
    const { revision } = this.#store;
    const compactRevision = Math.max(0, this.#store.compactRevision);
    const byAge = Math.min(this.#revisionAgo(historyMs), revision - historyRevisions);
    const cut = this.#cutBySize();
    const bySize = Math.min(revision, cut.revision);
    if (bySize <= compactRevision) {
      return byAge - compactRevision > historyRevisions / 10 ? byAge : 0;
    }
    this.#lastCut = { revision: bySize, limit: cut.limit, atMs: this.#clock.nowMs() };
    return Math.max(byAge, bySize);
  }

  /** A revision that the store had reached `ageMs` ago, or 0 if none is known. */
  #revisionAgo(ageMs: number): number {
    const thenMs = this.#clock.nowMs() - ageMs;
    return this.#samples.findLast(({ atMs }) => atMs <= thenMs)?.revision ?? 0;
  }

  #cutBySize(): Cut {
    const store = this.#store;
    const roomBytes = this.#roomBytes();
    // An older member may lead next, and would count the history against the quota.
    const share = hasFeature(store, "stamps") ? 1 : 1 / 2;
    const byRoom = this.#byRoom.oldestWithin(store.oldVersions, share * roomBytes);
    const bySetting = this.#oldestBySetting();
    if (bySetting > byRoom) return { revision: bySetting, limit: "history-bytes" };
    const limit = store.payloadBytes + roomBytes < this.#limits.maxBytes ? "memory" : "quota";
    return { revision: byRoom, limit };
  }

  /**
   * The log and the old values grow for as long as a snapshot takes, and history makes it longer. Where
   * memory is scarce, a flood of overwrites would get a slow follower killed. Its history would last only
   * seconds anyway.
   */
  #roomBytes(): number {
    const { maxBytes, versionsMaxBytes = Infinity } = this.#limits;
    const roomBytes = historyRoomBytes(this.#store, this.#limits);
    const overwrittenBytes = this.#overwrites.measure(this.#store, this.#clock.nowMs());
    const isFlooded =
      versionsMaxBytes < maxBytes &&
      overwrittenBytes > Math.max(FLOOD_MIN_BYTES, versionsMaxBytes / 3);
    return isFlooded ? Math.min(roomBytes, modestHistoryBytes(this.#limits)) : roomBytes;
  }

  /**
   * Without `history-bytes`, only revisions older than `history-ms` have a limit of their own. Otherwise
   * `history-revisions` would keep thousands of large values for good.
   */
  #oldestBySetting(): number {
    const { servesEtcd, compactRevision, oldVersions } = this.#store;
    const { historyBytes, historyMs } = this.#limits;
    const isSet = historyBytes < NO_HISTORY_LIMIT;
    const exemptMs = isSet ? Math.min(ETCD_RETENTION_MS, historyMs) : historyMs;
    const exempt = isSet && !servesEtcd ? Infinity : this.#revisionAgo(exemptMs);
    if (exempt <= Math.max(0, compactRevision)) return 0;
    const limitBytes = isSet ? historyBytes : modestHistoryBytes(this.#limits);
    return Math.min(exempt, this.#bySetting.oldestWithin(oldVersions, limitBytes));
  }
}
