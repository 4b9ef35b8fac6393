import { isDeepStrictEqual } from "node:util";
import type { NodeStatus, RequestId, StreamMessage, SubscribeRequest } from "@quorate/wire";
import type { Clock, Timer } from "../ports/clock.ts";
import type { EventRing } from "./event-ring.ts";
import type { TelemetryListener } from "./telemetry.ts";

/** The destination of a stream's messages, and the bytes queued there. */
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
  readonly status: SharedStatus;
}

/** Interval between keep-alive ticks on an idle stream. */
const TICK_MS = 500;

/** Backpressure: nothing is sent while more than this is queued. */
const CONGESTED_BYTES = 256 * 1024;

/** Maximum number of events per message. */
const EVENTS_MAX_COUNT = 256;

/**
 * One subscriber's stream. It buffers no messages, only a position in the event ring and the last
 * status sent, so a subscriber that does not read costs no more memory. Events that the ring has
 * overwritten in the meantime are reported as a gap, followed by a full status.
 */
export class Subscription implements TelemetryListener {
  readonly #options: SubscriptionOptions;
  readonly #requestId: RequestId;
  readonly #stateIntervalMs: number;
  #sequence: number;
  #lastStatus: NodeStatus | null = null;
  #lastStateMs = Number.NEGATIVE_INFINITY;
  #lastSentMs = Number.NEGATIVE_INFINITY;
  #hasUnsentState = true;
  #pumpScheduled = false;
  #stateTimer: Timer | null = null;
  #tickTimer: Timer | null = null;
  #ended = false;

  constructor(options: SubscriptionOptions) {
    const { request, events, bootId } = options;
    this.#options = options;
    this.#requestId = request.requestId;
    this.#stateIntervalMs = 1000 / Math.min(50, Math.max(1, request.stateRateMaxHz));
    const resumes = request.resume !== null && request.resume.bootId === bootId;
    this.#sequence = resumes
      ? Math.min(request.resume.sequence, events.newestSequence)
      : events.sequenceBefore(request.eventBacklogMax);
  }

  /** Sends the full status, then updates. */
  start(): void {
    this.#pump();
    this.#armTick();
  }

  /** Resumes sending after the sink has drained. */
  onDrain(): void {
    this.#pump();
  }

  onStateChanged(): void {
    if (this.#hasUnsentState) return;
    this.#hasUnsentState = true;
    this.#armState();
  }

  onEvents(): void {
    this.#schedulePump();
  }

  end(): void {
    this.#ended = true;
    this.#stateTimer?.cancel();
    this.#tickTimer?.cancel();
  }

  #schedulePump(): void {
    if (this.#pumpScheduled) return;
    this.#pumpScheduled = true;
    this.#options.clock.soon(() => {
      this.#pumpScheduled = false;
      this.#pump();
    });
  }

  #pump(): void {
    if (this.#ended || this.#options.sink.queuedBytes > CONGESTED_BYTES) return;
    this.#sendEvents();
    this.#sendState();
  }

  #sendEvents(): void {
    const { events, sink } = this.#options;
    while (this.#sequence < events.newestSequence && sink.queuedBytes <= CONGESTED_BYTES) {
      const { events: next, lost } = events.since(this.#sequence, EVENTS_MAX_COUNT);
      if (lost > 0) {
        this.#send({ type: "StreamGap", requestId: this.#requestId, lost });
        this.#lastStatus = null;
      }
      this.#sequence = next.at(-1)?.sequence ?? events.newestSequence;
      if (this.#lastStatus === null) this.#sendWholeState();
      this.#send({ type: "StreamEvents", requestId: this.#requestId, events: next });
    }
  }

  #sendState(): void {
    if (this.#lastStatus === null) {
      this.#sendWholeState();
    } else if (this.#hasUnsentState) {
      const waitMs = this.#lastStateMs + this.#stateIntervalMs - this.#options.clock.nowMs();
      if (waitMs > 0) this.#armState();
      else this.#sendDelta(this.#lastStatus);
    }
  }

  #sendWholeState(): void {
    const status = this.#takeStatus(0);
    this.#send({ type: "StreamState", requestId: this.#requestId, status });
  }

  #sendDelta(before: NodeStatus): void {
    // A slightly stale cached status is fine: every Raft tick triggers another delta, which carries
    // any change missed here.
    const changed = changedFields(before, this.#takeStatus(this.#stateIntervalMs / 2));
    if (Object.keys(changed).length === 0) return;
    this.#send({ type: "StreamDelta", requestId: this.#requestId, changed });
  }

  #takeStatus(maxAgeMs: number): NodeStatus {
    const status = this.#options.status(maxAgeMs);
    this.#lastStatus = status;
    this.#lastStateMs = this.#options.clock.nowMs();
    this.#hasUnsentState = false;
    return status;
  }

  #send(message: StreamMessage): void {
    this.#lastSentMs = this.#options.clock.nowMs();
    this.#options.sink.send(message);
  }

  #armState(): void {
    if (this.#stateTimer !== null || this.#ended) return;
    const { clock } = this.#options;
    const waitMs = this.#lastStateMs + this.#stateIntervalMs - clock.nowMs();
    this.#stateTimer = clock.after(Math.max(0, waitMs), () => {
      this.#stateTimer = null;
      this.#pump();
    });
  }

  #armTick(): void {
    if (this.#ended) return;
    const { clock, sink } = this.#options;
    this.#tickTimer = clock.after(TICK_MS, () => {
      this.#pump();
      const idle = clock.nowMs() - this.#lastSentMs >= TICK_MS / 2;
      if (idle && sink.queuedBytes <= CONGESTED_BYTES) {
        const monotonicMs = Math.round(clock.nowMs());
        this.#send({ type: "StreamTick", requestId: this.#requestId, monotonicMs });
      }
      this.#armTick();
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
export type SharedStatus = (maxAgeMs: number) => NodeStatus;

/**
 * Caches the status for all streams. Building the status is most of the work that a connected
 * dashboard causes on a node.
 */
export function shareStatus(assemble: () => NodeStatus, clock: Clock): SharedStatus {
  let last: { readonly status: NodeStatus; readonly atMs: number } | null = null;
  return (maxAgeMs) => {
    const atMs = clock.nowMs();
    if (last === null || atMs - last.atMs >= maxAgeMs) last = { status: assemble(), atMs };
    return last.status;
  };
}
