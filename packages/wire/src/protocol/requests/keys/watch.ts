import { packValue } from "../../codec/body-writer.ts";
import { asArray, asBoolean, asInteger } from "../../codec/checks.ts";
import { type Codec, fieldOr, withoutDefaults } from "../../codec/codec.ts";
import { PackedField } from "../../codec/packed-field.ts";
import { plainCodec } from "../../codec/plain-codec.ts";
import { asEvent, asKeyRange, eventFields } from "../../codec/records.ts";
import { STORE_CAPABILITY } from "../../hello.ts";
import type { RequestId } from "../../ids.ts";
import type { KeyRange, WatchEvent } from "../../store.ts";
import type { RequestDefinition } from "../definition.ts";

/**
 * Opens the stream `requestId`, which delivers every change to a range of keys in order, without
 * gaps or duplicates. It ends with a Cancel, or with an ErrorReply `compacted` if undelivered
 * changes have been compacted.
 */
export interface WatchRequest extends KeyRange {
  readonly type: "Watch";
  readonly requestId: RequestId;
  /** The first revision to deliver. 0 means the next one. */
  readonly startRevision: number;
  /** Include each key's previous record in its events. */
  readonly prevKv: boolean;
  /** Omit put events, or delete events. */
  readonly noPut: boolean;
  readonly noDelete: boolean;
  /**
   * If `startRevision` is 0, the watch starts after this revision, even if the node has not reached
   * it yet.
   */
  readonly minRevision: number;
  /** Report progress at least every 2.5 s, however many watches the node has. Older releases ignore this. */
  readonly wantsProgress?: true;
}

/** The watch is open, and delivers every change from `startRevision` on. */
export interface WatchCreated {
  readonly type: "WatchCreated";
  readonly requestId: RequestId;
  /** The store's revision. */
  readonly revision: number;
  readonly startRevision: number;
}

export interface WatchEvents {
  readonly type: "WatchEvents";
  readonly requestId: RequestId;
  /**
   * If `isPart` is false, everything up to this revision has been delivered. A message without
   * events is a periodic progress notification.
   */
  readonly revision: number;
  /** The revision was too large for one message, and continues in the next. */
  readonly isPart: boolean;
  readonly events: readonly WatchEvent[];
  /** Further streams that get this same message. Absent means none. */
  readonly alsoFor?: readonly RequestId[];
}

/** Fields: requestId, key, rangeEnd, startRevision, prevKv, noPut, noDelete, minRevision, wantsProgress. */
const watchCodec: Codec<WatchRequest> = {
  code: 0x53,
  toFields: (m, code) => {
    const { requestId, key, rangeEnd, startRevision, prevKv, noPut, noDelete, minRevision } = m;
    const fields = [code, requestId, key, rangeEnd, startRevision, prevKv, noPut, noDelete];
    return withoutDefaults([...fields, minRevision, m.wantsProgress ?? false], [false]);
  },
  fromFields: (fields) => ({
    type: "Watch",
    requestId: asInteger(fields[1], "Watch.requestId"),
    ...asKeyRange(fields[2], fields[3], "Watch"),
    startRevision: asInteger(fields[4], "Watch.startRevision"),
    prevKv: asBoolean(fields[5], "Watch.prevKv"),
    noPut: asBoolean(fields[6], "Watch.noPut"),
    noDelete: asBoolean(fields[7], "Watch.noDelete"),
    minRevision: asInteger(fields[8], "Watch.minRevision"),
    ...(asBoolean(fieldOr(fields, 9, false), "Watch.wantsProgress") ? { wantsProgress: true } : {}),
  }),
};

const packedEvents = new WeakMap<readonly WatchEvent[], PackedField>();

/**
 * Encodes `events` now, for all later messages that have this very array. It must not be modified
 * afterwards.
 */
export function encodeEventsOnce(events: readonly WatchEvent[]): void {
  if (packedEvents.has(events)) return;
  const fields = events.map(eventFields);
  packedEvents.set(events, new PackedField(fields, packValue(fields)));
}

/** Fields: requestId, revision, isPart, events, and alsoFor if there is one. */
const watchEventsCodec: Codec<WatchEvents> = {
  code: 0x64,
  toFields: ({ requestId, revision, isPart, events, alsoFor }, code) => {
    const eventsField = packedEvents.get(events) ?? events.map(eventFields);
    const fields = [code, requestId, revision, isPart, eventsField];
    return alsoFor === undefined ? fields : [...fields, alsoFor];
  },
  fromFields: (fields) => {
    const message: WatchEvents = {
      type: "WatchEvents",
      requestId: asInteger(fields[1], "WatchEvents.requestId"),
      revision: asInteger(fields[2], "WatchEvents.revision"),
      isPart: asBoolean(fields[3], "WatchEvents.isPart"),
      events: asArray(fields[4], "WatchEvents.events", asEvent),
    };
    if (fields[5] === undefined) return message;
    const alsoFor = asArray(fields[5], "WatchEvents.alsoFor", asInteger);
    return alsoFor.length === 0 ? message : { ...message, alsoFor };
  },
};

export const watchRequest: RequestDefinition<WatchRequest, WatchCreated | WatchEvents, "session"> =
  {
    answeredBy: "session",
    permission: "keys",
    effect: "read",
    capability: STORE_CAPABILITY,
    request: watchCodec,
    replies: {
      WatchCreated: plainCodec("WatchCreated", 0x63, {
        requestId: asInteger,
        revision: asInteger,
        startRevision: asInteger,
      }),
      WatchEvents: watchEventsCodec,
    },
  };
