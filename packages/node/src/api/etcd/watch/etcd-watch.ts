import type { WatchEvent, WatchEvents, WatchRequest } from "@quorate/wire";
import type { WatchCreateRequest, WatchId } from "@quorate/wire/etcd";
import { FilterType } from "@quorate/wire/etcd";
import type { RevocableWatch } from "../../../service/node-service.ts";
import type { Refusal } from "../../../service/refusal.ts";
import type { WatchSyncState } from "../../../service/watch/watch-hub.ts";
import type { Call } from "../rpc.ts";
import { encodeEventPart, toEtcdEvent, type Events } from "./event-parts.ts";
import { estimateEncodedBytes, type EventMemory } from "./event-memory.ts";

/**
 * If a watch has the `fragment` option, its responses are split between events at this size, which
 * every gRPC client accepts.
 */
const FRAGMENT_MAX_BYTES: number = 1536 * 1024;
/**
 * Without `fragment`, all events of a revision form one message of at most this size, which the
 * node holds in memory.
 */
const MESSAGE_MAX_BYTES: number = 64 * 1024 * 1024;
/** The approximate encoded size of an event, excluding its keys and values. */
const EVENT_OVERHEAD_BYTES = 64;

/** The memory of a buffered event, excluding its keys and values, which are shared with the store. */
const BUFFERED_EVENT_BYTES = 256;
/**
 * The nominal size of one batch of events from the store. This much memory must be available before
 * a batch is read. The memory budget is then charged for the batch's actual size.
 */
const BATCH_BYTES: number = 256 * 1024;

const SMALLEST_KEY: Uint8Array = Uint8Array.of(0);

/** The events of one response. */
export interface ResponseEvents {
  /** After this response, the client has all events up to this revision, unless `fragment` is true. */
  readonly revision: number;
  /** True if more fragments of this response follow. */
  readonly fragment: boolean;
  readonly events: Events;
  /**
   * The events, already encoded. Only a watch without the `fragment` option sets this, and `events`
   * is then empty.
   */
  readonly encodedEvents?: readonly Buffer[];
}

/**
 * Converts an etcd watch request to a request of Quorate's own protocol. The caller must reject a
 * negative start revision; here it becomes 0.
 */
export function toNativeWatch(
  { key, rangeEnd, startRevision, prevKv, filters }: WatchCreateRequest,
  requestId: number,
  minRevision: number,
): WatchRequest {
  return {
    type: "Watch",
    requestId,
    // Copies, so that the watch does not keep the whole request alive.
    key: key.length === 0 ? SMALLEST_KEY : new Uint8Array(key),
    rangeEnd: new Uint8Array(rangeEnd),
    startRevision: Math.max(0, startRevision),
    prevKv,
    noPut: filters.includes(FilterType.NOPUT),
    noDelete: filters.includes(FilterType.NODELETE),
    minRevision,
  };
}

/**
 * One watch on an etcd Watch gRPC stream. The store returns the events of a large revision in
 * parts, and this class joins them into one response. etcd's clients resume after the last revision
 * that they have seen, so a disconnect between separate responses would lose events.
 *
 * Buffered events count against the node's memory budget. The watch never waits for memory while it
 * holds events. If memory runs out during a revision, the watch drops the events read so far, and
 * continues reading just to measure the revision's size. Then it waits for that much memory, and
 * reads the revision again.
 */
export class EtcdWatch {
  readonly id: WatchId;
  readonly source: RevocableWatch;
  readonly wantsProgress: boolean;
  /**
   * Whether this watch has sent nothing in the current interval between progress notifications. The
   * stream sets the flag when an interval begins, and sending a response clears it.
   */
  wasIdleThisInterval = true;
  /** The size of the events that the last {@link pull} read from the store. */
  pulledBytes = 0;
  readonly #allowsFragments: boolean;
  #bufferedEvents: WatchEvent[] = [];
  /**
   * The events read so far for the next response, already encoded. Used only without the `fragment`
   * option.
   */
  #encodedEvents: Buffer[] = [];
  /** The revision of the next response's first event. */
  #firstRevision = 0;
  /** The number of events read for the next response, including any that were dropped. */
  #eventCount = 0;
  #dataBytes = 0;
  /**
   * Whether the next response's events were dropped for lack of memory. The rest of the revision is
   * then read only to measure its size.
   */
  #isOnlyMeasuring = false;
  /** The measured size of a dropped revision, kept until that revision has been read again. */
  #droppedRevision: { readonly revision: number; readonly bytes: number } | null = null;
  /** The revision of the last message from the store. */
  #lastReadRevision = 0;
  #isRevisionIncomplete = false;
  /** Whether the client has received some fragments of a response, and is waiting for the last one. */
  #isLastFragmentPending = false;
  #permissionRefusal: Refusal | null = null;

