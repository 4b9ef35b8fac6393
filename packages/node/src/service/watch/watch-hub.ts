import type { WatchEvent, WatchRequest } from "@quorate/wire";
import { encodeEventsOnce } from "@quorate/wire";
import type { KvStateMachine } from "../../kv/kv-state-machine.ts";
import type { Clock, Timer } from "../../ports/clock.ts";
import { WORK_BUDGET_PER_TURN, workOfBytes } from "../../ports/work.ts";
import { TurnQueue } from "../turn-queue.ts";
import { EventBatch, type WatchCursor } from "./event-batch.ts";
import { FanOutPacer } from "./fan-out-pacer.ts";
import { IdleProofs } from "./idle-proofs.ts";
import { WatcherIndex } from "./watcher-index.ts";

/**
 * Maximum number of changes queued for a watcher. A watcher that exceeds it loses its queue, and
 * finds its changes by scanning the store's history instead.
 */
const PENDING_PER_WATCHER_MAX = 1024;
/**
 * Maximum number of queued changes across all watchers, at 8 bytes each. Each watcher may still
 * queue `PENDING_PER_WATCHER_GUARANTEED` changes regardless of this limit, because the node already
 * reserves that much memory for every watch.
 */
const PENDING_TOTAL_MAX: number = 1024 * 1024;
const PENDING_PER_WATCHER_GUARANTEED = 32;
/**
 * A dispatch is one pass that adds new changes to their watchers' queues. One dispatch queues at
 * most this many changes. Once the limit is reached, the watchers of the remaining changes must
 * scan the history instead.
 */
const QUEUED_PER_DISPATCH_MAX = 500_000;
/**
 * The cost of examining one change for a watcher, apart from building its event. Costs are in work
 * units of about 50 ns. One event loop iteration has a budget of `WORK_BUDGET_PER_TURN` units.
 */
const WORK_PER_CHANGE = 4;
/**
 * Work units for looking up the watchers of a key. The cost doubles if any watcher's connection
 * must be notified of the change. A cost for the key's length is added separately.
 */
const WORK_PER_LOOKUP = 30;
/**
 * How often an idle watcher gets a progress notification, which carries the store's current
 * revision. The client can resume from that revision after older ones have been compacted. With
 * many watchers the interval grows, up to `PROGRESS_INTERVAL_MAX_MS`.
 */
const PROGRESS_INTERVAL_MIN_MS = 500;
const PROGRESS_INTERVAL_MAX_MS = 10_000;
/**
 * The maximum interval for a watcher that requests progress notifications. A client that caches
 * keys locally relies on these notifications to know that its cache is current.
 */
const REQUESTED_PROGRESS_INTERVAL_MAX_MS = 2000;
const PROGRESS_MS_PER_WATCHER = 2;
/**
 * The interval of the retention timer, which lets the store free old changes. A dispatched change
 * is kept for one to two intervals, even if it is compacted. So a compaction does not end a watch
 * whose client keeps up.
 */
const RETENTION_INTERVAL_MS = 2500;

/** The destination of a watcher's events: one connection. */
export interface WatchSink {
  /**
   * Whether each watch on the connection gets its own message, as in etcd's API. Otherwise watches
   * with the same events share a message.
   */
  readonly sendsMessagePerWatch?: boolean;
  /**
   * Signals that the watcher may have a message. The sink fetches the message with `WatchHub.next`
   * when the connection has room.
   */
  onWatcherReady(watcher: Watcher): void;
  /**
   * Whether a watch may start from a revision that automatic compaction has removed, provided that
   * the watched keys did not change in the removed revisions.
   *
   * etcd's clients need this. They get no regular progress notifications, so an idle watch may
   * resume from a very old revision. Quorate's own client gets those notifications, and so resumes
   * from a recent revision.
   */
  readonly skipsCompacted?: boolean;
}

/** The next message for a watcher. */
export interface WatchMessage {
  readonly revision: number;
  /** Whether further messages follow for the same revision. */
  readonly isPart: boolean;
  readonly events: readonly WatchEvent[];
}

