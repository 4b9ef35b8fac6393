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

/** The memory of an event that is held. Its keys and values are the store's. */
const HELD_EVENT_BYTES = 256;

const FIRST_KEY: Uint8Array = Uint8Array.of(0);

/** The events of one response. */
export interface Delivery {
  /** Unless `fragment` is set, the client has every event up to this revision afterwards. */
  readonly revision: number;
  readonly fragment: boolean;
  readonly events: NonNullable<Init<WatchResponse>["events"]>;
}

/** How large a response may be. */
export interface ResponseRoom {
  readonly largestBytes: number;
  /** Whether that many bytes of events fit now. */
  has(bytes: number): boolean;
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
    // Copies, so that the watch does not keep the whole request alive.
    key: key.length === 0 ? FIRST_KEY : new Uint8Array(key),
    rangeEnd: new Uint8Array(rangeEnd),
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

  /** The memory of the events that it has read and not yet yielded. */
  get memoryBytes(): number {
    return HELD_EVENT_BYTES * this.#held.length;
  }

  standing(): WatchStanding {
    return this.#revocation === null ? this.source.standing() : "behind";
  }

  /** From now on it yields `refusal`, and no event. */
  revoke(refusal: Refusal): void {
    this.#revocation ??= refusal;
  }

  /**
   * Takes one step. Returns null if that yields nothing to send, and `noRoom` if it must wait for
   * memory. A refusal ends the watch.
   */
  pull(room: ResponseRoom): Delivery | Refusal | "noRoom" | null {
    this.pulledBytes = 0;
    if (this.#revocation !== null) return this.#revocation;
    if (this.#held.length === 0 && !room.has(0)) return "noRoom";
    const maxBytes = this.#allowsFragments
      ? FRAGMENT_MAX_BYTES
      : Math.min(MESSAGE_MAX_BYTES, room.largestBytes);
    const stop = this.#read(maxBytes);
    if (stop !== undefined) return stop;
    if (this.#heldBytes <= maxBytes) return this.#takeAll(room);
    if (this.#allowsFragments) return room.has(maxBytes) ? this.#take(this.#fitting()) : "noRoom";
    const message = `the events of revision ${this.#revision} exceed ${maxBytes} bytes: watch with fragment, or without prev_kv`;
    return { code: "tooLarge", message };
  }

  /**
   * Reads all parts of a revision at once, up to `maxBytes`: many watches that each held half of one could
   * fill the budget for good. Returns what the store has yielded instead of events, if anything.
   */
  #read(maxBytes: number): Refusal | null | undefined {
    while (this.#heldBytes <= maxBytes && (this.#isPart || this.#held.length === 0)) {
      const message = this.source.next();
      if (message === null || "code" in message) return message;
      this.#hold(message);
      if (this.#held.length === 0) break;
    }
    return undefined;
  }

  #takeAll(room: ResponseRoom): Delivery | "noRoom" | null {
    const isEmpty = this.#held.length === 0;
    if (this.#isPart || (isEmpty && !this.wantsProgress && !this.#isFragmented)) return null;
    return isEmpty || room.has(this.#heldBytes) ? this.#take(this.#held.length) : "noRoom";
  }

  #hold({ revision, isPart, events }: WatchEvents): void {
    this.#revision = revision;
    this.#isPart = isPart;
    for (const event of events) {
      const bytes = sizeOf(event);
      this.#held.push(event);
      this.pulledBytes += bytes;
      this.#heldBytes += bytes;
    }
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
