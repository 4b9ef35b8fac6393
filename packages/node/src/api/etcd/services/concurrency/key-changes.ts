import type { KeyRange, WatchEvent } from "@quorate/wire";
import type { Timer } from "../../../../ports/clock.ts";
import type { RevocableWatch } from "../../../../service/node-service.ts";
import type { Refusal } from "../../../../service/refusal.ts";
import { RefusedError, timedOutError } from "../../errors.ts";
import type { NodeParts } from "../../node-parts.ts";
import type { Call } from "../../rpc.ts";
import type { Sender } from "../../sending/sender.ts";

/** The store of a stuck member shows no changes, so the keys are read again at this interval. */
const STUCK_POLL_INTERVAL_MS = 1000;

export interface KeyChangesOptions {
  /** The node's components, such as its request service and its clock. */
  readonly parts: NodeParts;
  /** Sends requests on behalf of the etcd client. Used here for that client's identity. */
  readonly sender: Sender;
  readonly call: Call;
  readonly ranges: readonly KeyRange[];
  readonly afterRevision: number;
  readonly onlyDeletes: boolean;
}

/**
 * Lets the handler of an etcd lock or election call wait for keys to change. It watches the given
 * key ranges, and `next()` returns the changes.
 */
export class KeyChanges {
  readonly #options: KeyChangesOptions;
  readonly #watches: RevocableWatch[] = [];
  readonly #removeCallEndListener: () => void;
  #refusal: Refusal | null = null;
  #wasNotified = false;
  #pollTimer: Timer | null = null;
  #isPollDue = false;
  #wake: () => void = () => undefined;

  constructor(options: KeyChangesOptions) {
    const { parts, sender, call, ranges, afterRevision, onlyDeletes } = options;
    this.#options = options;
    for (const { key, rangeEnd } of ranges) {
      const filters = { prevKv: false, noPut: onlyDeletes, noDelete: false };
      const startPosition = { startRevision: afterRevision + 1, minRevision: 0 };
      const request = {
        type: "Watch",
        requestId: 1,
        key,
        rangeEnd,
        ...filters,
        ...startPosition,
      } as const;
      const watch = parts.service.watch(request, sender.context, { onWatcherReady: this.#notify });
      if ("code" in watch) this.#refusal ??= watch;
      else this.#watches.push(watch);
    }
    parts.service.access.addRevocationListener(this.#recheckPermissions);
    parts.service.progress.addListener(this.#pollIfStuck);
    this.#pollIfStuck();
    this.#removeCallEndListener = call.onEnd(this.#notify);
  }

  /**
   * Waits for the next events. Resolves to null if events were lost to compaction or this member is
   * stuck, in which case the keys must be read again.
   *
   * @throws EtcdError if the etcd call has ended, or the client has lost permission to read the
   * keys.
   */
  async next(): Promise<readonly WatchEvent[] | null> {
    const { parts, sender, call } = this.#options;
    for (;;) {
      if (!this.#wasNotified && !this.#isPollDue && this.#refusal === null) {
        await new Promise<void>((resolve) => void (this.#wake = resolve));
      }
      // Yield to the event loop. A watch that is behind scans the history in small steps, one per
      // iteration of this loop, and other work must be able to run in between.
      await new Promise<void>((resolve) => parts.clock.soon(resolve));
      this.#wasNotified = false;
      if (call.isEnded) throw timedOutError();
      const events = this.#pullEvents();
      if (this.#refusal?.code === "compacted") return null;
      if (this.#refusal !== null) {
        throw new RefusedError(parts.service.refuse(1, this.#refusal), sender.context.caller);
      }
      if (events.length > 0) return events;
      if (this.#isPollDue) return null;
    }
  }

  close(): void {
    for (const watch of this.#watches) watch.close();
    this.#options.parts.service.access.removeRevocationListener(this.#recheckPermissions);
    this.#options.parts.service.progress.removeListener(this.#pollIfStuck);
    this.#pollTimer?.cancel();
    this.#removeCallEndListener();
  }

  #pullEvents(): WatchEvent[] {
    return this.#watches.flatMap((watch) => {
      const message = this.#refusal === null ? watch.next() : null;
      if (message === null || "type" in message) return message?.events ?? [];
      this.#refusal = message;
      return [];
    });
  }

  readonly #notify = (): void => {
    this.#wasNotified = true;
    this.#wake();
  };

  readonly #pollIfStuck = (): void => {
    const { service, clock } = this.#options.parts;
    this.#pollTimer?.cancel();
    if (!service.progress.isStuck) return;
    this.#pollTimer = clock.after(STUCK_POLL_INTERVAL_MS, () => {
      this.#isPollDue = true;
      this.#notify();
    });
  };

  readonly #recheckPermissions = (): void => {
    for (const watch of this.#watches) this.#refusal ??= watch.recheckPermission();
    if (this.#refusal !== null) this.#notify();
  };
}
