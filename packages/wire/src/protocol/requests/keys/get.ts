import type { LogIndex, RequestId } from "../../ids.ts";
import { asBytes, asInteger, asMeasure, badField, orNull } from "../../codec/checks.ts";
import type { Codec, Fields } from "../../codec/codec.ts";
import { fieldOr, withoutDefaults } from "../../codec/codec.ts";
import type { RequestDefinition } from "../definition.ts";

/**
 * `linearizable` sees every acknowledged write (Diss. §6.4). `stale` reads the node's local state.
 */
export type ReadConsistency = "linearizable" | "stale";

/** Reads a key. */
export interface GetRequest {
  readonly type: "Get";
  readonly requestId: RequestId;
  readonly key: Uint8Array;
  readonly consistency: ReadConsistency;
  /** For stale reads: fail with `tooStale` if the state may be older than this. Null: any age. */
  readonly maxStalenessMs: number | null;
  /** Read at this revision or a later one. 0 means any. */
  readonly minRevision: number;
}

/** A key's value and revisions, as in etcd. */
export interface KeyValue {
  readonly value: Uint8Array;
  readonly createRevision: number;
  readonly modRevision: number;
  /** Number of puts since the key was created, starting at 1. */
  readonly version: number;
}

export interface GetReply {
  readonly type: "GetReply";
  readonly requestId: RequestId;
  readonly found: KeyValue | null;
  /** The store's revision at the time of the read. */
  readonly revision: number;
  /** The applied index at the time of the read. */
  readonly appliedIndex: LogIndex;
  /** Upper bound on the result's staleness in ms; 0 for a linearizable read. */
  readonly ageMs: number;
}

const LINEARIZABLE = 0;
const STALE = 1;

/** Fields: requestId, key, consistency (0 linearizable, 1 stale), maxStalenessMs|nil, minRevision. */
const getCodec: Codec<GetRequest> = {
  code: 0x20,
  toFields: (m, code) => {
    const consistency = consistencyNumber(m.consistency);
    const fields = [code, m.requestId, m.key, consistency, m.maxStalenessMs, m.minRevision];
    return withoutDefaults(fields, [null, 0]);
  },
  fromFields: (fields) => ({
    type: "Get",
    requestId: asInteger(fields[1], "Get.requestId"),
    key: asBytes(fields[2], "Get.key"),
    consistency: asConsistency(fields[3], "Get.consistency"),
    maxStalenessMs: orNull(asMeasure)(fieldOr(fields, 4, null), "Get.maxStalenessMs"),
    minRevision: asInteger(fieldOr(fields, 5, 0), "Get.minRevision"),
  }),
};

export function consistencyNumber(consistency: ReadConsistency): number {
  return consistency === "stale" ? STALE : LINEARIZABLE;
}

export function asConsistency(value: unknown, field: string): ReadConsistency {
  if (value === LINEARIZABLE) return "linearizable";
  if (value === STALE) return "stale";
  throw badField(field, "0 or 1");
}

const NOT_FOUND = { createRevision: 0, modRevision: 0, version: 0, value: null } as const;

/**
 * Fields: requestId, revision, appliedIndex, createRevision, modRevision, version, value|nil (nil: no
 * such key, and the three before it are 0), ageMs.
 */
const getReplyCodec: Codec<GetReply> = {
  code: 0x30,
  toFields: (m, code) => {
    const { createRevision, modRevision, version, value } = m.found ?? NOT_FOUND;
    const { requestId, revision, appliedIndex, ageMs } = m;
    return withoutDefaults(
      [code, requestId, revision, appliedIndex, createRevision, modRevision, version, value, ageMs],
      [0],
    );
  },
  fromFields: (fields) => ({
    type: "GetReply",
    requestId: asInteger(fields[1], "GetReply.requestId"),
    found: asKeyValue(fields),
    revision: asInteger(fields[2], "GetReply.revision"),
    appliedIndex: asInteger(fields[3], "GetReply.appliedIndex"),
    ageMs: asMeasure(fieldOr(fields, 8, 0), "GetReply.ageMs"),
  }),
};

function asKeyValue(fields: Fields): KeyValue | null {
  const createRevision = asInteger(fields[4], "GetReply.createRevision");
  const modRevision = asInteger(fields[5], "GetReply.modRevision");
  const version = asInteger(fields[6], "GetReply.version");
  if (fields[7] === null) return null;
  return { value: asBytes(fields[7], "GetReply.value"), createRevision, modRevision, version };
}

export const getRequest: RequestDefinition<GetRequest, GetReply, "anyMember"> = {
  answeredBy: "anyMember",
  permission: "keys",
  effect: "read",
  request: getCodec,
  replies: { GetReply: getReplyCodec },
};
