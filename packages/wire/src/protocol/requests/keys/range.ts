import { asBoolean, asInteger, asMeasure, orNull } from "../../codec/checks.ts";
import { type Codec, fieldOr, withoutDefaults } from "../../codec/codec.ts";
import { asPackedRecords, type PackedRecords } from "../../codec/packed-records.ts";
import {
  asFields,
  asKeyRange,
  asRecords,
  recordFields,
  selectionAt,
  selectionFields,
} from "../../codec/records.ts";
import { STORE_CAPABILITY } from "../../hello.ts";
import type { RequestId } from "../../ids.ts";
import type { KeyRange, KeyRecord, RangeSelection } from "../../store.ts";
import type { RequestDefinition } from "../definition.ts";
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
  /** The client can read {@link RangeReply.packed}. Older releases ignore this. */
  readonly wantsPacked?: true;
  /**
   * After the limit, the node goes on counting, so `rest` may begin after records that it did not
   * return. Older releases ignore this.
   */
  readonly countsRest?: true;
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
  /** If present, it holds the records, and `kvs` is empty. */
  readonly packed?: PackedRecords;
}

/**
 * Fields: requestId, consistency, maxStalenessMs|nil, minRevision, an array: the selection,
 * wantsPacked, countsRest.
 */
const rangeCodec: Codec<RangeRequest> = {
  code: 0x50,
  toFields: (m, code) => {
    const consistency = consistencyNumber(m.consistency);
    const fields = [code, m.requestId, consistency, m.maxStalenessMs, m.minRevision];
    const wishes = [m.wantsPacked ?? false, m.countsRest ?? false];
    return withoutDefaults([...fields, selectionFields(m), ...wishes], [false, false]);
  },
  fromFields: (fields) => ({
    type: "Range",
    requestId: asInteger(fields[1], "Range.requestId"),
    consistency: asConsistency(fields[2], "Range.consistency"),
    maxStalenessMs: orNull(asMeasure)(fields[3], "Range.maxStalenessMs"),
    minRevision: asInteger(fields[4], "Range.minRevision"),
    ...selectionAt(asFields(fields[5], "Range.selection"), 0, "Range"),
    ...(asBoolean(fieldOr(fields, 6, false), "Range.wantsPacked") ? { wantsPacked: true } : {}),
    ...(asBoolean(fieldOr(fields, 7, false), "Range.countsRest") ? { countsRest: true } : {}),
  }),
};

/**
 * Fields: requestId, revision, records, count, the rest|nil: an array of key and rangeEnd, ageMs,
 * packed bytes|nil, packed columns|nil.
 */
const rangeReplyCodec: Codec<RangeReply> = {
  code: 0x60,
  toFields: (m, code) => {
    const rest = m.rest === null ? null : [m.rest.key, m.rest.rangeEnd];
    const fields = [code, m.requestId, m.revision, m.kvs.map(recordFields), m.count, rest, m.ageMs];
    return m.packed === undefined ? fields : [...fields, m.packed.bytes, m.packed.columns];
  },
  fromFields: (fields) => ({
    type: "RangeReply",
    requestId: asInteger(fields[1], "RangeReply.requestId"),
    revision: asInteger(fields[2], "RangeReply.revision"),
    kvs: asRecords(fields[3], "RangeReply.kvs"),
    count: asInteger(fields[4], "RangeReply.count"),
    rest: orNull(asRest)(fields[5], "RangeReply.rest"),
    ageMs: asMeasure(fields[6], "RangeReply.ageMs"),
    ...(fieldOr(fields, 7, null) === null
      ? {}
      : { packed: asPackedRecords(fields[7], fields[8], "RangeReply.packed") }),
  }),
};

function asRest(value: unknown, field: string): KeyRange {
  const [key, rangeEnd] = asFields(value, field);
  return asKeyRange(key, rangeEnd, field);
}

export const rangeRequest: RequestDefinition<RangeRequest, RangeReply, "anyMember"> = {
  answeredBy: "anyMember",
  permission: "keys",
  effect: "read",
  capability: STORE_CAPABILITY,
  request: rangeCodec,
  replies: { RangeReply: rangeReplyCodec },
};
