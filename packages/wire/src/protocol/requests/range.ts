import { asInteger, asMeasure, orNull } from "../codec/checks.ts";
import type { Codec } from "../codec/codec.ts";
import {
  asFields,
  asKeyRange,
  asRecords,
  recordFields,
  selectionAt,
  selectionFields,
} from "../codec/records.ts";
import { STORE_CAPABILITY } from "../hello.ts";
import type { RequestId } from "../ids.ts";
import type { KeyRange, KeyRecord, RangeSelection } from "../store.ts";
import type { RequestDefinition } from "./definition.ts";
import type { ReadConsistency } from "./get.ts";
import { asConsistency, consistencyNumber } from "./get.ts";

/**
 * Reads a part of a range: a node answers no more at a time than it can without keeping others waiting.
 * The rest is asked for with another request, at the revision of the first.
 */
export interface RangeRequest extends RangeSelection {
  readonly type: "Range";
  readonly requestId: RequestId;
  readonly consistency: ReadConsistency;
  /** A stale read only: refused as `tooStale` where the answer may be older. Null: any age. */
  readonly maxStalenessMs: number | null;
  /** The answer is read when the store is at this revision or a later one; 0: at whichever. */
  readonly minRevision: number;
}

export interface RangeReply {
  readonly type: "RangeReply";
  readonly requestId: RequestId;
  /** The store's revision when it was read. */
  readonly revision: number;
  /**
   * In the order that was asked for, and at most as many. Sorted by anything but the key, they are the
   * first of this part: others may come before them.
   */
  readonly kvs: readonly KeyRecord[];
  /** Keys in the part that was looked at, whatever the limit and the filters leave of them. */
  readonly count: number;
  /** What was not looked at; null: nothing. */
  readonly rest: KeyRange | null;
  /** How old the answer may be at most, in ms; 0 for a linearizable read. */
  readonly ageMs: number;
}

/** Fields: requestId, consistency, maxStalenessMs|nil, minRevision, an array: the selection. */
const rangeCodec: Codec<RangeRequest> = {
  code: 0x50,
  toFields: (m, code) => {
    const consistency = consistencyNumber(m.consistency);
    const fields = [code, m.requestId, consistency, m.maxStalenessMs, m.minRevision];
    return [...fields, selectionFields(m)];
  },
  fromFields: (fields) => ({
    type: "Range",
    requestId: asInteger(fields[1], "Range.requestId"),
    consistency: asConsistency(fields[2], "Range.consistency"),
    maxStalenessMs: orNull(asMeasure)(fields[3], "Range.maxStalenessMs"),
    minRevision: asInteger(fields[4], "Range.minRevision"),
    ...selectionAt(asFields(fields[5], "Range.selection"), 0, "Range"),
  }),
};

/** Fields: requestId, revision, records, count, the rest|nil: an array of key and rangeEnd, ageMs. */
const rangeReplyCodec: Codec<RangeReply> = {
  code: 0x60,
  toFields: (m, code) => {
    const rest = m.rest === null ? null : [m.rest.key, m.rest.rangeEnd];
    return [code, m.requestId, m.revision, m.kvs.map(recordFields), m.count, rest, m.ageMs];
  },
  fromFields: (fields) => ({
    type: "RangeReply",
    requestId: asInteger(fields[1], "RangeReply.requestId"),
    revision: asInteger(fields[2], "RangeReply.revision"),
    kvs: asRecords(fields[3], "RangeReply.kvs"),
    count: asInteger(fields[4], "RangeReply.count"),
    rest: orNull(asRest)(fields[5], "RangeReply.rest"),
    ageMs: asMeasure(fields[6], "RangeReply.ageMs"),
  }),
};

function asRest(value: unknown, field: string): KeyRange {
  const [key, rangeEnd] = asFields(value, field);
  return asKeyRange(key, rangeEnd, field);
}

export const rangeRequest: RequestDefinition<RangeRequest, RangeReply, "anyMember"> = {
  answeredBy: "anyMember",
  permission: "read",
  effect: "read",
  capability: STORE_CAPABILITY,
  request: rangeCodec,
  replies: { RangeReply: rangeReplyCodec },
};
