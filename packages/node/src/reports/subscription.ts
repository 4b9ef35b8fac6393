import { isDeepStrictEqual } from "node:util";
import type { NodeStatus, RequestId, StreamMessage, SubscribeRequest } from "@quorate/wire";
import type { Clock, Timer } from "../ports/clock.ts";
import type { EventRing } from "./event-ring.ts";
import type { TelemetryListener } from "./telemetry.ts";

/** The connection that a stream's messages are sent to. `queuedBytes` is the size of its send queue. */
export interface StreamSink {
  send(message: StreamMessage): void;
  readonly queuedBytes: number;
}

export interface SubscriptionOptions {
  readonly request: SubscribeRequest;
  readonly bootId: string;
  readonly sink: StreamSink;
  readonly clock: Clock;
  readonly events: EventRing;
  readonly status: CachedStatusGetter;
}

/** Interval between keep-alive messages (`StreamTick`) on an idle stream. */
const KEEP_ALIVE_INTERVAL_MS = 500;

/** Backpressure: nothing is sent while more than this is queued. */
const CONGESTED_BYTES = 256 * 1024;

/** Maximum number of events per message. */
const EVENTS_MAX_COUNT = 256;

/**
 * Streams a node's status and events to one subscriber, such as a dashboard. It buffers no
 * messages. It keeps only the last status sent and a position in the node's ring buffer of events,
 * so memory does not grow if the subscriber stops reading. If unsent events are overwritten in the
 * ring buffer, the subscriber gets a `StreamGap` message and then a full status.
 */
export class Subscription implements TelemetryListener {
  readonly #options: SubscriptionOptions;
  readonly #requestId: RequestId;
  readonly #statusIntervalMs: number;
  #lastSentEventSequence: number;
  #lastStatus: NodeStatus | null = null;
  #lastStatusAtMs = Number.NEGATIVE_INFINITY;
  #lastSentMs = Number.NEGATIVE_INFINITY;
  #hasUnsentStatus = true;
  #isSendScheduled = false;
  #statusTimer: Timer | null = null;
  #keepAliveTimer: Timer | null = null;
  #ended = false;

  constructor(options: SubscriptionOptions) {
    const { request, events, bootId } = options;
    this.#options = options;
    this.#requestId = request.requestId;
    this.#statusIntervalMs = 1000 / Math.min(50, Math.max(1, request.stateRateMaxHz));
    const resumes = request.resume !== null && request.resume.bootId === bootId;
    this.#lastSentEventSequence = resumes
      ? Math.min(request.resume.sequence, events.newestSequence)
      : events.sequenceBeforeLastN(request.eventBacklogMax);
  }

  /** Starts the stream. The full status is sent first, and updates follow. */
  start(): void {
    this.#sendPending();
    this.#scheduleKeepAlive();
  }

  /** Resumes sending after the sink has drained. */
  onDrain(): void {
    this.#sendPending();
  }

