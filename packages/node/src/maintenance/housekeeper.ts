import type { LogEntry, Term } from "@quorate/wire";
import type { Proposer } from "../service/proposer.ts";
import { hasFeature } from "../kv/features.ts";
import type { DriverObserver } from "../driver/driver-outcomes.ts";
import type { HousekeepingCommand } from "../kv/commands/kv-command.ts";
import type { KvResult } from "../kv/commands/kv-result.ts";
import type { KvStateMachine } from "../kv/kv-state-machine.ts";
import type { StoreLevel } from "../kv/features.ts";
import { randomId } from "../kv/random-id.ts";
import type { StoreLimits } from "../kv/store-limits.ts";
import type { Clock, Timer } from "../ports/clock.ts";
import type { Random } from "../ports/random.ts";
import type { RaftView } from "../raft/index.ts";
import type { ClusterClock } from "./cluster-clock.ts";
import { HistoryMarks } from "./history-marks.ts";

export interface HousekeeperOptions {
  readonly proposer: Proposer;
  readonly store: KvStateMachine;
  readonly clock: Clock;
  readonly clusterClock: ClusterClock;
  readonly limits: StoreLimits;
  /** Whether the disk takes what is written: else nothing is added to what waits for it. */
  readonly takesWrites: () => boolean;
  readonly random: Random;
  /** The highest level of the store that every member is known to support. */
  readonly supportedLevel: () => StoreLevel;
}

/** As often as this a leader looks whether there is something to do. */
const LOOK_MS = 250;
/** And as often it says the time while there are leases, so that a successor goes on from there. */
const SAY_TIME_MS = 1000;
/** Revisions are remembered with their times in such steps. */
const SAMPLE_MS = 5000;
/** It costs more to ask for the time than to apply a small entry. */
const SAMPLE_ENTRIES = 64;

/**
 * What a leader does by itself, through the log, so that every member does the same: it takes the store
 * to what all members know, ends leases, forgets what is old, and has the members compare their
 * states. An idle cluster without leases writes nothing.
 */
export class Housekeeper implements DriverObserver<KvResult> {
  readonly #options: HousekeeperOptions;
  readonly #historyMaxBytes: number;
  readonly #marks: HistoryMarks;
  #timer: Timer | null = null;
  #isStopped = false;
  #isProposing = false;
  #isSweeping = false;
  /** Revisions that the store had at earlier times, the oldest first. */
  #samples: { readonly atMs: number; readonly revision: number }[] = [];
  #saidMs = 0;
  #checkedRevision = 0;
  /** The last term in which this node proposed an epoch that was not refused. */
  #epochTerm = 0;
  #applicationChecksDue = 0;

  constructor(options: HousekeeperOptions) {
    const { historyBytes, maxBytes } = options.limits;
    this.#options = options;
    this.#historyMaxBytes = Math.min(historyBytes, maxBytes / 4);
    this.#marks = new HistoryMarks(this.#historyMaxBytes);
  }

