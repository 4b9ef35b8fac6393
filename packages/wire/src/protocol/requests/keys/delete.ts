import { asBoolean, asBytes, asInteger } from "../../codec/checks.ts";
import type { Codec } from "../../codec/codec.ts";
import { plainCodec } from "../../codec/plain-codec.ts";
import type { RequestId } from "../../ids.ts";
import type { RequestDefinition } from "../definition.ts";
import type { SessionOperation, WritePosition } from "./write.ts";
import { conditionAt, withCondition } from "./write.ts";

/** Deletes a key. */
export interface DeleteRequest {
  readonly type: "Delete";
  readonly requestId: RequestId;
  readonly key: Uint8Array;
  /** Delete only if the key has this modRevision. Null: unconditionally. */
  readonly ifRevision: number | null;
  readonly session: SessionOperation | null;
}

export interface DeleteReply extends WritePosition {
  readonly type: "DeleteReply";
  readonly requestId: RequestId;
  /** Whether the key existed. If not, `revision` is unchanged. */
  readonly deleted: boolean;
}

/** Fields: requestId, key, ifRevision|nil, session|nil. */
const deleteCodec: Codec<DeleteRequest> = {
  code: 0x22,
  toFields: (m, code) => withCondition([code, m.requestId, m.key], m),
  fromFields: (fields) => ({
    type: "Delete",
    requestId: asInteger(fields[1], "Delete.requestId"),
    key: asBytes(fields[2], "Delete.key"),
    ...conditionAt(fields, 3, "Delete"),
  }),
};

export const deleteRequest: RequestDefinition<DeleteRequest, DeleteReply, "leader"> = {
  answeredBy: "leader",
  permission: "keys",
  effect: "write",
  request: deleteCodec,
  replies: {
    DeleteReply: plainCodec("DeleteReply", 0x32, {
      requestId: asInteger,
      index: asInteger,
      term: asInteger,
      revision: asInteger,
      deleted: asBoolean,
    }),
  },
};
