/*
 * Waits in the queue of a lock, an election or a semaphore. Each contender has a key, and the queue
 * is ordered by token, which is the key's create revision. The contenders that belong to this
 * client are called waiters.
 * If a waiter is near the front, the client watches all of the queue's keys. That one watch shows
 * both that the older contenders have gone and that the waiter's own key is still there. So a lock
 * handover takes one commit and no read.
 * Further back, the client watches only a few single keys ahead of its waiter. So a release
 * notifies a bounded number of clients, no matter how many are waiting.
 */
import type { StackTimer } from "@quorate/wire/net";
import { addAbortListener, removeAbortListener } from "../runtime/abort-listeners.ts";
import type { ClientCalls } from "../connection/client-calls.ts";
import { RequestError } from "../runtime/request-error.ts";
import { type Contenders, isCompacted } from "./contenders.ts";
import type { Keys } from "../values/keys.ts";
import { type AdmissionRule, WaitQueue, type Ticket, type WaitResult } from "./wait-queue.ts";
import type { Reads } from "../store/reads.ts";
import type { Watch, WatchChange } from "../store/watch-options.ts";
import type { Watches } from "../store/watch.ts";
import { untilWithdrawn } from "./withdrawal.ts";

/**
 * A client starts to watch the whole queue shortly before its waiter's turn, so that the watch is
 * ready in time. This is the margin, in queue positions.
 */
const START_FULL_WATCH_DISTANCE = 4;
/**
 * A client switches back to watching single keys if its oldest waiter is about this many positions
 * from its turn.
 */
const STOP_FULL_WATCH_DISTANCE = 32;
/**
 * A waiter that watches single keys needs one watch per permit of the semaphore. If a semaphore has
 * more permits than this, clients always watch the whole queue instead.
 */
const SINGLE_KEY_WATCHES_MAX = 16;
/**
 * A watch on the whole queue also delivers events for any unrelated keys that the application
 * stores under the lock's prefix. Many such events would delay a lock handover. So if they total
 * more than this many bytes between two changes of the queue, single keys are watched instead.
 */
const UNRELATED_EVENTS_MAX_BYTES: number = 64 * 1024;
const EVENT_OVERHEAD_BYTES = 256;
const LEADER_CHECK_INTERVAL_MS = 500;

interface WatcherDependencies {
  readonly calls: ClientCalls;
  readonly reads: Reads;
  readonly watches: Pick<Watches, "watch">;
}

/** A contender's key and token (its `Ticket`), with a callback. */
interface WatchedTicket extends Ticket {
  /**
   * Called once, when the watcher stops monitoring the contender's own key. That happens when the
   * contender gets its turn, or when the watcher switches to single keys further ahead. `revision`
   * is a revision at which the contender's key still existed.
   */
  readonly onUnwatched: (revision: number) => void;
}

interface Waiter extends Ticket {
  /** The callback from {@link WatchedTicket}. It is set to null after it has been called. */
  onUnwatched: WatchedTicket["onUnwatched"] | null;
  /** Whether this waiter has already been checked against the queue. */
  wasChecked: boolean;
  resolve(result: WaitResult): void;
  reject(error: unknown): void;
}

const watchersByClient = new WeakMap<WatcherDependencies, Map<string, QueueWatcher>>();

/**
 * Waits for the turn of a contender that has already put its key. A client's waiters in the same
 * queue share one watcher.
 */
export function waitInQueue(
  deps: WatcherDependencies,
  { contenders, admission }: { readonly contenders: Contenders; readonly admission: AdmissionRule },
  ticket: WatchedTicket,
  signal: AbortSignal,
): Promise<WaitResult> {
  const watchersById = watchersByClient.get(deps) ?? new Map<string, QueueWatcher>();
  watchersByClient.set(deps, watchersById);
  const id = contenders.keyOf(admission.encodedLimit ?? "").toString("latin1");
  const watcher =
    watchersById.get(id) ??
    new QueueWatcher(deps, contenders, admission, () => watchersById.delete(id));
  watchersById.set(id, watcher);
  return watcher.wait(ticket, signal);
}

