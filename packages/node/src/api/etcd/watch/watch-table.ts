import type { KeyRange } from "@quorate/wire";
import { LIMITS, withLegalBounds } from "@quorate/wire";
import type { WatchCreateRequest, WatchId } from "@quorate/wire/etcd";
import type { Account } from "../../../budget/account.ts";
import { compareBytes } from "../../../kv/primitives/compare-bytes.ts";
import { endOf, isOneKey } from "../../../kv/mvcc/key-range.ts";
import type { NodeService } from "../../../service/node-service.ts";
import type { Refusal } from "../../../service/refusal.ts";
import type { RequestContext } from "../../../service/request-context.ts";
import type { Watcher, WatchSink } from "../../../service/watch/watch-hub.ts";
import { EtcdWatch, toNativeWatch } from "./etcd-watch.ts";

/** The memory that one watch uses, excluding its keys, as measured on Node.js 26. */
const WATCH_OVERHEAD_BYTES = 2304;

/** The number of open watches on one connection. All of the connection's streams share this counter. */
export interface WatchCount {
  watches: number;
}

export interface WatchTableOptions {
  readonly service: Pick<NodeService, "watch">;
  readonly context: RequestContext;
  readonly watchCount: WatchCount;
  /** Tracks and limits the memory that the connection uses. */
  readonly account: Account;
  /** Called when a watch may have something to send. */
  readonly onReady: () => void;
}

/** Why a watch was not opened: either the error text that etcd uses, or this node's own error. */
export type Rejection = string | Refusal;

/** The watches of one stream, by etcd watch id, and the round-robin order in which they are served. */
export class WatchTable implements WatchSink {
  /**
   * If automatic compaction removes revisions that had no events for a watch, the watch skips them
   * instead of failing.
   */
  readonly skipsCompacted = true;
  /** Each watch gets its events in a message of its own, as in etcd. */
  readonly sendsMessagePerWatch = true;
  readonly #options: WatchTableOptions;
  readonly #watches = new Map<WatchId, EtcdWatch>();
  /**
   * The same watches, by request id. Each etcd watch wraps a watch of Quorate's native protocol,
   * which is identified by a request id. The etcd watch id cannot be reused for that, because not
   * every watch id is a valid request id.
   */
  readonly #watchesByRequestId = new Map<number, EtcdWatch>();
  #nextRequestId = 0;
  /** The request ids of the watches that may have events, in round-robin order. */
  readonly #readyRequestIds = new Set<number>();
  /**
   * The position in `#readyRequestIds`. It is kept between calls of `takeReady`, because a new Set
   * iterator would have to skip all deleted entries again.
   */
  #readyIterator = this.#readyRequestIds.values();
  #nextWatchId = 0;

  constructor(options: WatchTableOptions) {
    this.#options = options;
  }

  get size(): number {
    return this.#watches.size;
  }

  get hasReady(): boolean {
    return this.#readyRequestIds.size > 0;
  }

  all(): Iterable<EtcdWatch> {
    return this.#watches.values();
  }

  /**
   * The watch id for `request`: the id that the client chose, or the next free id if the client
   * sent 0.
   */
  idFor({ watchId }: WatchCreateRequest): WatchId {
    if (watchId !== 0) return watchId;
    while (this.#watches.has(this.#nextWatchId)) this.#nextWatchId += 1;
    return this.#nextWatchId;
  }

  /**
   * Marks the id that `idFor` generated as used. Call it for every watch that is created, even one
   * that is cancelled at once.
   */
  markIdUsed({ watchId }: WatchCreateRequest): void {
    if (watchId === 0) this.#nextWatchId += 1;
  }

  /**
   * Opens a watch. If `request` has no start revision, the watch gets no events at or before
   * `minRevision`.
   */
  open(request: WatchCreateRequest, id: WatchId, minRevision: number): EtcdWatch | Rejection {
    const { service, context, watchCount, account } = this.#options;
    const uncheckedRequest = toNativeWatch(request, this.#nextRequestId++, minRevision);
    if (isEmptyRange(uncheckedRequest)) return "mvcc: watcher range is empty";
    const nativeRequest = { ...uncheckedRequest, ...withLegalBounds(uncheckedRequest) };
    if (this.#watches.has(id)) return "mvcc: duplicate watch ID provided on the WatchStream";
    if (watchCount.watches >= LIMITS.watches.value) {
      const message = `a connection can have at most ${LIMITS.watches.value} watches`;
      return { code: "overloaded", message };
    }
    const memoryRefusal = account.tryCharge("watches", watchBytes(nativeRequest));
    if (memoryRefusal !== null) return memoryRefusal;
    const nativeWatcher = service.watch(nativeRequest, context, this);
    if ("code" in nativeWatcher) {
      account.release("watches", watchBytes(nativeRequest));
      return nativeWatcher;
    }
    const watch = new EtcdWatch(id, nativeWatcher, request);
    this.#watches.set(id, watch);
    this.#watchesByRequestId.set(nativeRequest.requestId, watch);
    watchCount.watches += 1;
    return watch;
  }

  /** Returns false if there is no such watch. */
  close(id: WatchId): boolean {
    const watch = this.#watches.get(id);
    if (watch === undefined) return false;
    watch.source.close();
    this.#options.account.release("watches", watchBytes(watch.source.request));
    this.#watches.delete(id);
    this.#watchesByRequestId.delete(watch.source.request.requestId);
    this.#readyRequestIds.delete(watch.source.request.requestId);
    this.#options.watchCount.watches -= 1;
    return true;
  }

  onWatcherReady({ request }: Pick<Watcher, "request">): void {
    this.#readyRequestIds.add(request.requestId);
    this.#options.onReady();
  }

  takeReady(): EtcdWatch | null {
    if (this.#readyRequestIds.size === 0) return null;
    let id = this.#readyIterator.next().value;
    if (id === undefined) {
      this.#readyIterator = this.#readyRequestIds.values();
      id = this.#readyIterator.next().value;
    }
    if (id === undefined) return null;
    this.#readyRequestIds.delete(id);
    return this.#watchesByRequestId.get(id) ?? null;
  }

  /**
   * Whether every watch has been sent all events so far. Watches that are behind are queued to be
   * served.
   */
  checkAllCurrentAndQueueLagging(): boolean {
    let areCurrent = true;
    for (const watch of this.#watches.values()) {
      const syncState = watch.syncState();
      if (syncState === "behind") this.onWatcherReady(watch.source);
      if (syncState !== "current") areCurrent = false;
    }
    return areCurrent;
  }
}

function watchBytes({ key, rangeEnd }: KeyRange): number {
  return WATCH_OVERHEAD_BYTES + key.length + rangeEnd.length;
}

function isEmptyRange(range: KeyRange): boolean {
  const end = isOneKey(range) ? null : endOf(range);
  return end !== null && compareBytes(end, range.key) <= 0;
}
