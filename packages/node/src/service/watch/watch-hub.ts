import type { KeyRange, WatchEvent, WatchRequest } from "@quorate/wire";
import { isInRange } from "../../kv/mvcc/key-range.ts";
import type { KvStateMachine } from "../../kv/kv-state-machine.ts";
import type { Clock, Timer } from "../../ports/clock.ts";
import { WatcherIndex } from "./watcher-index.ts";

/** What a message tells at most: a client is to get something soon, and the loop to go on. */
const EVENTS_MAX = 1000;
const EVENT_BYTES_MAX: number = 256 * 1024;
/** Changes that one turn looks through for a watcher that is behind. */
const LOOKED_MAX = 4096;
/** Changes that wait for a watcher by themselves; with more, it looks through all of them. */
const PENDING_MAX = 1024;
/**
 * An idle watcher is notified of the store's revision this often, so that it can resume from there after a
 * compaction. With many watchers the interval grows, up to the maximum.
 */
const PROGRESS_MIN_MS = 500;
const PROGRESS_MAX_MS = 10_000;
const PROGRESS_MS_PER_WATCHER = 2;
/** Changes stay available for one to two of these intervals: a compaction ends no watch whose client reads. */
const HOLD_MS = 2500;

/** Where a watcher's events go: one connection. */
export interface WatchLine {
  /** The watcher has something to tell, as soon as there is room. */
  ready(watcher: Watcher): void;
}

/** What a watcher is told next. */
export interface WatchMessage {
  readonly revision: number;
  readonly isPart: boolean;
  readonly events: readonly WatchEvent[];
}

/** One watch. It remembers how far it is, and nothing of what it has still to tell. */
export interface Watcher {
  readonly request: WatchRequest;
  readonly range: KeyRange;
  readonly line: WatchLine;
  /** The first change that it was not told, and did not pass over: a revision and a place in it. */
  revision: number;
  sub: number;
  /** Places of changes that it has to tell; null: it is behind, and looks through all of them. */
  pending: number[] | null;
  /** The revision of which it was told a part, and has still to be told the rest; 0: none. */
  partRevision: number;
  /** Everything up to this revision was told. */
  toldRevision: number;
  toldMs: number;
}

/**
 * Tells watchers what has changed. Those that are up to date are found by the key that changed; one
 * that is behind, because it begins in the past or its client reads slowly, looks through the store's
 * changes from where it is. So a slow client costs as much memory as its place, and nobody else's time.
 */
export class WatchHub {
  readonly #store: KvStateMachine;
  readonly #clock: Clock;
  readonly #watchers = new Set<Watcher>();
  readonly #index = new WatcherIndex<Watcher>();
  /** The first change that was not handed to those that are up to date. */
  #next = 0;
  /** {@link #next} when the hold was last moved. */
  #nextBefore = 0;
  /** The store's revision when changes were handed out last. */
  #handedRevision = 0;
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

  /** The node is about to stop: its watchers should resume from the newest revision that it can vouch for. */
  beginStop(): void {
    this.#isStopping = true;
    this.#handOut();
    this.#notifyIdle();
  }

  /** For good: nobody is told anything more. */
  stop(): void {
    this.#holdTimer?.cancel();
    this.#progressTimer?.cancel();
    this.#watchers.clear();
  }

