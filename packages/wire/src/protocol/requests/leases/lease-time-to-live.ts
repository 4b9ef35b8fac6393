import {
  asArray,
  asBoolean,
  asBytes,
  asInteger,
  asIntegerOrNull,
  orNull,
} from "../../codec/checks.ts";
import { type Codec, fieldOr, withoutDefaults } from "../../codec/codec.ts";
import { asLeaseId } from "../../codec/records.ts";
import { STORE_CAPABILITY } from "../../hello.ts";
import type { RequestId } from "../../ids.ts";
import type { LeaseId } from "../../store.ts";
import type { RequestDefinition } from "../definition.ts";

/** Requests a lease's remaining time. */
export interface LeaseTimeToLiveRequest {
  readonly type: "LeaseTimeToLive";
  readonly requestId: RequestId;
  readonly leaseId: LeaseId;
  /** Whether to return the keys attached to the lease. */
  readonly keys: boolean;
  /**
   * Requests the page of keys after this key. Empty means the first page. If absent, all keys are
   * returned, and the request fails if they do not fit in a frame.
   */
  readonly keysAfter?: Uint8Array;
}

export interface LeaseTimeToLiveReply {
  readonly type: "LeaseTimeToLiveReply";
  readonly requestId: RequestId;
  /** The store's revision. */
  readonly revision: number;
  /** Remaining time, or null if the lease does not exist. */
  readonly ttlMs: number | null;
  readonly grantedTtlMs: number;
  readonly keys: readonly Uint8Array[];
  /** Another page of keys follows this one. */
  readonly hasMoreKeys?: true;
}

/** Fields: requestId, leaseId, keys, keysAfter|nil (may be missing: nil). */
const timeToLiveCodec: Codec<LeaseTimeToLiveRequest> = {
  code: 0x57,
  toFields: (m, code) =>
    withoutDefaults([code, m.requestId, m.leaseId, m.keys, m.keysAfter ?? null], [null]),
  fromFields: (fields) => {
    const keysAfter = orNull(asBytes)(fieldOr(fields, 4, null), "LeaseTimeToLive.keysAfter");
    return {
      type: "LeaseTimeToLive",
      requestId: asInteger(fields[1], "LeaseTimeToLive.requestId"),
      leaseId: asLeaseId(fields[2], "LeaseTimeToLive.leaseId"),
      keys: asBoolean(fields[3], "LeaseTimeToLive.keys"),
      ...(keysAfter === null ? {} : { keysAfter }),
    };
  },
};

/** Fields: requestId, revision, ttlMs|nil, grantedTtlMs, keys, hasMoreKeys (may be missing: false). */
const timeToLiveReplyCodec: Codec<LeaseTimeToLiveReply> = {
  code: 0x67,
  toFields: (m, code) => {
    const fields = [code, m.requestId, m.revision, m.ttlMs, m.grantedTtlMs, m.keys];
    return withoutDefaults([...fields, m.hasMoreKeys ?? false], [false]);
  },
  fromFields: (fields) => {
    const hasMoreKeys = asBoolean(fieldOr(fields, 6, false), "LeaseTimeToLiveReply.hasMoreKeys");
    return {
      type: "LeaseTimeToLiveReply",
      requestId: asInteger(fields[1], "LeaseTimeToLiveReply.requestId"),
      revision: asInteger(fields[2], "LeaseTimeToLiveReply.revision"),
      ttlMs: asIntegerOrNull(fields[3], "LeaseTimeToLiveReply.ttlMs"),
      grantedTtlMs: asInteger(fields[4], "LeaseTimeToLiveReply.grantedTtlMs"),
      keys: asArray(fields[5], "LeaseTimeToLiveReply.keys", asBytes),
      ...(hasMoreKeys ? { hasMoreKeys } : {}),
    };
  },
};

export const leaseTimeToLiveRequest: RequestDefinition<
  LeaseTimeToLiveRequest,
  LeaseTimeToLiveReply,
  "leader"
> = {
  answeredBy: "leader",
  permission: "keys",
  effect: "read",
  capability: STORE_CAPABILITY,
  request: timeToLiveCodec,
  replies: { LeaseTimeToLiveReply: timeToLiveReplyCodec },
};
