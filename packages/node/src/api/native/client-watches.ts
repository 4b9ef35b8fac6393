import type { RequestId, WatchRequest } from "@quorate/wire";
import { copyRange } from "../../kv/mvcc/key-range.ts";
import { isKeySize } from "../../kv/commands/kv-command.ts";
import type { KvStateMachine } from "../../kv/kv-state-machine.ts";
import type { AnswerQueue } from "./answer-queue.ts";
import type { AnswerSource, AnswerTurns } from "./answer-turns.ts";
import type { Refusal } from "../../service/refusal.ts";
import type { Watcher, WatchHub, WatchLine } from "../../service/watch/watch-hub.ts";
import { compactedRefusal, keySizeRefusal } from "../../service/refusal.ts";

/** Watches of one connection. */
const WATCHES_MAX = 50_000;
/** A message costs its turn of the loop at least as much as this many bytes. */
const MESSAGE_MIN_BYTES = 1024;

export interface ClientWatchesOptions {
  readonly hub: WatchHub;
  readonly store: Pick<KvStateMachine, "revision" | "compactRevision" | "level">;
  readonly answers: AnswerQueue;
  readonly turns: AnswerTurns;
  /** Ends a watch with an ErrorReply. */
  readonly refuse: (requestId: RequestId, refusal: Refusal) => void;
}

/**
 * The watches of one connection. What they have to tell is made when the client has read what it was
 * sent, a message at a time: until then a watch costs as much as the place where it is.
 */
export class ClientWatches implements WatchLine, AnswerSource {
  readonly #options: ClientWatchesOptions;
  readonly #watchers = new Map<RequestId, Watcher>();
  /** Those that may have something to tell, in the order of their turns. */
  readonly #ready = new Set<Watcher>();
  /** Goes on where it is: from the beginning, it would pass over all that are gone, each time. */
  #turn = this.#ready.values();

  constructor(options: ClientWatchesOptions) {
    this.#options = options;
  }

  open(request: WatchRequest): void {
    const { hub, store, answers, refuse } = this.#options;
    const { requestId } = request;
    const refusal = this.#refusal(request);
    if (refusal !== null) {
      refuse(requestId, refusal);
      return;
    }
    // The watcher keeps its request, which must not keep the frame.
    const watcher = hub.open({ ...request, ...copyRange(request) }, this);
    if (watcher === null) {
      refuse(requestId, compactedRefusal(request.startRevision, store.compactRevision));
      return;
    }
    this.#watchers.set(requestId, watcher);
    const { revision } = store;
    answers.send({ type: "WatchCreated", requestId, revision, startRevision: watcher.revision });
  }

  /** False: there is no such watch. */
  cancel(requestId: RequestId): boolean {
    const watcher = this.#watchers.get(requestId);
    if (watcher === undefined) return false;
    this.#forget(watcher);
    return true;
  }

  close(): void {
    for (const watcher of this.#watchers.values()) this.#options.hub.close(watcher);
    this.#watchers.clear();
    this.#ready.clear();
    this.#options.turns.remove(this);
  }

  ready(watcher: Watcher): void {
    this.#ready.add(watcher);
    this.#options.turns.add(this);
  }

  /** The client has read what waited for it. */
  drained(): void {
    if (this.#ready.size > 0) this.#options.turns.add(this);
  }

  answerNext(): number {
    const { hub, store, answers, turns, refuse } = this.#options;
    if (!answers.hasRoom()) return 0;
    const watcher = this.#takeReady();
    if (watcher === null) return 0;
    const { requestId } = watcher.request;
    const message = hub.next(watcher);
    let bytes = 0;
    if (message === "compacted") {
      this.#forget(watcher);
      refuse(requestId, compactedRefusal(watcher.revision, store.compactRevision));
    } else if (message !== null) {
      bytes = answers.send({ type: "WatchEvents", requestId, ...message });
    }
    if (this.#ready.size > 0) turns.add(this);
    return Math.max(bytes, MESSAGE_MIN_BYTES);
  }

  #takeReady(): Watcher | null {
    if (this.#ready.size === 0) return null;
    let turn = this.#turn.next();
    if (turn.done === true) {
      this.#turn = this.#ready.values();
      turn = this.#turn.next();
    }
    const watcher = turn.value ?? null;
    if (watcher !== null) this.#ready.delete(watcher);
    return watcher;
  }

  #refusal({ requestId, key, minRevision }: WatchRequest): Refusal | null {
    if (this.#options.store.level < 2) return { code: "notUpgraded" };
    if (key.length === 0) return { code: "invalid", message: "key is not provided" };
    if (!isKeySize(key.length)) return keySizeRefusal(key);
    if (minRevision === Number.MAX_SAFE_INTEGER) {
      return { code: "invalid", message: `no revision follows ${minRevision}` };
    }
    if (this.#watchers.has(requestId)) {
      return { code: "invalid", message: `watch ${requestId} is open` };
    }
    if (this.#watchers.size < WATCHES_MAX) return null;
    return { code: "overloaded", message: `a connection has at most ${WATCHES_MAX} watches` };
  }

  #forget(watcher: Watcher): void {
    this.#options.hub.close(watcher);
    this.#ready.delete(watcher);
    this.#watchers.delete(watcher.request.requestId);
  }
}