  /** Opens a watch; null: it begins before the oldest change that is known. */
  open(request: WatchRequest, line: WatchLine): Watcher | null {
    const { revision, compactRevision } = this.#store;
    const { startRevision, minRevision } = request;
    if (startRevision !== 0 && startRevision < compactRevision) return null;
    // What the client has seen elsewhere is not told again, though this node may not have it yet.
    const start = startRevision === 0 ? Math.max(revision, minRevision) + 1 : startRevision;
    const watcher: Watcher = {
      request,
      range: { key: request.key.slice(), rangeEnd: request.rangeEnd.slice() },
      line,
      revision: start,
      sub: 0,
      pending: null,
      partRevision: 0,
      toldRevision: start - 1,
      toldMs: this.#clock.nowMs(),
    };
    // Nobody was waiting for what has not been handed out.
    if (this.#watchers.size === 0) this.#beginHere();
    this.#watchers.add(watcher);
    if (start > revision) this.#catchUp(watcher);
    else line.ready(watcher);
    this.#holdTimer ??= this.#clock.after(HOLD_MS, () => this.#moveHold());
    this.#progressTimer ??= this.#clock.after(this.#progressMs, () => this.#progressTick());
    return watcher;
  }

  close(watcher: Watcher): void {
    if (watcher.pending !== null) this.#index.remove(watcher);
    this.#watchers.delete(watcher);
    if (this.#watchers.size === 0) this.#store.holdChanges(Infinity);
  }

  /** Entries were applied: their changes are handed out at the end of this turn of the loop. */
  applied(): void {
    if (this.#isScheduled || this.#watchers.size === 0) return;
    const isCompacted = this.#store.compactRevision > this.#compactRevision;
    if (!isCompacted && this.#passUnwatched()) return;
    this.#isScheduled = true;
    this.#clock.soon(() => {
      this.#isScheduled = false;
      this.#handOut();
      if (this.#store.compactRevision <= this.#compactRevision) return;
      this.#compactRevision = this.#store.compactRevision;
      this.#notifyIdle();
    });
  }

  /** Another state took the place of this one: places of changes mean nothing any more. */
  restored(): void {
    for (const watcher of this.#watchers) {
      // Nothing waited for it: it has missed nothing so far.
      if (watcher.pending?.length === 0 && watcher.revision <= this.#handedRevision) {
        watcher.revision = this.#handedRevision + 1;
        watcher.sub = 0;
      }
      this.#fallBehind(watcher);
      watcher.line.ready(watcher);
    }
    if (this.#watchers.size > 0) this.#beginHere();
  }

  /**
   * What `watcher` is told next: null, nothing now; `compacted`, changes that it has still to tell are
   * forgotten.
   */
  next(watcher: Watcher): WatchMessage | "compacted" | null {
    if (watcher.pending !== null) return this.#nextPending(watcher, watcher.pending);
    if (watcher.revision < this.#store.compactRevision) return "compacted";
    const { changes } = this.#store;
    const from = changes.placeOf(watcher.revision) + watcher.sub;
    const stop = Math.min(changes.end, from + LOOKED_MAX);
    const told = new Telling(this.#store, watcher);
    let place = from;
    for (; place < stop && told.hasRoom; place++) {
      if (isInRange(watcher.range, this.#store.changedKeyAt(place))) told.add(place);
    }
    const isDone = place === changes.end;
    this.#moveTo(watcher, place);
    if (isDone) this.#catchUp(watcher);
    else watcher.line.ready(watcher);
    return this.#messageOf(watcher, told);
  }

  #nextPending(watcher: Watcher, pending: number[]): WatchMessage | "compacted" | null {
    const [first] = pending;
    if (first !== undefined && first < this.#store.changes.start) return "compacted";
    const told = new Telling(this.#store, watcher);
    let count = 0;
    for (; count < pending.length && told.hasRoom; count++) told.add(pending[count] ?? 0);
    pending.splice(0, count);
    const [left] = pending;
    this.#moveTo(watcher, left ?? this.#next);
    if (left !== undefined) watcher.line.ready(watcher);
    return this.#messageOf(watcher, told);
  }

  #messageOf(watcher: Watcher, { events, lastRevision }: Telling): WatchMessage | null {
    const { revision } = watcher;
    const hadPart = watcher.partRevision > 0;
    const isPart = lastRevision === revision || watcher.partRevision === revision;
    watcher.partRevision = isPart ? revision : 0;
    const nowMs = this.#clock.nowMs();
    const isOverdue = !isPart && this.#needsProgress(watcher, nowMs);
    // A client that has a part waits for the end, though there may be nothing more for it.
    if (events.length === 0 && !isOverdue && (isPart || !hadPart)) return null;
    if (!isPart) watcher.toldRevision = Math.max(watcher.toldRevision, revision - 1);
    watcher.toldMs = nowMs;
    return { revision: isPart ? revision : revision - 1, isPart, events };
  }

  /** Everything before `place` was told or passed over. */
  #moveTo(watcher: Watcher, place: number): void {
    const { changes, revision } = this.#store;
    if (place >= changes.end) {
      watcher.revision = Math.max(watcher.revision, revision + 1);
      watcher.sub = 0;
      return;
    }
    watcher.revision = changes.revisionAt(place);
    watcher.sub = place - changes.placeOf(watcher.revision);
  }

  /** It has no more to look through: from now on changes find it. */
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

  /** Whether no new change can be for anybody: then they count as handed out, without another turn. */
  #passUnwatched(): boolean {
    const { end } = this.#store.changes;
    for (let place = this.#next; place < end; place++) {
      if (this.#index.mayWatch(this.#store.changedDigestAt(place))) return false;
    }
    this.#next = end;
    this.#handedRevision = this.#store.revision;
    return true;
  }

  #handOut(): void {
    // Without watchers no change is held, and the position may lie in what was compacted.
    if (this.#watchers.size === 0) return;
    const { changes } = this.#store;
    for (let place = this.#next; place < changes.end; place++) {
      if (!this.#index.mayWatch(this.#store.changedDigestAt(place))) continue;
      const revision = changes.revisionAt(place);
      this.#index.visit(this.#store.changedKeyAt(place), (watcher) => {
        // It begins later, or has looked at it while it was behind.
        if (revision < watcher.revision || watcher.pending === null) return;
        if (watcher.pending.length === 0) {
          watcher.revision = revision;
          watcher.sub = place - changes.placeOf(revision);
          watcher.line.ready(watcher);
        }
        watcher.pending.push(place);
        if (watcher.pending.length > PENDING_MAX) this.#fallBehind(watcher);
      });
    }
    this.#next = changes.end;
    this.#handedRevision = this.#store.revision;
  }

  /** All changes so far are handed out, or were for nobody. */
  #beginHere(): void {
    this.#next = this.#store.changes.end;
    this.#nextBefore = this.#next;
    this.#handedRevision = this.#store.revision;
    this.#store.holdChanges(this.#next);
  }

  get #progressMs(): number {
    const scaledMs = this.#watchers.size * PROGRESS_MS_PER_WATCHER;
    return Math.min(PROGRESS_MAX_MS, Math.max(PROGRESS_MIN_MS, scaledMs));
  }

  /** At once if its client could no longer resume from the last revision that it was sent. */
  #needsProgress({ toldRevision, toldMs }: Watcher, nowMs: number): boolean {
    const { revision, compactRevision } = this.#store;
    // A watch that waits for a future revision is sent nothing before it.
    if (toldRevision >= revision) return false;
    if (this.#isStopping) return true;
    return toldRevision + 1 < compactRevision || nowMs - toldMs >= this.#progressMs;
  }

  #notifyIdle(): void {
    const nowMs = this.#clock.nowMs();
    for (const watcher of this.#watchers) {
      if (this.#needsProgress(watcher, nowMs)) watcher.line.ready(watcher);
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

/** The events of one message. */
class Telling {
  readonly events: WatchEvent[] = [];
  /** Of the last event; 0: there is none. */
  lastRevision = 0;
  readonly #store: KvStateMachine;
  readonly #request: WatchRequest;
  #bytes = 0;

  constructor(store: KvStateMachine, { request }: Watcher) {
    this.#store = store;
    this.#request = request;
  }

  get hasRoom(): boolean {
    return this.events.length < EVENTS_MAX && this.#bytes < EVENT_BYTES_MAX;
  }

  add(place: number): void {
    const { prevKv, noPut, noDelete } = this.#request;
    const event = this.#store.eventAt(place, prevKv);
    if (event.type === "put" ? noPut : noDelete) return;
    this.lastRevision = event.kv.modRevision;
    this.events.push(event);
    this.#bytes += event.kv.key.length + event.kv.value.length + (event.prevKv?.value.length ?? 0);
  }
}