/**
 * How far a watcher has got, relative to the store's revision.
 * - `behind`: it may have unsent events.
 * - `current`: it has been sent every event up to that revision.
 * - `ahead`: it starts later than the store's next revision.
 * - `paused`: the store is loading a snapshot. The watcher is woken afterwards.
 */
export type WatchSyncState = "behind" | "current" | "ahead" | "paused";

/** One watch. It buffers no events, only positions in the store's log of changes (the history). */
export interface Watcher extends WatchCursor {
  readonly sink: WatchSink;
  /** All events up to this revision have been sent. */
  sentRevision: number;
  lastSentAtMs: number;
}

/**
 * Notifies watchers of changes. For each new change, a dispatch looks up the up-to-date watchers of
 * the key and queues the change for them. A watcher that is behind, because it starts in the past
 * or its client reads slowly, scans the history from its own position instead. A slow client
 * therefore needs no buffer, and delays no other client. The last batch of events is cached, so
 * that watchers that need the same events share one encoded copy.
 */
export class WatchHub {
  readonly #store: KvStateMachine;
  readonly #clock: Clock;
  readonly #watchers = new Set<Watcher>();
  readonly #caughtUpWatcherIndex = new WatcherIndex<Watcher>();
  readonly #pacer: FanOutPacer<Watcher>;
  /** Defers work to later event loop iterations once the current iteration's work budget is spent. */
  readonly #deferredWork: TurnQueue;
  /** Checks that a watcher's key range had no events in compacted revisions. */
  readonly #unchangedRangeChecks: IdleProofs;
  /** Position of the first change that has not been dispatched to the up-to-date watchers. */
  #dispatchPosition = 0;
  /**
   * The value of {@link #dispatchPosition} at the last tick of the retention timer. At the next
   * tick, the store may free the changes before it.
   */
  #positionAtLastTick = 0;
  /** The last revision that was dispatched in full. */
  #dispatchedRevision = 0;
  #isDispatchScheduled = false;
  /**
   * Whether the last dispatch used up its work budget, and will continue in the next event loop
   * iteration.
   */
  #isDispatchPaused = false;
  #isStopping = false;
  /** The store's compactRevision when watchers were last checked against it. */
  #checkedCompactRevision = 0;
  #lastBatch: EventBatch | null = null;
  #retentionTimer: Timer | null = null;
  #progressTimer: Timer | null = null;

  constructor(store: KvStateMachine, clock: Clock) {
    this.#store = store;
    this.#clock = clock;
    this.#pacer = new FanOutPacer(clock, (watcher) => this.#wake(watcher));
    this.#deferredWork = new TurnQueue(clock);
    this.#unchangedRangeChecks = new IdleProofs(store);
  }

  get watcherCount(): number {
    return this.#watchers.size;
  }

  /**
   * Call before the node stops. Sends progress notifications, so that clients resume from the
   * newest revision.
   */
  beginStop(): void {
    this.#isStopping = true;
    this.#dispatch();
    this.#pacer.flush();
    this.#wakeWatchersNeedingProgress();
  }

  /** Drops all watchers without notifying them. */
  stop(): void {
    this.#retentionTimer?.cancel();
    this.#progressTimer?.cancel();
    this.#pacer.clear();
    this.#watchers.clear();
  }

