import { asInteger } from "../../codec/checks.ts";
import type { Codec } from "../../codec/codec.ts";
import { plainCodec } from "../../codec/plain-codec.ts";
import { asLeaseId } from "../../codec/records.ts";
import type { RequestId } from "../../ids.ts";
import type { LeaseId } from "../../store.ts";

/** The reply to a grant, keep-alive or revocation. */
export interface LeaseReply {
  readonly type: "LeaseReply";
  readonly requestId: RequestId;
  /** The store's revision. */
  readonly revision: number;
  readonly leaseId: LeaseId;
  /** The lease expires after this long without a keep-alive. 0 means that it has ended. */
  readonly ttlMs: number;
}

export const leaseReplyCodec: Codec<LeaseReply> = plainCodec("LeaseReply", 0x65, {
  requestId: asInteger,
  revision: asInteger,
  leaseId: asLeaseId,
  ttlMs: asInteger,
});
