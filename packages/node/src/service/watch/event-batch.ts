import type { KeyRange, WatchEvent, WatchRequest } from "@quorate/wire";
import type { KvStateMachine } from "../../kv/kv-state-machine.ts";
import { compareBytes } from "../../kv/primitives/compare-bytes.ts";
import { isInRange } from "../../kv/mvcc/key-range.ts";

/** Limits of one message, so that the client gets events soon and the event loop is not blocked. */
const MESSAGE_EVENTS_MAX = 1000;
const MESSAGE_BYTES_MAX: number = 256 * 1024;
/** Maximum number of changes scanned in one step for a watcher that is behind. */
const SCANNED_CHANGES_MAX = 4096;

/** Everything that decides which events a watcher gets next. */
export interface WatchCursor {
  readonly request: WatchRequest;
  readonly range: KeyRange;
  /** The revision of the next change to consider: the first that was neither sent nor skipped. */
  revision: number;
  /** That change's offset within its revision (etcd's sub-revision). */
  subRevision: number;
  /**
   * The changes to send, as positions in the store's history (`store.changes`). Null if the watcher
   * has fallen behind, and must scan the history to find its changes.
   */
  pendingPositions: number[] | null;
  /** If only some of a revision's events have been sent so far, that revision. Otherwise 0. */
  partlySentRevision: number;
}

/**
 * The events of one message. A batch is immutable, because several watchers may share it. See
 * {@link canShareWith}.
 */
export class EventBatch {
  readonly events: WatchEvent[] = [];
  /** The revision of the last event, or 0 if there is none. */
  lastRevision = 0;
  /**
   * How many changes the batch consumes. They come from the cursor's `pendingPositions` list, or
   * from the history if the watcher is scanning it.
   */
  readonly changeCount: number;
  readonly #store: KvStateMachine;
  /**
   * A copy of the cursor from before the batch, for comparison with other watchers' cursors. Its
   * `pendingPositions` list holds only the changes that the batch consumes and the next change
   * after them. That next change determines where the cursor ends up.
   */
  readonly #startCursor: WatchCursor;
  #bytes = 0;

  /** Collects the events that follow `cursor`, without moving it. */
  constructor(store: KvStateMachine, cursor: WatchCursor) {
    const { request, range, revision, subRevision, pendingPositions, partlySentRevision } = cursor;
    this.#store = store;
    this.#startCursor = {
      request,
      range,
      revision,
      subRevision,
      pendingPositions: null,
      partlySentRevision,
    };
    this.changeCount =
      pendingPositions === null
        ? this.#collectFromHistory()
        : this.#collectPending(pendingPositions);
    this.#startCursor.pendingPositions = pendingPositions?.slice(0, this.changeCount + 1) ?? null;
  }

  /**
   * Whether the watcher with the given cursor can share this batch: it needs the same events next,
   * and its cursor would end up at the same position.
   */
  canShareWith({
    request,
    range,
    revision,
    subRevision,
    pendingPositions,
    partlySentRevision,
  }: WatchCursor): boolean {
    const startCursor = this.#startCursor;
    const hasSameStart =
      revision === startCursor.revision &&
      subRevision === startCursor.subRevision &&
      partlySentRevision === startCursor.partlySentRevision;
    if (!hasSameStart || !hasSameFilters(request, startCursor.request)) return false;
    if (pendingPositions === null) {
      return startCursor.pendingPositions === null && isSameRange(range, startCursor.range);
    }
    if (startCursor.pendingPositions === null) return false;
    for (let at = 0; at <= this.changeCount; at++) {
      if (pendingPositions[at] !== startCursor.pendingPositions[at]) return false;
    }
    return true;
  }

  #collectPending(pending: readonly number[]): number {
    let count = 0;
    for (; count < pending.length && this.#canAdd(pending[count] ?? 0); count++) {
      this.#add(pending[count] ?? 0);
    }
    return count;
  }

  #collectFromHistory(): number {
    const { range, revision, subRevision } = this.#startCursor;
    const { changes } = this.#store;
    const start = changes.placeOf(revision) + subRevision;
    const stop = Math.min(changes.end, start + SCANNED_CHANGES_MAX);
    let position = start;
    for (; position < stop && this.#canAdd(position); position++) {
      if (isInRange(range, this.#store.changedKeyAt(position))) this.#add(position);
    }
    return position - start;
  }

  /**
   * Whether the change at `position` may be added to the batch. A batch that continues a partly
   * sent revision takes no changes from later revisions. The receiver then has to buffer only one
   * revision.
   */
  #canAdd(position: number): boolean {
    if (this.events.length >= MESSAGE_EVENTS_MAX || this.#bytes >= MESSAGE_BYTES_MAX) return false;
    const { partlySentRevision } = this.#startCursor;
    return (
      partlySentRevision === 0 || this.#store.changes.revisionAt(position) <= partlySentRevision
    );
  }

  #add(position: number): void {
    const { prevKv, noPut, noDelete } = this.#startCursor.request;
    const event = this.#store.eventAt(position, prevKv);
    if (event.type === "put" ? noPut : noDelete) return;
    this.lastRevision = event.kv.modRevision;
    this.events.push(event);
    this.#bytes += event.kv.key.length + event.kv.value.length + (event.prevKv?.value.length ?? 0);
  }
}

function hasSameFilters(a: WatchRequest, b: WatchRequest): boolean {
  return a.prevKv === b.prevKv && a.noPut === b.noPut && a.noDelete === b.noDelete;
}

function isSameRange(a: KeyRange, b: KeyRange): boolean {
  return compareBytes(a.key, b.key) === 0 && compareBytes(a.rangeEnd, b.rangeEnd) === 0;
}