/** Follows one queue for as long as this client has waiters in it. */
class QueueWatcher {
  readonly #deps: WatcherDependencies;
  readonly #contenders: Contenders;
  readonly #admission: AdmissionRule;
  readonly #onEmpty: () => void;
  readonly #waiters = new Set<Waiter>();
  /** Aborting it ends the current read or watches. If waiters remain, the queue is read again. */
  #watchController: AbortController | null = null;
  /** The local copy of the queue. Null unless the whole queue is being watched. */
  #watchedQueue: WaitQueue | null = null;
  /**
   * While single keys ahead of a waiter are being watched, this is that waiter's token. Otherwise
   * 0.
   */
  #singleKeyWaiterToken = 0;
  #isResolveScheduled = false;
  #leaderCheckTimer: StackTimer | null = null;
  #hasHeavyUnrelatedTraffic = false;

  constructor(
    deps: WatcherDependencies,
    contenders: Contenders,
    admission: AdmissionRule,
    onEmpty: () => void,
  ) {
    this.#deps = deps;
    this.#contenders = contenders;
    this.#admission = admission;
    this.#onEmpty = onEmpty;
  }

  wait({ key, token, onUnwatched }: WatchedTicket, signal: AbortSignal): Promise<WaitResult> {
    return new Promise((resolve, reject) => {
      const onAbort = (): void => {
        const message = "the wait was canceled by its abort signal";
        waiter.reject(new RequestError("canceled", "notApplied", { message }));
      };
      const withCleanup =
        <Value>(settle: (value: Value) => void) =>
        (value: Value): void => {
          removeAbortListener(signal, onAbort);
          this.#remove(waiter);
          settle(value);
        };
      const waiter: Waiter = {
        key,
        token,
        onUnwatched,
        wasChecked: false,
        resolve: withCleanup(resolve),
        reject: withCleanup(reject),
      };
      this.#waiters.add(waiter);
      addAbortListener(signal, onAbort);
      if (signal.aborted) onAbort();
      else if (this.#watchController === null) void this.#run();
      // The current watches are on keys ahead of another waiter, but the new waiter is further
      // ahead in the queue. This happens if the reply to its put was late. Abort the watches, so
      // that the queue is read again.
      else if (token < this.#singleKeyWaiterToken) this.#watchController.abort();
      else if (this.#singleKeyWaiterToken > 0) notifyUnwatched(waiter, token);
      else this.#resolveWaitersSoon();
    });
  }

  #remove(waiter: Waiter): void {
    if (!this.#waiters.delete(waiter) || this.#waiters.size > 0) return;
    this.#onEmpty();
    this.#watchController?.abort();
  }

  async #run(): Promise<void> {
    while (this.#waiters.size > 0) {
      const controller = new AbortController();
      this.#watchController = controller;
      try {
        await this.#readAndWatch(controller.signal);
      } catch (error) {
        if (controller.signal.aborted || isCompacted(error)) continue;
        for (const waiter of this.#waiters) waiter.reject(error);
      } finally {
        this.#watchedQueue = null;
        this.#singleKeyWaiterToken = 0;
        this.#leaderCheckTimer?.cancel();
        controller.abort();
      }
    }
  }

  async #readAndWatch(signal: AbortSignal): Promise<void> {
    const limits = { timeoutMs: Infinity, signal };
    const queue = await WaitQueue.read(this.#deps.reads, this.#contenders, this.#admission, limits);
    this.#resolveWaiters(queue);
    const token = this.#lowestWaiterToken();
    // Nothing to watch: no waiter remains, or all remaining ones joined after the read.
    if (token > queue.revision) return;
    this.#checkLeaderLater(this.#deps.calls.context.nodes.leaderEndpoint);
    const watch = (keys: Keys): Watch =>
      this.#deps.watches.watch(keys, { startRevision: queue.revision + 1, signal }, "leader");
    if (
      !this.#hasHeavyUnrelatedTraffic &&
      !this.#isFarBack(queue, token, START_FULL_WATCH_DISTANCE)
    ) {
      await this.#followWholeQueue(queue, watch(this.#contenders.range));
      return;
    }
    // At most `limit` contenders hold the lock at a time. So it is enough to watch any `limit`
    // contenders ahead of this waiter: its turn cannot come until one of them leaves.
    const ahead = queue.aheadOf(token);
    const end = ahead.length - (this.#hasHeavyUnrelatedTraffic ? 0 : START_FULL_WATCH_DISTANCE);
    const watched = ahead.slice(Math.max(0, end - this.#admission.limit), end);
    this.#singleKeyWaiterToken = token;
    for (const waiter of this.#waiters) {
      notifyUnwatched(waiter, Math.max(waiter.token, queue.revision));
    }
    await Promise.race(watched.map(({ key, lease }) => untilWithdrawn(watch(key), lease)));
  }

  async #followWholeQueue(queue: WaitQueue, watch: Watch): Promise<void> {
    this.#watchedQueue = queue;
    let unrelatedBytes = 0;
    for await (const change of watch) {
      if (queue.apply(change)) {
        unrelatedBytes = 0;
        this.#resolveWaitersSoon();
      } else unrelatedBytes += estimateEventBytes(change);
      this.#hasHeavyUnrelatedTraffic =
        unrelatedBytes > UNRELATED_EVENTS_MAX_BYTES &&
        this.#admission.limit <= SINGLE_KEY_WATCHES_MAX;
      if (this.#hasHeavyUnrelatedTraffic) return;
    }
  }

  /**
   * Resolves waiters only after all changes that have arrived are applied, because a later change
   * may delete a waiter's own key.
   */
  #resolveWaitersSoon(): void {
    if (this.#watchedQueue === null || this.#isResolveScheduled) return;
    this.#isResolveScheduled = true;
    this.#deps.calls.context.platform.stack.soon(() => {
      this.#isResolveScheduled = false;
      const queue = this.#watchedQueue;
      if (queue === null) return;
      this.#resolveWaiters(queue);
      if (this.#isFarBack(queue, this.#lowestWaiterToken(), STOP_FULL_WATCH_DISTANCE)) {
        this.#watchController?.abort();
      }
    });
  }

  #resolveWaiters(queue: WaitQueue): void {
    for (const waiter of this.#waiters) {
      if (waiter.token > queue.revision) continue;
      const result = queue.resultFor(waiter, !waiter.wasChecked);
      waiter.wasChecked = true;
      if (result?.kind === "admitted") notifyUnwatched(waiter, queue.revision);
      if (result !== null) waiter.resolve(result);
    }
  }

  /** Infinity if there are no waiters. */
  #lowestWaiterToken(): number {
    let lowest = Infinity;
    for (const { token } of this.#waiters) lowest = Math.min(lowest, token);
    return lowest;
  }

  /** Whether the waiter is far enough back to watch single keys. */
  #isFarBack(queue: WaitQueue, token: number, distance: number): boolean {
    const { limit } = this.#admission;
    const minContendersAhead = distance + 2 * limit;
    return (
      limit <= SINGLE_KEY_WATCHES_MAX &&
      queue.aheadOf(token, minContendersAhead).length === minContendersAhead
    );
  }

  /**
   * Restarts the watches when the Raft leader changes. The old leader may be frozen or cut off, and
   * a watch that it serves would take seconds to detect the failure.
   */
  #checkLeaderLater(watchedEndpoint: string | null): void {
    const { nodes, platform } = this.#deps.calls.context;
    this.#leaderCheckTimer = platform.stack.after(LEADER_CHECK_INTERVAL_MS, () => {
      if (nodes.leaderEndpoint === null || nodes.leaderEndpoint === watchedEndpoint) {
        this.#checkLeaderLater(watchedEndpoint);
      } else this.#watchController?.abort();
    });
  }
}

function notifyUnwatched(waiter: Waiter, revision: number): void {
  waiter.onUnwatched?.(revision);
  waiter.onUnwatched = null;
}

function estimateEventBytes({ events }: WatchChange): number {
  return events.reduce((sum, { kv }) => sum + EVENT_OVERHEAD_BYTES + kv.value.length, 0);
}
