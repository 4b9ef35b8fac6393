import type { KeyRange, WatchEvent, WatchRequest } from "@quorate/wire";
import { isInRange } from "../../kv/mvcc/key-range.ts";
import type { KvStateMachine } from "../../kv/kv-state-machine.ts";
import type { Clock, Timer } from "../../ports/clock.ts";
import { WatcherIndex } from "./watcher-index.ts";

/** Limits of one message, so that the client gets events soon and the event loop is not blocked. */
const EVENTS_MAX = 1000;
const EVENT_BYTES_MAX: number = 256 * 1024;
/** Maximum number of changes scanned in one step for a watcher that is behind. */
const SCAN_MAX = 4096;
/** Maximum number of changes queued for a watcher. Beyond that, it scans the history instead. */
const PENDING_MAX = 1024;
/**
 * An idle watcher is notified of the store's revision this often, so that it can resume from there after a
 * compaction. With many watchers the interval grows, up to the maximum.
 */
const PROGRESS_MIN_MS = 500;
const PROGRESS_MAX_MS = 10_000;
const PROGRESS_MS_PER_WATCHER = 2;
/**
 * Changes are retained for one to two of these intervals, so that a compaction does not end a watch
 * whose client keeps up.
 */
const HOLD_MS = 2500;

/** The destination of a watcher's events: one connection. */
export interface WatchSink {
  /** Signals that the watcher may have a message. The sink pulls it when it has capacity. */
  ready(watcher: Watcher): void;
}

/** The next message for a watcher. */
export interface WatchMessage {
  readonly revision: number;
  readonly isPart: boolean;
  readonly events: readonly WatchEvent[];
}

/** One watch. It stores positions in the history, and no events. */
export interface Watcher {
  readonly request: WatchRequest;
  readonly range: KeyRange;
  readonly sink: WatchSink;
  /**
   * The first change that was neither sent nor skipped: its revision, and its offset (`sub`) in it.
   */
  revision: number;
  sub: number;
  /** Positions of the changes to send. Null if the watcher is behind, and scans the history. */
  pending: number[] | null;
  /** The revision that has been sent only in part, or 0. */
  partRevision: number;
  /** All events up to this revision have been sent. */
  sentRevision: number;
  sentMs: number;
}

/**
 * Notifies watchers of changes. Watchers that are up to date are looked up by the changed key. A
 * watcher that is behind, because it starts in the past or its client reads slowly, scans the
 * history from its own position. A slow client therefore needs no buffer, and delays no other.
 */
export class WatchHub {
  readonly #store: KvStateMachine;
  readonly #clock: Clock;
  readonly #watchers = new Set<Watcher>();
  readonly #index = new WatcherIndex<Watcher>();
  /** Position of the first change that has not been dispatched to the up-to-date watchers. */
  #next = 0;
  /** The value of {@link #next} when the hold was last moved. */
  #nextBefore = 0;
  /** The store's revision at the last dispatch. */
  #dispatchedRevision = 0;
  #isScheduled = false;
  #isStopping = false;
  /** The store's compactRevision when watchers were last checked against it. */
  #compactRevision = 0;
  #holdTimer: Timer | null = null;
  #progressTimer: Timer | null = null;

  constructor(store: KvStateMachine, clock: Clock) {
    this.#store = store;
    this.#clock = clock;
  }

  get watcherCount(): number {
    return this.#watchers.size;
  }

  /**
   * Call before the node stops. Sends progress, so that clients resume from the newest revision.
   */
  beginStop(): void {
    this.#isStopping = true;
    this.#dispatch();
    this.#notifyIdle();
  }

  /** Drops all watchers without notifying them. */
  stop(): void {
    this.#holdTimer?.cancel();
    this.#progressTimer?.cancel();
    this.#watchers.clear();
  }

