import type { WatchCreated, WatchEvents, WatchRequest } from "@quorate/wire";
import { isValidKeySize } from "../../kv/commands/kv-command.ts";
import { hasFeature } from "../../kv/primitives/features.ts";
import type { KvStateMachine } from "../../kv/kv-state-machine.ts";
import { copyRange } from "../../kv/mvcc/key-range.ts";
import type { Refusal } from "../refusal.ts";
import { compactedRefusal, keySizeRefusal } from "../refusal.ts";
import type { WatchHub, WatchSink, WatchSyncState } from "./watch-hub.ts";

type WatchedStore = Pick<KvStateMachine, "revision" | "compactRevision" | "level">;

/**
 * An open watch, from which the native API or the etcd API pulls events. The connection's
 * `WatchSink` is notified when there may be events. The connection then calls `next` when it has
 * room to send.
 */
export interface OpenWatch {
  /** A copy of the request that opened the watch. Its key range selects the events. */
  readonly request: WatchRequest;
  /** The first reply to send. */
  readonly createdReply: WatchCreated;
  /** Returns null if there is nothing to send. After a refusal the watch must be closed. */
  next(): WatchEvents | Refusal | null;
  /**
   * Lets several watches reuse one message. `message` must have just come from another watch's
   * `next`. If this watch would produce the same events, this watch advances past them, and the
   * method returns true. The caller must then deliver `message` for this watch too.
   */
  tryShareMessage(message: WatchEvents): boolean;
  /**
   * Moves the watch back, so that `next` repeats the events starting at `revision`. The caller must
   * not have delivered any of them.
   */
  rewind(revision: number): void;
  /** Whether the watch is behind, current with or ahead of the store's revision. */
  syncState(): WatchSyncState;
  close(): void;
}

/**
 * Validates watch requests, and registers them with the `WatchHub`, which distributes the store's
 * changes to all watchers.
 */
export class WatchRequests {
  readonly #hub: WatchHub;
  readonly #store: WatchedStore;

  constructor(hub: WatchHub, store: WatchedStore) {
    this.#hub = hub;
    this.#store = store;
  }

  open(request: WatchRequest, sink: WatchSink): OpenWatch | Refusal {
    const [hub, store] = [this.#hub, this.#store];
    const refusal = this.#validate(request);
    if (refusal !== null) return refusal;
    const { requestId, startRevision } = request;
    // The request's keys are views into the network frame. Copy them, or the long-lived watcher
    // would keep the whole frame in memory.
    const watcher = hub.open({ ...request, ...copyRange(request) }, sink);
    if (watcher === null) return compactedRefusal(startRevision, store.compactRevision);
    const { revision } = store;
    return {
      request: watcher.request,
      createdReply: { type: "WatchCreated", requestId, revision, startRevision: watcher.revision },
      next: () => {
        const message = hub.next(watcher);
        if (message === "compacted") {
          return compactedRefusal(watcher.revision, store.compactRevision);
        }
        return message === null ? null : { type: "WatchEvents", requestId, ...message };
      },
      tryShareMessage: ({ events }) => hub.tryShareEvents(watcher, events),
      rewind: (to) => hub.rewind(watcher, to),
      syncState: () => hub.syncState(watcher),
      close: () => hub.close(watcher),
    };
  }

  #validate({ key, minRevision }: WatchRequest): Refusal | null {
    if (!hasFeature(this.#store, "mvcc")) return { code: "notUpgraded" };
    if (key.length === 0) return { code: "invalid", message: "key is not provided" };
    if (!isValidKeySize(key.length)) return keySizeRefusal(key);
    if (minRevision < Number.MAX_SAFE_INTEGER) return null;
    return { code: "invalid", message: `minRevision ${minRevision} is too large` };
  }
}
