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

/** Ends a lease and deletes its keys atomically. */
export interface LeaseRevokeRequest {
  readonly type: "LeaseRevoke";
  readonly requestId: RequestId;
  readonly session: SessionOperation | null;
  readonly leaseId: LeaseId;
}

/** Fields: requestId, session|nil, leaseId. */
const leaseRevokeCodec: Codec<LeaseRevokeRequest> = {
  code: 0x55,
  toFields: (m, code) => [code, m.requestId, sessionFields(m.session), m.leaseId],
  fromFields: (fields) => ({
    type: "LeaseRevoke",
    requestId: asInteger(fields[1], "LeaseRevoke.requestId"),
    session: asSessionOperation(fields[2], "LeaseRevoke.session"),
    leaseId: asLeaseId(fields[3], "LeaseRevoke.leaseId"),
  }),
};

export const leaseRevokeRequest: RequestDefinition<LeaseRevokeRequest, LeaseReply, "leader"> = {
  answeredBy: "leader",
  permission: "keys",
  effect: "write",
  capability: STORE_CAPABILITY,
  request: leaseRevokeCodec,
  replies: { LeaseReply: leaseReplyCodec },
};
