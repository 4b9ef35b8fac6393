import { hasFeature } from "../kv/features.ts";
import type { KvStateMachine } from "../kv/kv-state-machine.ts";
import { VERSION_BYTES } from "../kv/mvcc/version-pins.ts";
import type { OldVersions } from "../kv/mvcc/version-store.ts";
import type { Keys, StoreLimits } from "../kv/store-limits.ts";
import {
  historyRoomBytes,
  KEY_BYTES,
  leastHistoryBytes,
  modestHistoryBytes,
  NO_HISTORY_LIMIT,
  overdraftBytes,
} from "../kv/store-limits.ts";
import type { Clock } from "../ports/clock.ts";
import { HistoryCut } from "./history-cut.ts";
import { PastPeak } from "./past-peak.ts";
import { RecentOverwrites } from "./recent-overwrites.ts";

/** Interval between samples of the store's revision. */
const SAMPLE_MS = 5000;
/** Kubernetes counts on this much history: one paged list may take that long. */
const ETCD_RETENTION_MS: number = 5 * 60 * 1000;

/** A limit that can make the history shorter than `history-ms`. */
export type HistoryLimit = "quota" | "memory" | "history-bytes";

interface Cut {
  readonly revision: number;
  readonly limit: HistoryLimit;
}

/** The store's revision at `atMs`, and the most that its keys took until the next sample. */
interface Sample {
  readonly atMs: number;
  readonly revision: number;
  payloadBytes: number;
  keyCount: number;
}

/**
 * Decides how much history a leader keeps: the configured time and number of revisions, unless that
 * exceeds the room that the keys leave, or an explicit limit.
 *
 * A delete neither adds to the store's size, as it is measured here, nor lowers the limit, which follows
 * from the peak of the keys within `history-ms`. So only puts can use up the room.
 */
export class RevisionRetention {
  readonly #store: KvStateMachine;
  readonly #limits: StoreLimits;
  readonly #clock: Clock;
  readonly #peersMemory: () => readonly (number | null)[];
  readonly #byQuota = new HistoryCut(pairBytesOf);
  readonly #byMemory = new HistoryCut((store, at) => pairBytesOf(store, at) + VERSION_BYTES);
  readonly #bySetting = new HistoryCut((store, at) => store.bytesOf(at));
  readonly #overwrites = new RecentOverwrites();
  /** The samples lack what happened before a snapshot. Each snapshot that is loaded is a new store. */
  readonly #pastPeaks = new WeakMap<OldVersions, PastPeak>();
  /** Oldest first. */
  readonly #samples: Sample[] = [];
  /** The store's size when this leader first lacked a member's figure. */
  #frozenBytes: number | null = null;
  #lastCut: (Cut & { readonly atMs: number }) | null = null;

  /** @param peersMemory The `versionsMaxBytes` of each other member, or null if it is unknown. */
  constructor(
    store: KvStateMachine,
    limits: StoreLimits,
    clock: Clock,
    peersMemory: () => readonly (number | null)[],
  ) {
    this.#store = store;
    this.#limits = limits;
    this.#clock = clock;
    this.#peersMemory = peersMemory;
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
    const { revision, payloadBytes, keyCount } = this.#store;
    this.#samples.push({ atMs: nowMs, revision, payloadBytes, keyCount });
    const old = this.#samples.findLastIndex(({ atMs }) => atMs <= nowMs - this.#limits.historyMs);
    if (old > 0) this.#samples.splice(0, old);
  }