  /** For good. */
  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  onStep(before: RaftView, after: RaftView): void {
    if (this.#isStopped) return;
    this.#options.clusterClock.onStep(before, after);
    this.#sweep();
    if (after.role !== "leader") {
      this.#marks.clear();
      this.#timer?.cancel();
      this.#timer = null;
      return;
    }
    if (!hasFeature(this.#options.store, "epochs")) this.#upgrade(after);
    else if (this.#epochTerm !== after.currentTerm) this.#beginEpoch(after.currentTerm);
    this.#timer ??= this.#options.clock.after(LOOK_MS, () => this.#look());
  }

  onApplied({ index }: LogEntry, result: KvResult | null): void {
    // Commands of an application change no revision. One check takes the hashes, the next compares them.
    if (result?.kind === "applicationAnswer" && this.#options.store.comparesApplication) {
      this.#applicationChecksDue = 2;
    } else if (result?.kind === "maintained" && this.#applicationChecksDue > 0) {
      this.#applicationChecksDue -= 1;
    }
    if (index % SAMPLE_ENTRIES === 0) this.#sample();
    this.#sweep();
  }

  #upgrade({ origin }: RaftView): void {
    const { store, supportedLevel } = this.#options;
    if (origin === null || this.#isProposing) return;
    // With an origin, every member is of a release that supports level 2.
    const level = Math.max(2, supportedLevel());
    if (level > store.level) this.#propose({ kind: "upgrade", level });
  }

  /** Does not wait for other proposals: clients detect a restore only if the epoch precedes new writes. */
  #beginEpoch(term: Term): void {
    const { proposer, random, takesWrites } = this.#options;
    if (!takesWrites()) return;
    this.#epochTerm = term;
    proposer.propose({ kind: "beginEpoch", id: randomId(random) }, null, ({ kind }) => {
      if (kind !== "applied" && this.#epochTerm === term) this.#epochTerm = 0;
    });
  }

  #look(): void {
    const { clock, store } = this.#options;
    this.#timer = clock.after(LOOK_MS, () => this.#look());
    this.#sample();
    this.#sweep();
    if (!hasFeature(store, "mvcc") || this.#isProposing) return;
    const compactRevision = this.#oldestToKeep();
    const isDue = this.#isLeaseDue();
    const isNews = store.revision !== this.#checkedRevision || this.#applicationChecksDue > 0;
    const isTime = clock.nowMs() - this.#saidMs >= SAY_TIME_MS;
    const hasToSay = isNews || store.noLeaseEndsBeforeMs < Infinity;
    if (!isDue && compactRevision === 0 && !(isTime && hasToSay)) return;
    this.#saidMs = clock.nowMs();
    this.#checkedRevision = store.revision;
    this.#propose({ kind: "maintain", compactRevision, check: store.lastCheck });
  }

  #isLeaseDue(): boolean {
    const { store, clusterClock } = this.#options;
    return store.noLeaseEndsBeforeMs <= clusterClock.estimate();
  }

  /** The first revision that is not to be forgotten; 0: there is nothing to forget. */
  #oldestToKeep(): number {
    const { store, limits, clock } = this.#options;
    const { revision } = store;
    const compactRevision = Math.max(0, store.compactRevision);
    const tooOldMs = clock.nowMs() - limits.historyMs;
    const aged = this.#samples.findLast(({ atMs }) => atMs <= tooOldMs)?.revision ?? 0;
    const byAge = Math.min(aged, revision - limits.historyRevisions);
    const byBytes = this.#oldestWithinBytes();
    const oldest = Math.min(revision, Math.max(byAge, byBytes));
    const isWorthIt = oldest - compactRevision > limits.historyRevisions / 10 || byBytes > 0;
    return oldest > compactRevision && isWorthIt ? oldest : 0;
  }

  /** The same by the limit of bytes alone, as if all revisions were of one size. */
  #oldestWithinBytes(): number {
    const { store, limits } = this.#options;
    const { revision, payloadBytes, historyBytes, isSweepBehind } = store;
    // History must not be what keeps a store full: deleting keys only turns them into history.
    const freeBytes = Math.max(0, limits.maxBytes - payloadBytes);
    const limitBytes = Math.min(this.#historyMaxBytes, freeBytes / 2);
    const marked = this.#marks.advance(store);
    if (historyBytes <= limitBytes) return 0;
    // Bytes that the last compaction will free must not cause the next. But those that came since must,
    // or each snapshot would have all that was overwritten during the one before, and take longer.
    if (isSweepBehind) return marked > store.compactRevision ? marked : 0;
    const oldest = Math.max(0, store.compactRevision);
    const readableBytes = store.usedBytes - payloadBytes;
    // The rest is pinned by the oldest revision, and one step frees it.
    if (readableBytes <= limitBytes) return oldest + 1;
    // At least a tenth: it is an entry of the log.
    const share = Math.max(0.1, 1 - limitBytes / readableBytes);
    return Math.max(marked, Math.ceil(oldest + Math.max(1, (revision - oldest) * share)));
  }

  #sample(): void {
    const { clock, store, limits } = this.#options;
    const nowMs = clock.nowMs();
    const last = this.#samples.at(-1);
    if (last !== undefined && nowMs - last.atMs < SAMPLE_MS) return;
    this.#samples.push({ atMs: nowMs, revision: store.revision });
    const old = this.#samples.findLastIndex(({ atMs }) => atMs <= nowMs - limits.historyMs);
    if (old > 0) this.#samples.splice(0, old);
  }

  /** Gives back the memory of what is forgotten, a little at a time, also while nothing is written. */
  #sweep(): void {
    if (this.#isSweeping || !this.#options.store.sweep()) return;
    this.#isSweeping = true;
    this.#options.clock.soon(() => {
      this.#isSweeping = false;
      this.#sweep();
    });
  }

  #propose(command: HousekeepingCommand): void {
    const { proposer, takesWrites } = this.#options;
    if (this.#isProposing || !takesWrites()) return;
    this.#isProposing = true;
    proposer.propose(command, null, () => {
      this.#isProposing = false;
    });
  }
}
