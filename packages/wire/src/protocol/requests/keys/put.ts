import { asBoolean, asBytes, asInteger, asIntegerOrNull } from "../../codec/checks.ts";
import { type Codec, fieldOr } from "../../codec/codec.ts";
import type { RequestId } from "../../ids.ts";
import type { RequestDefinition } from "../definition.ts";
import type { SessionOperation, WritePosition } from "./write.ts";
import { asSessionOperation, withCondition } from "./write.ts";

/** Sets a key. */
export interface PutRequest {
  readonly type: "Put";
  readonly requestId: RequestId;
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /**
   * Put only if the key has this modRevision, or with 0 only if it does not exist. Null:
   * unconditionally.
   */
  readonly ifRevision: number | null;
  /** Without a session, a request that is sent twice takes effect twice. */
  readonly session: SessionOperation | null;
}

export interface PutReply extends WritePosition {
  readonly type: "PutReply";
  readonly requestId: RequestId;
  /** Whether the key did not exist before. */
  readonly created: boolean;
}

/**
 * Fields: requestId, key, value, ifRevision|nil, session|nil. Sizes are not checked here: the store
 * rejects oversized ones with an ErrorReply.
 */
const putCodec: Codec<PutRequest> = {
  code: 0x21,
  toFields: (m, code) => withCondition([code, m.requestId, m.key, m.value], m),
  fromFields: (fields) => ({
    type: "Put",
    requestId: asInteger(fields[1], "Put.requestId"),
    key: asBytes(fields[2], "Put.key"),
    value: asBytes(fields[3], "Put.value"),
    ifRevision: asIntegerOrNull(fieldOr(fields, 4, null), "Put.ifRevision"),
    session: asSessionOperation(fieldOr(fields, 5, null), "Put.session"),
  }),
};

/** Written by hand, because looking up fields by name is too slow for every put. */
const putReplyCodec: Codec<PutReply> = {
  code: 0x31,
  toFields: (m, code) => [code, m.requestId, m.index, m.term, m.revision, m.created],
  fromFields: (fields) => ({
    type: "PutReply",
    requestId: asInteger(fields[1], "PutReply.requestId"),
    index: asInteger(fields[2], "PutReply.index"),
    term: asInteger(fields[3], "PutReply.term"),
    revision: asInteger(fields[4], "PutReply.revision"),
    created: asBoolean(fields[5], "PutReply.created"),
  }),
};

export const putRequest: RequestDefinition<PutRequest, PutReply, "leader"> = {
  answeredBy: "leader",
  permission: "keys",
  effect: "write",
  request: putCodec,
  replies: {
    PutReply: putReplyCodec,
  },
};
