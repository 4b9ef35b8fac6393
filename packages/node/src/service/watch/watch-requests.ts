import type { WatchCreated, WatchEvents, WatchRequest } from "@quorate/wire";
import { isKeySize } from "../../kv/commands/kv-command.ts";
import { hasFeature } from "../../kv/primitives/features.ts";
import type { KvStateMachine } from "../../kv/kv-state-machine.ts";
import { copyRange } from "../../kv/mvcc/key-range.ts";
import type { Refusal } from "../refusal.ts";
import { compactedRefusal, keySizeRefusal } from "../refusal.ts";
import type { WatchHub, WatchSink, WatchSyncState } from "./watch-hub.ts";

type WatchedStore = Pick<KvStateMachine, "revision" | "compactRevision" | "level">;

/** A watch that a front end pulls events from, whenever its sink is notified and has capacity. */
export interface OpenWatch {
  /** The watcher's own copy of the request, whose key range selects the events. */
  readonly request: WatchRequest;
  /** The first reply to send. */
  readonly created: WatchCreated;
  /** Returns null if there is nothing to send. After a refusal the watch must be closed. */
  next(): WatchEvents | Refusal | null;
  /**
   * Whether this watch's next message is `message`, which another watch has just returned. If so,
   * the caller must deliver `message` to this watch too.
   */
  share(message: WatchEvents): boolean;
  /** Yields the events from the start of `revision` again. The caller has delivered none of them. */
  rewind(revision: number): void;
  /** Whether the watch is behind, current with or ahead of the store's revision. */
  standing(): WatchSyncState;
  close(): void;
}

/** Validates watch requests, and opens them at the hub. */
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
    // Copy the range: the watcher keeps its request, which must not retain the frame.
    const watcher = hub.open({ ...request, ...copyRange(request) }, sink);
    if (watcher === null) return compactedRefusal(startRevision, store.compactRevision);
    const { revision } = store;
    return {
      request: watcher.request,
      created: { type: "WatchCreated", requestId, revision, startRevision: watcher.revision },
      next: () => {
        const message = hub.next(watcher);
        if (message === "compacted") {
          return compactedRefusal(watcher.revision, store.compactRevision);
        }
        return message === null ? null : { type: "WatchEvents", requestId, ...message };
      },
      share: ({ events }) => hub.share(watcher, events),
      rewind: (to) => hub.rewind(watcher, to),
      standing: () => hub.standing(watcher),
      close: () => hub.close(watcher),
    };
  }

  #validate({ key, minRevision }: WatchRequest): Refusal | null {
    if (!hasFeature(this.#store, "mvcc")) return { code: "notUpgraded" };
    if (key.length === 0) return { code: "invalid", message: "key is not provided" };
    if (!isKeySize(key.length)) return keySizeRefusal(key);
    if (minRevision < Number.MAX_SAFE_INTEGER) return null;
    return { code: "invalid", message: `minRevision ${minRevision} is too large` };
  }
}
