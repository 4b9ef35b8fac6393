import { asInteger } from "../codec/checks.ts";
import type { Codec } from "../codec/codec.ts";
import { plainCodec } from "../codec/plain-codec.ts";
import { asLeaseId } from "../codec/records.ts";
import type { RequestId } from "../ids.ts";
import type { LeaseId } from "../store.ts";

/** Answers what changes a lease. */
export interface LeaseReply {
  readonly type: "LeaseReply";
  readonly requestId: RequestId;
  /** The store's revision. */
  readonly revision: number;
  readonly leaseId: LeaseId;
  /** It ends when nobody has kept it alive for this long; 0: it is over. */
  readonly ttlMs: number;
}

export const leaseReplyCodec: Codec<LeaseReply> = plainCodec("LeaseReply", 0x65, {
  requestId: asInteger,
  revision: asInteger,
  leaseId: asLeaseId,
  ttlMs: asInteger,
});
