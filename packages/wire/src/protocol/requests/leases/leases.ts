import { asArray, asBoolean, asInteger, badField } from "../../codec/checks.ts";
import { type Codec, fieldOr, withoutDefaults } from "../../codec/codec.ts";
import { asLeaseId } from "../../codec/records.ts";
import { STORE_CAPABILITY } from "../../hello.ts";
import type { RequestId } from "../../ids.ts";
import type { LeaseId } from "../../store.ts";
import type { RequestDefinition } from "../definition.ts";

/** Lists all leases. */
export interface LeasesRequest {
  readonly type: "Leases";
  readonly requestId: RequestId;
  /**
   * The client supports {@link LeasesReply.isJoined}. Without it, a list that is too long is
   * refused.
   */
  readonly acceptsJoined?: true;
}

export interface LeasesReply {
  readonly type: "LeasesReply";
  readonly requestId: RequestId;
  /** The store's revision. */
  readonly revision: number;
  /** Sorted by expiry, soonest first. */
  readonly leases: readonly LeaseId[];
  /**
   * The ids are encoded as one string, because a store can have more leases than a body can have
   * values.
   */
  readonly isJoined?: true;
}

/** Fields: requestId, acceptsJoined (may be missing: false). */
const leasesCodec: Codec<LeasesRequest> = {
  code: 0x58,
  toFields: (m, code) => withoutDefaults([code, m.requestId, m.acceptsJoined ?? false], [false]),
  fromFields: (fields) => {
    const requestId = asInteger(fields[1], "Leases.requestId");
    const acceptsJoined = asBoolean(fieldOr(fields, 2, false), "Leases.acceptsJoined");
    return { type: "Leases", requestId, ...(acceptsJoined ? { acceptsJoined } : {}) };
  },
};

/**
 * Fields: requestId, revision, an array of ids, and optionally the ids joined by spaces, which
 * replace the array.
 */
const leasesReplyCodec: Codec<LeasesReply> = {
  code: 0x68,
  toFields: ({ requestId, revision, leases, isJoined }, code) =>
    isJoined === true
      ? [code, requestId, revision, [], leases.join(" ")]
      : [code, requestId, revision, leases],
  fromFields: (fields) => {
    const requestId = asInteger(fields[1], "LeasesReply.requestId");
    const revision = asInteger(fields[2], "LeasesReply.revision");
    const joined = fieldOr(fields, 4, null);
    const listed = asArray(fields[3], "LeasesReply.leases", asLeaseId);
    const leases = joined === null ? listed : asJoinedIds(joined, "LeasesReply.joined");
    return {
      type: "LeasesReply",
      requestId,
      revision,
      leases,
      ...(joined === null ? {} : { isJoined: true }),
    };
  },
};

function asJoinedIds(joined: unknown, field: string): LeaseId[] {
  if (typeof joined !== "string") throw badField(field, "text");
  return joined === "" ? [] : joined.split(" ").map((id) => asLeaseId(id, field));
}

export const leasesRequest: RequestDefinition<LeasesRequest, LeasesReply, "leader"> = {
  answeredBy: "leader",
  permission: "keys",
  effect: "read",
  capability: STORE_CAPABILITY,
  request: leasesCodec,
  replies: { LeasesReply: leasesReplyCodec },
};