  /** Opens a watch. Returns null if its start revision has been compacted. */
  open(request: WatchRequest, sink: WatchSink): Watcher | null {
    const { revision, compactRevision } = this.#store;
    const { startRevision, minRevision } = request;
    if (startRevision !== 0 && startRevision < compactRevision) return null;
    // Skip what the client has seen on another node, even if this node has not applied it yet.
    const start = startRevision === 0 ? Math.max(revision, minRevision) + 1 : startRevision;
    const watcher: Watcher = {
      request,
      range: { key: request.key.slice(), rangeEnd: request.rangeEnd.slice() },
      sink,
      revision: start,
      sub: 0,
      pending: null,
      partRevision: 0,
      sentRevision: start - 1,
      sentMs: this.#clock.nowMs(),
    };
    // Without watchers nothing was dispatched, so skip those changes.
    if (this.#watchers.size === 0) this.#skipToEnd();
    this.#watchers.add(watcher);
    if (start > revision) this.#catchUp(watcher);
    else sink.ready(watcher);
    this.#holdTimer ??= this.#clock.after(HOLD_MS, () => this.#moveHold());
    this.#progressTimer ??= this.#clock.after(this.#progressMs, () => this.#progressTick());
    return watcher;
  }

  close(watcher: Watcher): void {
    if (watcher.pending !== null) this.#index.remove(watcher);
    this.#watchers.delete(watcher);
    if (this.#watchers.size === 0) this.#store.holdChanges(Infinity);
  }

  /**
   * Call after entries were applied. Dispatches their changes at the end of this loop iteration.
   */
  applied(): void {
    if (this.#isScheduled || this.#watchers.size === 0) return;
    const isCompacted = this.#store.compactRevision > this.#compactRevision;
    if (!isCompacted && this.#skipUnwatched()) return;
    this.#isScheduled = true;
    this.#clock.soon(() => {
      this.#isScheduled = false;
      this.#dispatch();
      if (this.#store.compactRevision <= this.#compactRevision) return;
      this.#compactRevision = this.#store.compactRevision;
      this.#notifyIdle();
    });
  }

  /** Call after a snapshot has replaced the state, which invalidates all positions. */
  restored(): void {
    for (const watcher of this.#watchers) {
      // Nothing was pending for this watcher, so it is up to date with the last dispatch.
      if (watcher.pending?.length === 0 && watcher.revision <= this.#dispatchedRevision) {
        watcher.revision = this.#dispatchedRevision + 1;
        watcher.sub = 0;
      }
      this.#fallBehind(watcher);
      watcher.sink.ready(watcher);
    }
    if (this.#watchers.size > 0) this.#skipToEnd();
  }

  /**
   * Returns the watcher's next message: null if there is none yet, or `compacted` if changes that
   * it still needs have been discarded.
   */
  next(watcher: Watcher): WatchMessage | "compacted" | null {
    if (watcher.pending !== null) return this.#nextPending(watcher, watcher.pending);
    if (watcher.revision < this.#store.compactRevision) return "compacted";
    const { changes } = this.#store;
    const from = changes.placeOf(watcher.revision) + watcher.sub;
    const stop = Math.min(changes.end, from + SCAN_MAX);
    const batch = new EventBatch(this.#store, watcher);
    let position = from;
    for (; position < stop && !batch.isFull; position++) {
      if (isInRange(watcher.range, this.#store.changedKeyAt(position))) batch.add(position);
    }
    const isDone = position === changes.end;
    this.#moveTo(watcher, position);
    if (isDone) this.#catchUp(watcher);
    else watcher.sink.ready(watcher);
    return this.#messageOf(watcher, batch);
  }

  #nextPending(watcher: Watcher, pending: number[]): WatchMessage | "compacted" | null {
    const [first] = pending;
    if (first !== undefined && first < this.#store.changes.start) return "compacted";
    const batch = new EventBatch(this.#store, watcher);
    let count = 0;
    for (; count < pending.length && !batch.isFull; count++) batch.add(pending[count] ?? 0);
    pending.splice(0, count);
    const [left] = pending;
    this.#moveTo(watcher, left ?? this.#next);
    if (left !== undefined) watcher.sink.ready(watcher);
    return this.#messageOf(watcher, batch);
  }

  #messageOf(watcher: Watcher, { events, lastRevision }: EventBatch): WatchMessage | null {
    const { revision } = watcher;
    const hadPart = watcher.partRevision > 0;
    const isPart = lastRevision === revision || watcher.partRevision === revision;
    watcher.partRevision = isPart ? revision : 0;
    const nowMs = this.#clock.nowMs();
    const isOverdue = !isPart && this.#needsProgress(watcher, nowMs);
    // After a partial revision the client waits for the final message, even if that has no events.
    if (events.length === 0 && !isOverdue && (isPart || !hadPart)) return null;
    if (!isPart) watcher.sentRevision = Math.max(watcher.sentRevision, revision - 1);
    watcher.sentMs = nowMs;
    return { revision: isPart ? revision : revision - 1, isPart, events };
  }

  /** Records that every change before `position` has been sent or skipped. */
  #moveTo(watcher: Watcher, position: number): void {
    const { changes, revision } = this.#store;
    if (position >= changes.end) {
      watcher.revision = Math.max(watcher.revision, revision + 1);
      watcher.sub = 0;
      return;
    }
    watcher.revision = changes.revisionAt(position);
    watcher.sub = position - changes.placeOf(watcher.revision);
  }

  /** Ends the watcher's scan. From now on, changes are dispatched to it through the index. */
  #catchUp(watcher: Watcher): void {
    if (watcher.pending !== null) return;
    watcher.pending = [];
    this.#index.add(watcher);
  }

  #fallBehind(watcher: Watcher): void {
    if (watcher.pending === null) return;
    watcher.pending = null;
    this.#index.remove(watcher);
  }

  /**
   * If no new change can match a watcher, marks them all as dispatched and returns true. This saves
   * scheduling a dispatch.
   */
  #skipUnwatched(): boolean {
    const { end } = this.#store.changes;
    for (let position = this.#next; position < end; position++) {
      if (this.#index.mayWatch(this.#store.changedDigestAt(position))) return false;
    }
    this.#next = end;
    this.#dispatchedRevision = this.#store.revision;
    return true;
  }

  #dispatch(): void {
    // Without watchers no changes are retained, so the position may have been compacted.
    if (this.#watchers.size === 0) return;
    const { changes } = this.#store;
    for (let position = this.#next; position < changes.end; position++) {
      if (!this.#index.mayWatch(this.#store.changedDigestAt(position))) continue;
      const revision = changes.revisionAt(position);
      this.#index.visit(this.#store.changedKeyAt(position), (watcher) => {
        // The watcher starts later, or has already scanned this change while it was behind.
        if (revision < watcher.revision || watcher.pending === null) return;
        if (watcher.pending.length === 0) {
          watcher.revision = revision;
          watcher.sub = position - changes.placeOf(revision);
          watcher.sink.ready(watcher);
        }
        watcher.pending.push(position);
        if (watcher.pending.length > PENDING_MAX) this.#fallBehind(watcher);
      });
    }
    this.#next = changes.end;
    this.#dispatchedRevision = this.#store.revision;
  }

  /** Treats all changes so far as dispatched. */
  #skipToEnd(): void {
    this.#next = this.#store.changes.end;
    this.#nextBefore = this.#next;
    this.#dispatchedRevision = this.#store.revision;
    this.#store.holdChanges(this.#next);
  }

  get #progressMs(): number {
    const scaledMs = this.#watchers.size * PROGRESS_MS_PER_WATCHER;
    return Math.min(PROGRESS_MAX_MS, Math.max(PROGRESS_MIN_MS, scaledMs));
  }

  /** Progress is due immediately if the client could no longer resume from its last revision. */
  #needsProgress({ sentRevision, sentMs }: Watcher, nowMs: number): boolean {
    const { revision, compactRevision } = this.#store;
    // A watch that waits for a future revision is sent nothing before it.
    if (sentRevision >= revision) return false;
    if (this.#isStopping) return true;
    return sentRevision + 1 < compactRevision || nowMs - sentMs >= this.#progressMs;
  }

  #notifyIdle(): void {
    const nowMs = this.#clock.nowMs();
    for (const watcher of this.#watchers) {
      if (this.#needsProgress(watcher, nowMs)) watcher.sink.ready(watcher);
    }
  }

  #progressTick(): void {
    this.#progressTimer = null;
    if (this.#watchers.size === 0) return;
    this.#notifyIdle();
    this.#progressTimer = this.#clock.after(this.#progressMs / 2, () => this.#progressTick());
  }

  #moveHold(): void {
    this.#holdTimer = null;
    if (this.#watchers.size === 0) return;
    this.#store.holdChanges(this.#nextBefore);
    this.#nextBefore = this.#next;
    this.#holdTimer = this.#clock.after(HOLD_MS, () => this.#moveHold());
  }
}

/** Collects the events of one message. */
class EventBatch {
  readonly events: WatchEvent[] = [];
  /** The revision of the last event, or 0 if there is none. */
  lastRevision = 0;
  readonly #store: KvStateMachine;
  readonly #request: WatchRequest;
  #bytes = 0;

  constructor(store: KvStateMachine, { request }: Watcher) {
    this.#store = store;
    this.#request = request;
  }

  get isFull(): boolean {
    return this.events.length >= EVENTS_MAX || this.#bytes >= EVENT_BYTES_MAX;
  }

  add(position: number): void {
    const { prevKv, noPut, noDelete } = this.#request;
    const event = this.#store.eventAt(position, prevKv);
    if (event.type === "put" ? noPut : noDelete) return;
    this.lastRevision = event.kv.modRevision;
    this.events.push(event);
    this.#bytes += event.kv.key.length + event.kv.value.length + (event.prevKv?.value.length ?? 0);
  }
}