  onStateChanged(): void {
    if (this.#hasUnsentStatus) return;
    this.#hasUnsentStatus = true;
    this.#scheduleStatusUpdate();
  }

  onEvents(): void {
    this.#scheduleSend();
  }

  end(): void {
    this.#ended = true;
    this.#statusTimer?.cancel();
    this.#keepAliveTimer?.cancel();
  }

  #scheduleSend(): void {
    if (this.#isSendScheduled) return;
    this.#isSendScheduled = true;
    this.#options.clock.soon(() => {
      this.#isSendScheduled = false;
      this.#sendPending();
    });
  }

  #sendPending(): void {
    if (this.#ended || this.#options.sink.queuedBytes > CONGESTED_BYTES) return;
    this.#sendEvents();
    this.#sendStatus();
  }

  #sendEvents(): void {
    const { events, sink } = this.#options;
    while (
      this.#lastSentEventSequence < events.newestSequence &&
      sink.queuedBytes <= CONGESTED_BYTES
    ) {
      const { events: batch, lost } = events.since(this.#lastSentEventSequence, EVENTS_MAX_COUNT);
      if (lost > 0) {
        this.#send({ type: "StreamGap", requestId: this.#requestId, lost });
        this.#lastStatus = null;
      }
      this.#lastSentEventSequence = batch.at(-1)?.sequence ?? events.newestSequence;
      if (this.#lastStatus === null) this.#sendFullStatus();
      this.#send({ type: "StreamEvents", requestId: this.#requestId, events: batch });
    }
  }

  #sendStatus(): void {
    if (this.#lastStatus === null) {
      this.#sendFullStatus();
    } else if (this.#hasUnsentStatus) {
      const waitMs = this.#lastStatusAtMs + this.#statusIntervalMs - this.#options.clock.nowMs();
      if (waitMs > 0) this.#scheduleStatusUpdate();
      else this.#sendDelta(this.#lastStatus);
    }
  }

  #sendFullStatus(): void {
    const status = this.#readStatusAndMarkSent(0);
    this.#send({ type: "StreamState", requestId: this.#requestId, status });
  }

  #sendDelta(before: NodeStatus): void {
    // A slightly stale cached status is fine: even an idle node triggers another delta, which
    // carries any change missed here.
    const changed = changedFields(before, this.#readStatusAndMarkSent(this.#statusIntervalMs / 2));
    if (Object.keys(changed).length === 0) return;
    this.#send({ type: "StreamDelta", requestId: this.#requestId, changed });
  }

  #readStatusAndMarkSent(maxAgeMs: number): NodeStatus {
    const status = this.#options.status(maxAgeMs);
    this.#lastStatus = status;
    this.#lastStatusAtMs = this.#options.clock.nowMs();
    this.#hasUnsentStatus = false;
    return status;
  }

  #send(message: StreamMessage): void {
    this.#lastSentMs = this.#options.clock.nowMs();
    this.#options.sink.send(message);
  }

  #scheduleStatusUpdate(): void {
    if (this.#statusTimer !== null || this.#ended) return;
    const { clock } = this.#options;
    const waitMs = this.#lastStatusAtMs + this.#statusIntervalMs - clock.nowMs();
    this.#statusTimer = clock.after(Math.max(0, waitMs), () => {
      this.#statusTimer = null;
      this.#sendPending();
    });
  }

  #scheduleKeepAlive(): void {
    if (this.#ended) return;
    const { clock, sink } = this.#options;
    this.#keepAliveTimer = clock.after(KEEP_ALIVE_INTERVAL_MS, () => {
      this.#sendPending();
      const idle = clock.nowMs() - this.#lastSentMs >= KEEP_ALIVE_INTERVAL_MS / 2;
      if (idle && sink.queuedBytes <= CONGESTED_BYTES) {
        const monotonicMs = Math.round(clock.nowMs());
        this.#send({ type: "StreamTick", requestId: this.#requestId, monotonicMs });
      }
      this.#scheduleKeepAlive();
    });
  }
}

/** The fields of `after` that differ from `before`. */
function changedFields(before: NodeStatus, after: NodeStatus): Partial<NodeStatus> {
  const changed: Record<string, unknown> = {};
  for (const name of Object.keys(after) as (keyof NodeStatus)[]) {
    const [oldValue, newValue] = [before[name], after[name]];
    if (oldValue !== newValue && !isDeepStrictEqual(oldValue, newValue)) changed[name] = newValue;
  }
  return changed;
}

/**
 * Returns the node's status, from the cache if that is younger than `maxAgeMs`. Pass 0 to force a
 * rebuild.
 */
export type CachedStatusGetter = (maxAgeMs: number) => NodeStatus;

/**
 * Caches the status for all streams. Building the status is most of the work that a connected
 * dashboard causes on a node.
 */
export function cacheStatus(buildStatus: () => NodeStatus, clock: Clock): CachedStatusGetter {
  let last: { readonly status: NodeStatus; readonly atMs: number } | null = null;
  return (maxAgeMs) => {
    const atMs = clock.nowMs();
    if (last === null || atMs - last.atMs >= maxAgeMs) last = { status: buildStatus(), atMs };
    return last.status;
  };
}
