import { asArray, asIdentifier, asInteger, asMeasure, badField } from "../../codec/checks.ts";
import type { Codec, Fields } from "../../codec/codec.ts";
import { fieldOr, withoutDefaults } from "../../codec/codec.ts";
import { asNodeEvent, cutNodeEvent } from "../../codec/node-event.ts";
import { asNodeStatus, asPartOfNodeStatus } from "../../codec/node-status.ts";
import { plainCodec } from "../../codec/plain-codec.ts";
import type { RequestId } from "../../ids.ts";
import type { NodeEvent } from "../../node-event.ts";
import type { NodeStatus } from "../../node-status.ts";
import type { RequestDefinition } from "../definition.ts";

/** Opens the stream `requestId`: the node's state, its changes and its events (docs/internals/peer-protocol.md). */
export interface SubscribeRequest {
  readonly type: "Subscribe";
  readonly requestId: RequestId;
  /** Resume after this event of this process. Null starts from now. */
  readonly resume: { readonly bootId: string; readonly sequence: number } | null;
  /** Maximum state updates per second, an integer from 1 to 50. Events are not rate-limited. */
  readonly stateRateMaxHz: number;
  /**
   * When not resuming, start with up to this many of the node's most recent events. Default 0: only
   * new events.
   */
  readonly eventBacklogMax: number;
}

/** The node's full state, sent at the start of a stream and after a gap. */
export interface StreamState {
  readonly type: "StreamState";
  readonly requestId: RequestId;
  readonly status: NodeStatus;
}

/** Fields of the status that changed since the last state or delta of this stream. */
export interface StreamDelta {
  readonly type: "StreamDelta";
  readonly requestId: RequestId;
  readonly changed: Partial<NodeStatus>;
}

export interface StreamEvents {
  readonly type: "StreamEvents";
  readonly requestId: RequestId;
  readonly events: readonly NodeEvent[];
}

/** Sent after 500 ms without another message, to show that the node is alive. */
export interface StreamTick {
  readonly type: "StreamTick";
  readonly requestId: RequestId;
  readonly monotonicMs: number;
}

/** Events were dropped because the subscriber or the node's ring buffer could not hold them. */
export interface StreamGap {
  readonly type: "StreamGap";
  readonly requestId: RequestId;
  readonly lost: number;
}

export type StreamMessage = StreamState | StreamDelta | StreamEvents | StreamTick | StreamGap;

const STATE_RATE_MAX_HZ = 50;

/**
 * Fields: requestId, stateRateMaxHz, resumeBootId|nil, resumeSequence (0 with nil), eventBacklogMax
 * (may be missing: 0).
 */
const subscribeCodec: Codec<SubscribeRequest> = {
  code: 0x25,
  toFields: (m, code) => {
    const bootId = m.resume === null ? null : m.resume.bootId;
    const sequence = m.resume === null ? 0 : m.resume.sequence;
    const fields = [code, m.requestId, m.stateRateMaxHz, bootId, sequence, m.eventBacklogMax];
    return withoutDefaults(fields, [0]);
  },
  fromFields: (fields) => ({
    type: "Subscribe",
    requestId: asInteger(fields[1], "Subscribe.requestId"),
    resume: asResume(fields),
    stateRateMaxHz: asStateRate(fields[2]),
    eventBacklogMax: asInteger(fieldOr(fields, 5, 0), "Subscribe.eventBacklogMax"),
  }),
};

function asResume(fields: Fields): SubscribeRequest["resume"] {
  const sequence = asInteger(fields[4], "Subscribe.resumeSequence");
  if (fields[3] === null) return null;
  return { bootId: asIdentifier(fields[3], "Subscribe.resumeBootId"), sequence };
}

function asStateRate(value: unknown): number {
  const rate = asInteger(value, "Subscribe.stateRateMaxHz");
  if (rate < 1 || rate > STATE_RATE_MAX_HZ) {
    throw badField("Subscribe.stateRateMaxHz", `an integer from 1 to ${STATE_RATE_MAX_HZ}`);
  }
  return rate;
}

/** Fields: requestId, events (an array of maps, node-event.ts). */
const streamEventsCodec: Codec<StreamEvents> = {
  code: 0x42,
  toFields: (m, code) => [code, m.requestId, m.events.map(cutNodeEvent)],
  fromFields: (fields) => ({
    type: "StreamEvents",
    requestId: asInteger(fields[1], "StreamEvents.requestId"),
    events: asArray(fields[2], "StreamEvents.events", asNodeEvent),
  }),
};

export const subscribeRequest: RequestDefinition<SubscribeRequest, StreamMessage, "session"> = {
  answeredBy: "session",
  permission: "monitor",
  effect: "read",
  request: subscribeCodec,
  replies: {
    StreamState: plainCodec("StreamState", 0x40, { requestId: asInteger, status: asNodeStatus }),
    StreamDelta: plainCodec("StreamDelta", 0x41, {
      requestId: asInteger,
      changed: asPartOfNodeStatus,
    }),
    StreamEvents: streamEventsCodec,
    StreamTick: plainCodec("StreamTick", 0x43, { requestId: asInteger, monotonicMs: asMeasure }),
    StreamGap: plainCodec("StreamGap", 0x44, { requestId: asInteger, lost: asInteger }),
  },
};
