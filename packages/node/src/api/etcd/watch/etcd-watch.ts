import type { WatchEvent, WatchEvents, WatchRequest } from "@quorate/wire";
import type { Init, WatchCreateRequest, WatchResponse } from "@quorate/wire/etcd";
import { EventType, FilterType } from "@quorate/wire/etcd";
import type { GuardedWatch } from "../../../service/node-service.ts";
import type { Refusal } from "../../../service/refusal.ts";
import type { WatchStanding } from "../../../service/watch/watch-hub.ts";

/** With `fragment`, messages are cut between events at this size, which every gRPC client accepts. */
const FRAGMENT_MAX_BYTES: number = 1536 * 1024;
/** Without it, a revision is encoded in one piece, which blocks the event loop. */
const MESSAGE_MAX_BYTES: number = 64 * 1024 * 1024;
/** About what an event takes besides its keys and values. */
const EVENT_OVERHEAD_BYTES = 64;

const FIRST_KEY: Uint8Array = Uint8Array.of(0);

/** The events of one response. */
export interface Delivery {
  /** Unless `fragment` is set, the client has every event up to this revision afterwards. */
  readonly revision: number;
  readonly fragment: boolean;
  readonly events: NonNullable<Init<WatchResponse>["events"]>;
}

/** The native request for an etcd watch. A negative start is left to the caller to cancel. */
export function nativeWatchOf(
  { key, rangeEnd, startRevision, prevKv, filters }: WatchCreateRequest,
  requestId: number,
  minRevision: number,
): WatchRequest {
  return {
    type: "Watch",
    requestId,
    key: key.length === 0 ? FIRST_KEY : key,
    rangeEnd,
    startRevision: Math.max(0, startRevision),
    prevKv,
    noPut: filters.includes(FilterType.NOPUT),
    noDelete: filters.includes(FilterType.NODELETE),
    minRevision,
  };
}

/**
 * One watch of a stream. The store hands out a large revision in parts, and this joins them: etcd's
 * clients resume after the last revision that they have seen, and would lose the rest.
 */
export class EtcdWatch {
  readonly id: number;
  readonly source: GuardedWatch;
  readonly wantsProgress: boolean;
  /** Whether nothing was sent to it since the stream last reset this. */
  isQuiet = true;
  /** What the last {@link pull} has read from the store. */
  pulledBytes = 0;
  readonly #allowsFragments: boolean;
  #held: WatchEvent[] = [];
  #heldBytes = 0;
  /** The revision of the last message from the store. */
  #revision = 0;
  #isPart = false;
  /** Whether the client has fragments, and waits for the last one. */
  #isFragmented = false;
  #revocation: Refusal | null = null;

  constructor(id: number, source: GuardedWatch, request: WatchCreateRequest) {
    this.id = id;
    this.source = source;
    this.wantsProgress = request.progressNotify;
    this.#allowsFragments = request.fragment;
  }

  /** While true, the stream sends nothing else: the Go client joins only adjacent fragments. */
  get isMidRevision(): boolean {
    return this.#isPart || this.#held.length > 0;
  }

  standing(): WatchStanding {
    return this.#revocation === null ? this.source.standing() : "behind";
  }

  /** From now on it yields `refusal`, and no event. */
  revoke(refusal: Refusal): void {
    this.#revocation ??= refusal;
  }

  /** Takes one step. Returns null if that yields nothing to send. A refusal ends the watch. */
  pull(): Delivery | Refusal | null {
    this.pulledBytes = 0;
    if (this.#revocation !== null) return this.#revocation;
    const hasFragment = this.#allowsFragments && this.#heldBytes > FRAGMENT_MAX_BYTES;
    if (!hasFragment && (this.#isPart || this.#held.length === 0)) {
      const message = this.source.next();
      if (message === null || "code" in message) return message;
      this.#hold(message);
    }
    if (this.#allowsFragments && this.#heldBytes > FRAGMENT_MAX_BYTES) {
      return this.#take(this.#fitting());
    }
    if (this.#heldBytes > MESSAGE_MAX_BYTES) {
      const message = `the events of revision ${this.#revision} exceed ${MESSAGE_MAX_BYTES} bytes: watch with fragment, or without prev_kv`;
      return { code: "tooLarge", message };
    }
    const isUnwanted = this.#held.length === 0 && !this.wantsProgress && !this.#isFragmented;
    return this.#isPart || isUnwanted ? null : this.#take(this.#held.length);
  }

  #hold({ revision, isPart, events }: WatchEvents): void {
    this.#revision = revision;
    this.#isPart = isPart;
    for (const event of events) {
      this.#held.push(event);
      this.pulledBytes += sizeOf(event);
    }
    this.#heldBytes += this.pulledBytes;
  }

  /** How many of the held events make a fragment. An event is never cut. */
  #fitting(): number {
    let bytes = 0;
    const count = this.#held.findIndex((event) => (bytes += sizeOf(event)) > FRAGMENT_MAX_BYTES);
    return Math.max(1, count);
  }

  #take(count: number): Delivery {
    const taken = this.#held.splice(0, count);
    for (const event of taken) this.#heldBytes -= sizeOf(event);
    this.#isFragmented = this.isMidRevision;
    this.isQuiet = false;
    return { revision: this.#revision, fragment: this.#isFragmented, events: taken.map(eventOf) };
  }
}

function eventOf({ type, kv, prevKv }: WatchEvent): Delivery["events"][number] {
  return { type: type === "put" ? EventType.PUT : EventType.DELETE, kv, prevKv };
}

function sizeOf({ kv, prevKv }: WatchEvent): number {
  const previousBytes = prevKv === null ? 0 : prevKv.key.length + prevKv.value.length;
  return EVENT_OVERHEAD_BYTES + kv.key.length + kv.value.length + previousBytes;
}
