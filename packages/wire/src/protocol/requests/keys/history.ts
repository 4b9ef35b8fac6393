import {
  asArray,
  asBoolean,
  asBytes,
  asInteger,
  asIntegerOrNull,
  asName,
  orNull,
} from "../../codec/checks.ts";
import type { Codec } from "../../codec/codec.ts";
import { plainCodec } from "../../codec/plain-codec.ts";
import { asFields, asKeyRange, asRecord, recordFields } from "../../codec/records.ts";
import { LARGE_REVISIONS_CAPABILITY } from "../../hello.ts";
import type { RequestId } from "../../ids.ts";
import type { KeyRange, KeyRecord } from "../../store.ts";
import type { RequestDefinition } from "../definition.ts";

/** Where a list of changes continues. A client only passes it on. */
export interface HistoryCursor {
  /** The list has reached the point after the first `sub` changes of `revision`. */
  readonly revision: number;
  readonly sub: number;
  /** The next key, while the list is among the values from before the compacted revision. */
  readonly key: Uint8Array | null;
}

/** Reads part of the changes of a range of keys, linearizably. */
export interface HistoryRequest extends KeyRange {
  readonly type: "History";
  readonly requestId: RequestId;
  /** Inclusive bounds; 0 means none. */
  readonly fromRevision: number;
  readonly toRevision: number;
  /** Maximum number of changes; 0 means as many as fit. */
  readonly limit: number;
  readonly isOldestFirst: boolean;
  /** The previous reply's `rest`, or null for the first part. */
  readonly cursor: HistoryCursor | null;
}

export interface RecordedChange {
  /** For a delete, `version` is 0, and only `key` and `modRevision` are set. */
  readonly kv: KeyRecord;
  /** The leader's wall clock, in ms since 1970. Null if it was not recorded. */
  readonly timeMs: number | null;
  readonly user: string | null;
}

export interface HistoryReply {
  readonly type: "HistoryReply";
  readonly requestId: RequestId;
  readonly revision: number;
  /** Of the changes before it, only the values that were still current at it are listed. 0: none. */
  readonly compactRevision: number;
  /** May be empty although there is a `rest`. */
  readonly changes: readonly RecordedChange[];
  /** Null at the end of the list. */
  readonly rest: HistoryCursor | null;
}

/** Finds the revision that the store had at a wall-clock time. */
export interface RevisionAtRequest {
  readonly type: "RevisionAt";
  readonly requestId: RequestId;
  /** In ms since 1970. */
  readonly timeMs: number;
}

export interface RevisionAtReply {
  readonly type: "RevisionAtReply";
  readonly requestId: RequestId;
  /** 0 if no key had been written yet. */
  readonly revision: number;
}

function cursorFields(cursor: HistoryCursor | null): unknown[] | null {
  return cursor === null ? null : [cursor.revision, cursor.sub, cursor.key];
}

function asCursor(value: unknown, field: string): HistoryCursor {
  const [revision, sub, key] = asFields(value, field);
  return {
    revision: asInteger(revision, `${field}.revision`),
    sub: asInteger(sub, `${field}.sub`),
    key: orNull(asBytes)(key, `${field}.key`),
  };
}

function asChange(value: unknown, field: string): RecordedChange {
  const [kv, timeMs, user] = asFields(value, field);
  return {
    kv: asRecord(kv, `${field}.kv`),
    timeMs: asIntegerOrNull(timeMs, `${field}.timeMs`),
    user: orNull(asName)(user, `${field}.user`),
  };
}

/** Fields: requestId, key, rangeEnd, fromRevision, toRevision, limit, isOldestFirst, cursor|nil. */
const historyCodec: Codec<HistoryRequest> = {
  code: 0x74,
  toFields: (m, code) => {
    const bounds = [m.key, m.rangeEnd, m.fromRevision, m.toRevision, m.limit];
    return [code, m.requestId, ...bounds, m.isOldestFirst, cursorFields(m.cursor)];
  },
  fromFields: (fields) => ({
    type: "History",
    requestId: asInteger(fields[1], "History.requestId"),
    ...asKeyRange(fields[2], fields[3], "History"),
    fromRevision: asInteger(fields[4], "History.fromRevision"),
    toRevision: asInteger(fields[5], "History.toRevision"),
    limit: asInteger(fields[6], "History.limit"),
    isOldestFirst: asBoolean(fields[7], "History.isOldestFirst"),
    cursor: orNull(asCursor)(fields[8], "History.cursor"),
  }),
};

/** Fields: requestId, revision, compactRevision, changes (each: record, timeMs|nil, user|nil), rest|nil. */
const historyReplyCodec: Codec<HistoryReply> = {
  code: 0x7b,
  toFields: (m, code) => {
    const changes = m.changes.map(({ kv, timeMs, user }) => [recordFields(kv), timeMs, user]);
    return [code, m.requestId, m.revision, m.compactRevision, changes, cursorFields(m.rest)];
  },
  fromFields: (fields) => ({
    type: "HistoryReply",
    requestId: asInteger(fields[1], "HistoryReply.requestId"),
    revision: asInteger(fields[2], "HistoryReply.revision"),
    compactRevision: asInteger(fields[3], "HistoryReply.compactRevision"),
    changes: asArray(fields[4], "HistoryReply.changes", asChange),
    rest: orNull(asCursor)(fields[5], "HistoryReply.rest"),
  }),
};

export const historyRequest: RequestDefinition<HistoryRequest, HistoryReply, "anyMember"> = {
  answeredBy: "anyMember",
  permission: "keys",
  effect: "read",
  capability: LARGE_REVISIONS_CAPABILITY,
  request: historyCodec,
  replies: { HistoryReply: historyReplyCodec },
};

export const revisionAtRequest: RequestDefinition<RevisionAtRequest, RevisionAtReply, "anyMember"> =
  {
    answeredBy: "anyMember",
    permission: "user",
    effect: "read",
    capability: LARGE_REVISIONS_CAPABILITY,
    request: plainCodec("RevisionAt", 0x75, { requestId: asInteger, timeMs: asInteger }),
    replies: {
      RevisionAtReply: plainCodec("RevisionAtReply", 0x7c, {
        requestId: asInteger,
        revision: asInteger,
      }),
    },
  };