  /** Call whenever the store may have changed, because the next entry may delete its keys. */
  notePeak(): void {
    const last = this.#samples.at(-1);
    if (last === undefined) return this.sample();
    last.payloadBytes = Math.max(last.payloadBytes, this.#store.payloadBytes);
    last.keyCount = Math.max(last.keyCount, this.#store.keyCount);
  }

  /** Call while this node does not lead: a snapshot may replace its store. */
  follow(): void {
    this.#byQuota.clear();
    this.#byMemory.clear();
    this.#bySetting.clear();
    this.#overwrites.clear();
    this.#frozenBytes = null;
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
    const { payloadBytes, keyCount, oldVersions: old } = this.#store;
    const { maxBytes } = this.#limits;
    const isPeakKnown = this.#notePastPeak();
    const peak = this.#peak();
    const pairBytes = payloadBytes + old.oldVersionBytes - old.deletionBytes;
    const sizeBytes = pairBytes + keyCount * KEY_BYTES + old.oldVersionCount * VERSION_BYTES;
    const roomBytes = this.#roomBytes(peak, sizeBytes);
    const memoryBytes = peak.payloadBytes + peak.keyCount * KEY_BYTES + roomBytes;
    // Until the peak is known, only history that would soon delay writes is cut.
    const pairsMaxBytes = this.#pairsMaxBytes(isPeakKnown ? peak.payloadBytes : Infinity);
    const byQuota = this.#byQuota.oldestWithout(old, pairBytes - pairsMaxBytes);
    const byMemory = isPeakKnown ? this.#byMemory.oldestWithout(old, sizeBytes - memoryBytes) : 0;
    const revision = Math.max(byQuota, byMemory);
    const bySetting = this.#oldestBySetting();
    if (bySetting > revision) return { revision: bySetting, limit: "history-bytes" };
    const isByMemory = byMemory > byQuota && peak.payloadBytes + roomBytes < maxBytes;
    return { revision, limit: isByMemory ? "memory" : "quota" };
  }

  /** Returns whether the samples cover the whole history. A long one takes several calls. */
  #notePastPeak(): boolean {
    const { oldVersions } = this.#store;
    const past = this.#pastPeaks.get(oldVersions) ?? new PastPeak(this.#store, oldVersions);
    this.#pastPeaks.set(oldVersions, past);
    const last = this.#samples.at(-1);
    return last !== undefined && past.advance(oldVersions, last);
  }

  #peak(): Keys {
    let { payloadBytes, keyCount } = this.#store;
    for (const sample of this.#samples) {
      payloadBytes = Math.max(payloadBytes, sample.payloadBytes);
      keyCount = Math.max(keyCount, sample.keyCount);
    }
    return { payloadBytes, keyCount };
  }

  /** The limit of the keys and values, current and old. */
  #pairsMaxBytes(payloadBytes: number): number {
    const { maxBytes, historyBytes } = this.#limits;
    // Keys can overshoot the quota. Their history may too, unless it would delay every write.
    const overshootBytes = Math.min(payloadBytes, maxBytes + overdraftBytes(this.#limits) / 2);
    if (hasFeature(this.#store, "stamps")) {
      return Math.max(maxBytes, overshootBytes + leastHistoryBytes(this.#limits));
    }
    if (payloadBytes >= maxBytes) return overshootBytes;
    // A member of 0.2 announces no memory, and counts history against the quota. These are its limits.
    const isLarger = this.#store.servesEtcd || historyBytes < NO_HISTORY_LIMIT;
    const limitBytes = isLarger ? maxBytes / 4 : modestHistoryBytes(this.#limits);
    return payloadBytes + Math.min(limitBytes, (maxBytes - payloadBytes) / 2);
  }

  /** The memory for history beside the peak of the keys. */
  #roomBytes(peak: Keys, sizeBytes: number): number {
    const { maxBytes } = this.#limits;
    const versionsMaxBytes = this.#leastMemory(sizeBytes);
    const roomBytes = historyRoomBytes(peak, { ...this.#limits, versionsMaxBytes });
    const modestBytes = modestHistoryBytes(this.#limits);
    // The log grows for as long as a snapshot takes, and history makes that longer. Where memory is
    // scarce, a flood would get a slow follower killed. Its history would last only seconds anyway.
    const isFlood =
      this.#overwrites.measure(this.#store.oldVersions, this.#clock.nowMs()) > roomBytes;
    return isFlood && versionsMaxBytes < maxBytes ? Math.min(roomBytes, modestBytes) : roomBytes;
  }

  /** Every member holds the history. While one has not announced its memory, the store keeps its size. */
  #leastMemory(sizeBytes: number): number {
    const peers = this.#peersMemory();
    this.#frozenBytes = peers.includes(null) ? (this.#frozenBytes ?? sizeBytes) : null;
    const figures = [this.#limits.versionsMaxBytes, this.#frozenBytes, ...peers];
    return Math.min(...figures.map((bytes) => bytes ?? Infinity));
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
    const excessBytes = oldVersions.oldVersionBytes - limitBytes;
    return Math.min(exempt, this.#bySetting.oldestWithout(oldVersions, excessBytes));
  }
}

function pairBytesOf(store: OldVersions, version: number): number {
  return store.isDeletion(version) ? 0 : store.bytesOf(version);
}
