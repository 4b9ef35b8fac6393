import { asInteger } from "../../codec/checks.ts";
import type { Codec } from "../../codec/codec.ts";
import { asLeaseId } from "../../codec/records.ts";
import { STORE_CAPABILITY } from "../../hello.ts";
import type { RequestId } from "../../ids.ts";
import type { LeaseId } from "../../store.ts";
import type { RequestDefinition } from "../definition.ts";
import type { LeaseReply } from "./lease-reply.ts";
import { leaseReplyCodec } from "./lease-reply.ts";
import type { SessionOperation } from "../keys/write.ts";
import { asSessionOperation, sessionFields } from "../keys/write.ts";

/** Grants a lease. Keys attached to it are deleted when it ends. */
export interface LeaseGrantRequest {
  readonly type: "LeaseGrant";
  readonly requestId: RequestId;
  readonly session: SessionOperation | null;
  /** A random id chosen by the client. */
  readonly leaseId: LeaseId;
  /** The lease expires after this long without a keep-alive. Values below 2 s are raised to 2 s. */
  readonly ttlMs: number;
}

/** Fields: requestId, session|nil, leaseId, ttlMs. */
const leaseGrantCodec: Codec<LeaseGrantRequest> = {
  code: 0x54,
  toFields: (m, code) => [code, m.requestId, sessionFields(m.session), m.leaseId, m.ttlMs],
  fromFields: (fields) => ({
    type: "LeaseGrant",
    requestId: asInteger(fields[1], "LeaseGrant.requestId"),
    session: asSessionOperation(fields[2], "LeaseGrant.session"),
    leaseId: asLeaseId(fields[3], "LeaseGrant.leaseId"),
    ttlMs: asInteger(fields[4], "LeaseGrant.ttlMs"),
  }),
};

export const leaseGrantRequest: RequestDefinition<LeaseGrantRequest, LeaseReply, "leader"> = {
  answeredBy: "leader",
  permission: "user",
  effect: "write",
  capability: STORE_CAPABILITY,
  request: leaseGrantCodec,
  replies: { LeaseReply: leaseReplyCodec },
};
