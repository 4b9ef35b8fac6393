import { asArray, asBoolean, asInteger } from "../codec/checks.ts";
import type { Codec } from "../codec/codec.ts";
import { plainCodec } from "../codec/plain-codec.ts";
import { asEvent, asKeyRange, eventFields } from "../codec/records.ts";
import { STORE_CAPABILITY } from "../hello.ts";
import type { RequestId } from "../ids.ts";
import type { KeyRange, WatchEvent } from "../store.ts";
import type { RequestDefinition } from "./definition.ts";

/**
 * Opens the stream `requestId`: every change of the keys of a range, in order, without a gap and each
 * once. It ends with a Cancel, or with an ErrorReply `compacted` where changes that it still had to tell
 * are gone.
 */
export interface WatchRequest extends KeyRange {
  readonly type: "Watch";
  readonly requestId: RequestId;
  /** The first revision that is told; 0: the next one. */
  readonly startRevision: number;
  /** Whether events have what the key held before. */
  readonly prevKv: boolean;
  /** Without puts, or without deletes. */
  readonly noPut: boolean;
  readonly noDelete: boolean;
  /** From 0 on, `startRevision` counts only once the store is at this revision; 0: at once. */
  readonly minRevision: number;
}

/** The watch is open: it tells everything from `startRevision` on. */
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
   * Everything up to this revision is told, once `isPart` is false. Without events: a notice that
   * nothing happened, sent from time to time.
   */
  readonly revision: number;
  /** Whether the next message goes on with the same revision: it was too large for one. */
  readonly isPart: boolean;
  readonly events: readonly WatchEvent[];
}

/** Fields: requestId, key, rangeEnd, startRevision, prevKv, noPut, noDelete, minRevision. */
const watchCodec: Codec<WatchRequest> = {
  code: 0x53,
  toFields: (m, code) => {
    const { requestId, key, rangeEnd, startRevision, prevKv, noPut, noDelete, minRevision } = m;
    return [code, requestId, key, rangeEnd, startRevision, prevKv, noPut, noDelete, minRevision];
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
  }),
};

/** Fields: requestId, revision, isPart, events. */
const watchEventsCodec: Codec<WatchEvents> = {
  code: 0x64,
  toFields: (m, code) => [code, m.requestId, m.revision, m.isPart, m.events.map(eventFields)],
  fromFields: (fields) => ({
    type: "WatchEvents",
    requestId: asInteger(fields[1], "WatchEvents.requestId"),
    revision: asInteger(fields[2], "WatchEvents.revision"),
    isPart: asBoolean(fields[3], "WatchEvents.isPart"),
    events: asArray(fields[4], "WatchEvents.events", asEvent),
  }),
};

export const watchRequest: RequestDefinition<WatchRequest, WatchCreated | WatchEvents, "session"> =
  {
    answeredBy: "session",
    permission: "read",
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