  /** Opens a watch. Returns null if its start revision has been compacted. */
  open(request: WatchRequest, sink: WatchSink): Watcher | null {
    const { revision, compactRevision, requestedCompaction } = this.#store;
    const { startRevision, minRevision } = request;
    const oldestAllowedRevision =
      sink.skipsCompacted === true ? requestedCompaction : compactRevision;
    if (startRevision !== 0 && startRevision < oldestAllowedRevision) return null;
    // Skip what the client has seen on another node, even if this node has not applied it yet.
    const start = startRevision === 0 ? Math.max(revision, minRevision) + 1 : startRevision;
    const watcher: Watcher = {
      request,
      range: { key: request.key.slice(), rangeEnd: request.rangeEnd.slice() },
      sink,
      revision: start,
      subRevision: 0,
      pendingPositions: null,
      partlySentRevision: 0,
      sentRevision: start - 1,
      lastSentAtMs: this.#clock.nowMs(),
    };
    // This is the first watcher. Nothing is dispatched while there are no watchers, so skip the
    // changes made during that time.
    if (this.#watchers.size === 0) this.#skipToEnd();
    this.#watchers.add(watcher);
    if (start > revision) this.#markCaughtUp(watcher);
    else sink.onWatcherReady(watcher);
    this.#retentionTimer ??= this.#clock.after(RETENTION_INTERVAL_MS, () => this.#retentionTick());
    this.#progressTimer ??= this.#clock.after(PROGRESS_INTERVAL_MIN_MS, () => this.#progressTick());
    return watcher;
  }

  close(watcher: Watcher): void {
    if (watcher.pendingPositions !== null) this.#caughtUpWatcherIndex.remove(watcher);
    this.#watchers.delete(watcher);
    this.#unchangedRangeChecks.release(watcher);
    if (this.#watchers.size > 0) return;
    this.#store.holdChanges(Infinity);
    this.#lastBatch = null;
  }

  /**
   * Call after entries were applied. Schedules a dispatch of their changes for the end of this
   * event loop iteration, if one is needed. Returns whether a dispatch is scheduled.
   */
  onApplied(): boolean {
    // Discard the cached batch: a compaction may have removed the previous values (`prevKv`) that
    // its events carry.
    this.#lastBatch = null;
    if (this.#isDispatchScheduled || this.#watchers.size === 0) return this.#isDispatchScheduled;
    const isCompacted = this.#store.compactRevision > this.#checkedCompactRevision;
    if (!isCompacted && this.#skipUnwatched()) return false;
    this.#scheduleDispatch();
    return true;
  }

  /** Call after a snapshot has replaced the state, which invalidates all positions. */
  onSnapshotRestored(): void {
    this.#lastBatch = null;
    for (const watcher of this.#watchers) {
      // Nothing was pending for this watcher, so it is up to date with the last dispatch.
      if (watcher.pendingPositions?.length === 0 && watcher.revision <= this.#dispatchedRevision) {
        watcher.revision = this.#dispatchedRevision + 1;
        watcher.subRevision = 0;
      }
      this.#markBehind(watcher);
      this.#unchangedRangeChecks.release(watcher);
      watcher.sink.onWatcherReady(watcher);
    }
    if (this.#watchers.size > 0) this.#skipToEnd();
  }

  /**
   * Returns the watcher's next message: null if there is none yet, or `compacted` if changes that
   * it still needs have been discarded.
   */
  next(watcher: Watcher): WatchMessage | "compacted" | null {
    // The watcher keeps its revision, and `onSnapshotRestored` wakes it.
    if (this.#store.isLoading) return null;
    if (this.#isCompacted(watcher)) return this.#skipCompacted(watcher);
    const lastBatch = this.#lastBatch;
    if (lastBatch?.canShareWith(watcher) === true) {
      if (watcher.sink.sendsMessagePerWatch !== true) encodeEventsOnce(lastBatch.events);
      return this.#advance(watcher, lastBatch);
    }
    // Apply the work budget. The sink's limit on bytes per iteration is not enough, because a long
    // scan may find nothing to send.
    if (watcher.pendingPositions?.length !== 0 && this.#deferIfOverBudget(watcher)) return null;
    const { work } = this.#store;
    const batch = new EventBatch(this.#store, watcher);
    this.#deferredWork.charge(this.#store.work - work + WORK_PER_CHANGE * batch.changeCount);
    if (batch.events.length > 0) this.#lastBatch = batch;
    return this.#advance(watcher, batch);
  }

  /**
   * Lets another watcher reuse the `events` that {@link next} has just returned. If they are also
   * the next events of `watcher`, marks them as sent to it and returns true. Otherwise returns
   * false and changes nothing.
   */
  tryShareEvents(watcher: Watcher, events: readonly WatchEvent[]): boolean {
    const batch = this.#lastBatch;
    if (batch?.events !== events || !batch.canShareWith(watcher)) return false;
    this.#advance(watcher, batch);
    return true;
  }

  /** Moves the watcher back to the start of `revision`, from where it scans the history. */
  rewind(watcher: Watcher, revision: number): void {
    this.#markBehind(watcher);
    this.#unchangedRangeChecks.release(watcher);
    watcher.revision = revision;
    watcher.subRevision = 0;
    watcher.partlySentRevision = 0;
    watcher.sentRevision = Math.min(watcher.sentRevision, revision - 1);
  }

  /** Whether the watcher is behind, current or ahead. Do not call while entries are being applied. */
  syncState(watcher: Watcher): WatchSyncState {
    if (this.#store.isLoading) return "paused";
    if (!this.#isDispatchPaused && this.#dispatchPosition < this.#store.changes.end) {
      this.#dispatch();
    }
    if (this.#isDispatchPaused || watcher.pendingPositions?.length !== 0) return "behind";
    return watcher.revision > this.#store.revision + 1 ? "ahead" : "current";
  }

  #scheduleDispatch(): void {
    if (this.#isDispatchScheduled) return;
    this.#isDispatchScheduled = true;
    this.#clock.soon(() => {
      this.#isDispatchScheduled = false;
      this.#dispatch();
      if (this.#store.compactRevision <= this.#checkedCompactRevision) return;
      this.#checkedCompactRevision = this.#store.compactRevision;
      this.#wakeWatchersNeedingProgress();
    });
  }

  /** Tells the watcher's sink that a message may be ready, unless the watch has been closed. */
  #wake(watcher: Watcher): void {
    if (this.#watchers.has(watcher)) watcher.sink.onWatcherReady(watcher);
  }

  #isCompacted({ pendingPositions, revision }: Watcher): boolean {
    if (pendingPositions === null) return revision < this.#store.compactRevision;
    return (pendingPositions[0] ?? Infinity) < this.#store.changes.start;
  }

  #deferIfOverBudget(watcher: Watcher): boolean {
    if (this.#deferredWork.hasBudget()) return false;
    this.#deferredWork.add(watcher.sink, () => this.#wake(watcher));
    return true;
  }

  /**
   * Handles a watcher whose next revision has been compacted. If the sink allows skipping
   * (`skipsCompacted`), each call runs one step of a scan that checks whether the watcher has
   * missed a change. If no change was missed, the watcher moves past the compacted revisions. The
   * result has the same meaning as in {@link next}.
   */
  #skipCompacted(watcher: Watcher): WatchMessage | "compacted" | null {
    const { sink, request, revision, pendingPositions, partlySentRevision } = watcher;
    if (sink.skipsCompacted !== true || pendingPositions !== null || partlySentRevision > 0) {
      return "compacted";
    }
    const rangeScan = this.#unchangedRangeChecks.acquire(watcher);
    if (this.#deferIfOverBudget(watcher)) return null;
    const { work } = this.#store;
    this.#unchangedRangeChecks.step(watcher);
    const events = rangeScan.isComplete ? rangeScan.eventsAt(revision, request) : [];
    this.#deferredWork.charge(this.#store.work - work);
    if (events === null || rangeScan.refutes(revision)) return "compacted";
    sink.onWatcherReady(watcher);
    if (!rangeScan.isComplete) return null;
    this.#unchangedRangeChecks.release(watcher);
    watcher.revision = rangeScan.nextRevision ?? this.#store.revision + 1;
    watcher.subRevision = 0;
    return events.length === 0 ? null : { revision, isPart: false, events };
  }

  /** Moves the watcher past `batch`, which must hold its next events. */
  #advance(watcher: Watcher, batch: EventBatch): WatchMessage | null {
    const { changes } = this.#store;
    const { pendingPositions } = watcher;
    if (pendingPositions === null) {
      const position = changes.placeOf(watcher.revision) + watcher.subRevision + batch.changeCount;
      this.#moveTo(watcher, position);
      if (position === changes.end) this.#markCaughtUp(watcher);
      else watcher.sink.onWatcherReady(watcher);
    } else {
      pendingPositions.splice(0, batch.changeCount);
      const [nextPending] = pendingPositions;
      // The watcher can be past `#dispatchPosition`, if it scanned the history itself or has a
      // later start revision. Do not move it backwards.
      const watcherPosition =
        this.#dispatchPosition < changes.end ? changes.placeOf(watcher.revision) : 0;
      this.#moveTo(watcher, nextPending ?? Math.max(this.#dispatchPosition, watcherPosition));
      if (nextPending !== undefined) watcher.sink.onWatcherReady(watcher);
    }
    const message = this.#buildMessage(watcher, batch);
    // The client has received part of a revision and is waiting for the rest. The dispatch has
    // paused within that revision, and will not wake this watcher unless it finds another event for
    // it. So schedule a wake-up here, to send the revision's final message.
    if (watcher.partlySentRevision > 0 && pendingPositions?.length === 0) {
      this.#deferredWork.add(watcher.sink, () => this.#wake(watcher));
    }
    return message;
  }

  #buildMessage(watcher: Watcher, { events, lastRevision }: EventBatch): WatchMessage | null {
    const { revision } = watcher;
    const wasMidRevision = watcher.partlySentRevision > 0;
    const isPart = lastRevision === revision || watcher.partlySentRevision === revision;
    watcher.partlySentRevision = isPart ? revision : 0;
    const nowMs = this.#clock.nowMs();
    const isProgressDue = !isPart && this.#needsProgress(watcher, nowMs);
    // After a partial revision the client waits for the final message, even if that has no events.
    if (events.length === 0 && !isProgressDue && (isPart || !wasMidRevision)) return null;
    if (!isPart) watcher.sentRevision = Math.max(watcher.sentRevision, revision - 1);
    watcher.lastSentAtMs = nowMs;
    return { revision: isPart ? revision : revision - 1, isPart, events };
  }

  /** Records that every change before `position` has been sent or skipped. */
  #moveTo(watcher: Watcher, position: number): void {
    const { changes, revision } = this.#store;
    if (position >= changes.end) {
      watcher.revision = Math.max(watcher.revision, revision + 1);
      watcher.subRevision = 0;
      return;
    }
    watcher.revision = changes.revisionAt(position);
    watcher.subRevision = position - changes.placeOf(watcher.revision);
  }

  /**
   * Ends the watcher's scan of the history. From now on, `#dispatch` queues new changes for the
   * watcher.
   */
  #markCaughtUp(watcher: Watcher): void {
    if (watcher.pendingPositions !== null) return;
    watcher.pendingPositions = [];
    this.#caughtUpWatcherIndex.add(watcher);
  }

  #markBehind(watcher: Watcher): void {
    if (watcher.pendingPositions === null) return;
    watcher.pendingPositions = null;
    this.#caughtUpWatcherIndex.remove(watcher);
  }

  /**
   * If none of the new changes can match a watcher, marks those changes as dispatched and returns
   * true. This saves scheduling a dispatch.
   */
  #skipUnwatched(): boolean {
    const { end } = this.#store.changes;
    // Leave a large number of changes to `#dispatch`, which can pause, unlike this loop.
    if (end - this.#dispatchPosition > WORK_BUDGET_PER_TURN / 4) return false;
    for (let position = this.#dispatchPosition; position < end; position++) {
      if (this.#caughtUpWatcherIndex.mayHaveWatchers(this.#store.changedDigestAt(position))) {
        return false;
      }
    }
    this.#dispatchPosition = end;
    this.#dispatchedRevision = this.#store.revision;
    return true;
  }

  #dispatch(): void {
    this.#isDispatchPaused = false;
    // While there are no watchers, the store keeps no changes for them. The change at
    // `#dispatchPosition` may have been discarded, and must not be read.
    if (this.#watchers.size === 0 || this.#store.isLoading) return;
    const { changes } = this.#store;
    let queued = 0;
    let position = this.#dispatchPosition;
    for (let work = 0; position < changes.end && work < WORK_BUDGET_PER_TURN; position++) {
      work += 1;
      if (!this.#caughtUpWatcherIndex.mayHaveWatchers(this.#store.changedDigestAt(position))) {
        continue;
      }
      const revision = changes.revisionAt(position);
      const key = this.#store.changedKeyAt(position);
      const woken: Watcher[] = [];
      this.#caughtUpWatcherIndex.visit(key, (watcher) => {
        // The watcher starts later, or has already scanned this change while it was behind.
        if (revision < watcher.revision || watcher.pendingPositions === null) return;
        if (watcher.pendingPositions.length === 0) {
          watcher.revision = revision;
          watcher.subRevision = woken[0]?.subRevision ?? position - changes.placeOf(revision);
          woken.push(watcher);
        }
        watcher.pendingPositions.push(position);
        queued += 1;
        if (
          watcher.pendingPositions.length > this.#maxPendingPerWatcher ||
          queued > QUEUED_PER_DISPATCH_MAX
        ) {
          this.#markBehind(watcher);
        }
      });
      this.#pacer.notifyOrDelay(woken);
      work += WORK_PER_LOOKUP * (woken.length > 0 ? 2 : 1) + workOfBytes(key.length);
    }
    this.#dispatchPosition = position;
    this.#isDispatchPaused = position < changes.end;
    this.#dispatchedRevision = this.#isDispatchPaused
      ? changes.revisionAt(position) - 1
      : this.#store.revision;
    if (this.#isDispatchPaused) this.#scheduleDispatch();
  }

  /** Treats all changes so far as dispatched. */
  #skipToEnd(): void {
    this.#dispatchPosition = this.#store.changes.end;
    this.#positionAtLastTick = this.#dispatchPosition;
    this.#dispatchedRevision = this.#store.revision;
    this.#store.holdChanges(this.#dispatchPosition);
  }

  get #maxPendingPerWatcher(): number {
    return Math.min(
      PENDING_PER_WATCHER_MAX,
      Math.max(PENDING_PER_WATCHER_GUARANTEED, PENDING_TOTAL_MAX / this.#watchers.size),
    );
  }

  get #progressIntervalMs(): number {
    const scaledMs = this.#watchers.size * PROGRESS_MS_PER_WATCHER;
    return Math.min(PROGRESS_INTERVAL_MAX_MS, Math.max(PROGRESS_INTERVAL_MIN_MS, scaledMs));
  }

  /**
   * Whether to send the watcher a progress notification. One is due periodically, and at once if
   * the node is stopping or the revision from which the client would resume has been compacted.
   */
  #needsProgress({ request, sentRevision, lastSentAtMs }: Watcher, nowMs: number): boolean {
    const { revision, compactRevision } = this.#store;
    // There is no progress to report: the client already knows the store's revision, or the watch
    // starts at a future revision.
    if (sentRevision >= revision) return false;
    if (this.#isStopping) return true;
    const maxMs =
      request.wantsProgress === true
        ? REQUESTED_PROGRESS_INTERVAL_MAX_MS
        : PROGRESS_INTERVAL_MAX_MS;
    return (
      sentRevision + 1 < compactRevision ||
      nowMs - lastSentAtMs >= Math.min(maxMs, this.#progressIntervalMs)
    );
  }

  #wakeWatchersNeedingProgress(): void {
    const nowMs = this.#clock.nowMs();
    for (const watcher of this.#watchers) {
      if (this.#needsProgress(watcher, nowMs)) watcher.sink.onWatcherReady(watcher);
    }
  }

  #progressTick(): void {
    this.#progressTimer = null;
    if (this.#watchers.size === 0) return;
    this.#wakeWatchersNeedingProgress();
    const tickMs = Math.min(PROGRESS_INTERVAL_MIN_MS, this.#progressIntervalMs / 2);
    this.#progressTimer = this.#clock.after(tickMs, () => this.#progressTick());
  }

  #retentionTick(): void {
    this.#retentionTimer = null;
    if (this.#watchers.size === 0) return;
    this.#store.holdChanges(this.#positionAtLastTick);
    this.#positionAtLastTick = this.#dispatchPosition;
    this.#retentionTimer = this.#clock.after(RETENTION_INTERVAL_MS, () => this.#retentionTick());
  }
}