  constructor(id: WatchId, source: RevocableWatch, request: WatchCreateRequest) {
    this.id = id;
    this.source = source;
    this.wantsProgress = request.progressNotify;
    this.#allowsFragments = request.fragment;
  }

  /**
   * Whether a revision is partly read or partly sent. Meanwhile the stream sends nothing for other
   * watches, because etcd's Go client can join fragments only if they are adjacent.
   */
  get isMidRevision(): boolean {
    return this.#isRevisionIncomplete || this.#bufferedEvents.length > 0;
  }

  /**
   * Whether the stream must serve this watch before its other watches. That is so while the stream
   * holds memory for this watch's unfinished response, or is waiting for that memory.
   */
  get mustBeServedNext(): boolean {
    return this.isMidRevision || this.#droppedRevision !== null;
  }

  /** The memory used by the response that this watch is building. */
  get memoryBytes(): number {
    if (this.#isOnlyMeasuring) return 0;
    return Math.max(this.#responseBytes, this.#droppedRevision?.bytes ?? 0);
  }

  /** The memory that must be available before the watch begins a response. */
  get neededBytes(): number {
    return Math.max(BATCH_BYTES, this.#droppedRevision?.bytes ?? 0);
  }

  /** Whether the next response needs far more memory than an ordinary batch of events. */
  get hasLargeRevision(): boolean {
    return this.neededBytes > 4 * BATCH_BYTES;
  }

  /**
   * The memory needed for the next response: the size of its events as objects or in encoded form,
   * whichever is larger. The sizes are not added, because the objects are released once encoded.
   */
  get #responseBytes(): number {
    return Math.max(BUFFERED_EVENT_BYTES * this.#eventCount, estimateEncodedBytes(this.#dataBytes));
  }

  syncState(): WatchSyncState {
    return this.#permissionRefusal === null ? this.source.syncState() : "behind";
  }

  /** From now on, {@link pull} returns `refusal` instead of events. */
  revokePermission(refusal: Refusal): void {
    this.#permissionRefusal ??= refusal;
  }

  /**
   * Reads the next events from the store. Returns null if there is nothing to send yet, and
   * `noRoom` if the watch holds no events and must wait for {@link neededBytes} of memory. A
   * `Refusal` is an error for the client, and ends the watch.
   */
  pull(
    memory: EventMemory,
    encoding: Call["encoding"],
  ): ResponseEvents | Refusal | "noRoom" | null {
    this.pulledBytes = 0;
    if (this.#permissionRefusal !== null) return this.#permissionRefusal;
    if (this.#eventCount === 0 && !memory.canHold(this.neededBytes)) return "noRoom";
    return this.#allowsFragments
      ? this.#pullFragment(memory)
      : this.#pullWholeRevision(memory, encoding);
  }

  /** Reads the events for one fragment. Stops early, with a smaller fragment, if memory runs short. */
  #pullFragment(memory: EventMemory): ResponseEvents | Refusal | null {
    while (
      this.#dataBytes <= FRAGMENT_MAX_BYTES &&
      (this.#isRevisionIncomplete || this.#eventCount === 0)
    ) {
      if (this.#eventCount > 0 && !memory.canHold(this.#responseBytes + BATCH_BYTES)) break;
      const message = this.source.next();
      if (message === null || "code" in message) return message;
      this.#bufferEvents(message);
      if (this.#eventCount === 0) break;
    }
    return this.#takeBufferedEvents(
      this.#dataBytes > FRAGMENT_MAX_BYTES ? this.#fragmentEventCount() : this.#eventCount,
    );
  }

  #pullWholeRevision(
    memory: EventMemory,
    encoding: Call["encoding"],
  ): ResponseEvents | Refusal | "noRoom" | null {
    const message = this.source.next();
    if (message === null || "code" in message) return message;
    this.#bufferEvents(message);
    if (this.#dataBytes > MESSAGE_MAX_BYTES || this.#responseBytes > memory.maxReservationBytes) {
      const text = `the events of revision ${this.#lastReadRevision} are too large for one response of this node: watch with fragment, or without prev_kv`;
      return { code: "tooLarge", message: text };
    }
    if (this.#isOnlyMeasuring || !memory.canHold(this.#responseBytes)) {
      this.#dropEventsAndOnlyMeasure();
    }
    if (this.#bufferedEvents.length > 0) {
      this.#encodedEvents.push(encodeEventPart(message.events, encoding));
      this.#bufferedEvents = [];
    }
    if (this.#isRevisionIncomplete) return null;
    return this.#isOnlyMeasuring ? this.#rewind(memory) : this.#takeWholeRevision();
  }

  #takeWholeRevision(): ResponseEvents | null {
    if (this.#lastReadRevision >= (this.#droppedRevision?.revision ?? 0)) {
      this.#droppedRevision = null;
    }
    if (this.#encodedEvents.length === 0) return this.#takeBufferedEvents(this.#eventCount);
    this.#eventCount = 0;
    this.#dataBytes = 0;
    this.wasIdleThisInterval = false;
    return {
      revision: this.#lastReadRevision,
      fragment: false,
      events: [],
      encodedEvents: this.#encodedEvents.splice(0),
    };
  }

  #dropEventsAndOnlyMeasure(): void {
    this.#isOnlyMeasuring = true;
    this.#bufferedEvents = [];
    this.#encodedEvents = [];
  }

  #rewind(memory: EventMemory): "noRoom" | null {
    this.source.rewind(this.#firstRevision);
    this.#droppedRevision = { revision: this.#firstRevision, bytes: this.#responseBytes };
    this.#isOnlyMeasuring = false;
    this.#eventCount = 0;
    this.#dataBytes = 0;
    return memory.canHold(this.neededBytes) ? null : "noRoom";
  }

  #bufferEvents({ revision, isPart, events }: WatchEvents): void {
    this.#lastReadRevision = revision;
    this.#isRevisionIncomplete = isPart;
    if (this.#eventCount === 0) this.#firstRevision = events[0]?.kv.modRevision ?? 0;
    this.#eventCount += events.length;
    for (const event of events) {
      const bytes = sizeOf(event);
      this.#bufferedEvents.push(event);
      this.pulledBytes += bytes;
      this.#dataBytes += bytes;
    }
  }

  /**
   * How many of the buffered events fit in one fragment. At least 1, because an event is never
   * split.
   */
  #fragmentEventCount(): number {
    let bytes = 0;
    const count = this.#bufferedEvents.findIndex(
      (event) => (bytes += sizeOf(event)) > FRAGMENT_MAX_BYTES,
    );
    return Math.max(1, count);
  }

  #takeBufferedEvents(count: number): ResponseEvents | null {
    if (
      count === 0 &&
      (this.#isRevisionIncomplete || (!this.wantsProgress && !this.#isLastFragmentPending))
    ) {
      return null;
    }
    this.#eventCount -= count;
    const taken = this.#bufferedEvents.splice(0, count);
    for (const event of taken) this.#dataBytes -= sizeOf(event);
    this.#isLastFragmentPending = this.isMidRevision;
    this.wasIdleThisInterval = false;
    return {
      revision: this.#lastReadRevision,
      fragment: this.#isLastFragmentPending,
      events: taken.map(toEtcdEvent),
    };
  }
}

function sizeOf({ kv, prevKv }: WatchEvent): number {
  const previousBytes = prevKv === null ? 0 : prevKv.key.length + prevKv.value.length;
  return EVENT_OVERHEAD_BYTES + kv.key.length + kv.value.length + previousBytes;
}
