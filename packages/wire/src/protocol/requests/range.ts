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
 * Reads part of a range. A node bounds each reply, so that other requests are not delayed. The
 * client requests the rest separately, at the revision of the first reply.
 */
export interface RangeRequest extends RangeSelection {
  readonly type: "Range";
  readonly requestId: RequestId;
  readonly consistency: ReadConsistency;
  /** For stale reads: fail with `tooStale` if the state may be older than this. Null: any age. */
  readonly maxStalenessMs: number | null;
  /** Read once the store is at this revision or a later one. 0 means any. */
  readonly minRevision: number;
}

export interface RangeReply {
  readonly type: "RangeReply";
  readonly requestId: RequestId;
  /** The store's revision at the time of the read. */
  readonly revision: number;
  /**
   * In the requested order, up to the limit. Unless sorted by key, they are only the first of this
   * part: later parts may have records that sort before them.
   */
  readonly kvs: readonly KeyRecord[];
  /** Number of keys in the scanned part, ignoring the limit and the filters. */
  readonly count: number;
  /** The part of the range that was not scanned, or null. */
  readonly rest: KeyRange | null;
  /** Upper bound on the result's staleness in ms; 0 for a linearizable read. */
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
