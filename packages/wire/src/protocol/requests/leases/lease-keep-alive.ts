import { asInteger } from "../../codec/checks.ts";
import { plainCodec } from "../../codec/plain-codec.ts";
import { asLeaseId } from "../../codec/records.ts";
import { STORE_CAPABILITY } from "../../hello.ts";
import type { RequestId } from "../../ids.ts";
import type { LeaseId } from "../../store.ts";
import type { RequestDefinition } from "../definition.ts";
import type { LeaseReply } from "./lease-reply.ts";
import { leaseReplyCodec } from "./lease-reply.ts";

/** Resets a lease to its full TTL. If the lease has ended, the reply has a ttlMs of 0. */
export interface LeaseKeepAliveRequest {
  readonly type: "LeaseKeepAlive";
  readonly requestId: RequestId;
  readonly leaseId: LeaseId;
}

export const leaseKeepAliveRequest: RequestDefinition<LeaseKeepAliveRequest, LeaseReply, "leader"> =
  {
    answeredBy: "leader",
    permission: "keys",
    effect: "read",
    capability: STORE_CAPABILITY,
    request: plainCodec("LeaseKeepAlive", 0x56, { requestId: asInteger, leaseId: asLeaseId }),
    replies: { LeaseReply: leaseReplyCodec },
  };
