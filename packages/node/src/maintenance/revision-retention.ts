import type { KvStateMachine } from "../kv/kv-state-machine.ts";
import type { StoreLimits } from "../kv/store-limits.ts";
import type { Clock } from "../ports/clock.ts";
import { RevisionMarks } from "./revision-marks.ts";

/** Interval between samples of the store's revision. */
const SAMPLE_MS = 5000;
/** Kubernetes counts on this much history: one paged list may take that long. */
const ETCD_RETENTION_MS: number = 5 * 60 * 1000;

/** A limit on the size of the history. */
interface Budget {
  readonly maxBytes: number;
  readonly marks: RevisionMarks;
}

/** Decides how much history a leader keeps: by age, by revisions and by size. */
export class RevisionRetention {
  readonly #store: KvStateMachine;
  readonly #limits: StoreLimits;
  readonly #clock: Clock;
  readonly #usual: Budget;
  /** The history's share of the quota. It alone limits the recent history that etcd's API needs. */
  readonly #quota: Budget;
  /** The store's revision at earlier times, oldest first. */
  readonly #samples: { readonly atMs: number; readonly revision: number }[] = [];

  constructor(store: KvStateMachine, limits: StoreLimits, clock: Clock) {
    this.#store = store;
    this.#limits = limits;
    this.#clock = clock;
    this.#quota = budgetOf(limits.maxBytes / 4);
    this.#usual = budgetOf(Math.min(limits.historyBytes, this.#quota.maxBytes));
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
  clearMarks(): void {
    this.#usual.marks.clear();
    this.#quota.marks.clear();
  }

  /** The oldest revision to keep, or 0 if there is nothing to compact. */
  oldestToKeep(): number {
    const { historyMs, historyRevisions } = this.#limits;
    const { revision } = this.#store;
    const compactRevision = Math.max(0, this.#store.compactRevision);
    const byAge = Math.min(this.#revisionAgo(historyMs), revision - historyRevisions);
    const byBytes = this.#oldestBySize();
    const oldest = Math.min(revision, Math.max(byAge, byBytes));
    const isWorthIt = oldest - compactRevision > historyRevisions / 10 || byBytes > compactRevision;
    return oldest > compactRevision && isWorthIt ? oldest : 0;
  }

  /** A revision that the store had reached `ageMs` ago, or 0 if none is known. */
  #revisionAgo(ageMs: number): number {
    const thenMs = this.#clock.nowMs() - ageMs;
    return this.#samples.findLast(({ atMs }) => atMs <= thenMs)?.revision ?? 0;
  }

  #oldestBySize(): number {
    const usual = this.#oldestWithin(this.#usual);
    if (!this.#store.servesEtcd) return usual;
    const needed = this.#revisionAgo(Math.min(ETCD_RETENTION_MS, this.#limits.historyMs));
    return Math.max(Math.min(usual, needed), this.#oldestWithin(this.#quota));
  }

  /** The oldest revision to keep under `budget`, assuming that all revisions have the same size. */
  #oldestWithin(budget: Budget): number {
    const store = this.#store;
    const { revision, payloadBytes, historyBytes, isSweepBehind } = store;
    // History must not be what keeps a store full: deleting keys only turns them into history.
    const freeBytes = Math.max(0, this.#limits.maxBytes - payloadBytes);
    const limitBytes = Math.min(budget.maxBytes, freeBytes / 2);
    const marked = budget.marks.advance(store);
    if (historyBytes <= limitBytes) return 0;
    // Bytes that the last compaction has yet to free must not trigger another one. Bytes superseded
    // since then must, or each snapshot would include everything overwritten during the previous
    // one, and take longer.
    if (isSweepBehind) return marked > store.compactRevision ? marked : 0;
    const oldest = Math.max(0, store.compactRevision);
    const readableBytes = store.usedBytes - payloadBytes;
    // The rest is pinned by the oldest revision, and one step frees it.
    if (readableBytes <= limitBytes) return oldest + 1;
    // Compact at least a tenth, because each compaction costs a log entry.
    const share = Math.max(0.1, 1 - limitBytes / readableBytes);
    return Math.max(marked, Math.ceil(oldest + Math.max(1, (revision - oldest) * share)));
  }
}

function budgetOf(maxBytes: number): Budget {
  return { maxBytes, marks: new RevisionMarks(maxBytes) };
}
