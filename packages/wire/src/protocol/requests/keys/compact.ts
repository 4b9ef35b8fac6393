import { asInteger } from "../../codec/checks.ts";
import type { Codec } from "../../codec/codec.ts";
import { plainCodec } from "../../codec/plain-codec.ts";
import { STORE_CAPABILITY } from "../../hello.ts";
import type { RequestId } from "../../ids.ts";
import type { RequestDefinition } from "../definition.ts";
import type { SessionOperation } from "./write.ts";
import { asSessionOperation, sessionFields } from "./write.ts";

/** Discards the history before a revision. */
export interface CompactRequest {
  readonly type: "Compact";
  readonly requestId: RequestId;
  readonly session: SessionOperation | null;
  /** The oldest revision that can be read afterwards. */
  readonly compactRevision: number;
}

export interface CompactReply {
  readonly type: "CompactReply";
  readonly requestId: RequestId;
  /** The store's revision. */
  readonly revision: number;
}

/** Fields: requestId, session|nil, compactRevision. */
const compactCodec: Codec<CompactRequest> = {
  code: 0x52,
  toFields: (m, code) => [code, m.requestId, sessionFields(m.session), m.compactRevision],
  fromFields: (fields) => ({
    type: "Compact",
    requestId: asInteger(fields[1], "Compact.requestId"),
    session: asSessionOperation(fields[2], "Compact.session"),
    compactRevision: asInteger(fields[3], "Compact.compactRevision"),
  }),
};

export const compactRequest: RequestDefinition<CompactRequest, CompactReply, "leader"> = {
  answeredBy: "leader",
  permission: "operate",
  effect: "write",
  capability: STORE_CAPABILITY,
  request: compactCodec,
  replies: {
    CompactReply: plainCodec("CompactReply", 0x62, { requestId: asInteger, revision: asInteger }),
  },
};
