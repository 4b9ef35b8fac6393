import { asIdentifierOrNull, asInteger, asMeasure } from "../../codec/checks.ts";
import { type Codec, fieldOr, withoutDefaults } from "../../codec/codec.ts";
import { asNodeStatus } from "../../codec/node-status.ts";
import { plainCodec } from "../../codec/plain-codec.ts";
import type { NodeId, RequestId } from "../../ids.ts";
import type { NodeStatus } from "../../node-status.ts";
import type { RequestDefinition } from "../definition.ts";

/** Requests a node's status. */
export interface StatusRequest {
  readonly type: "Status";
  readonly requestId: RequestId;
  /**
   * A node that is not the leader may delay its reply by up to this many ms, and replies as soon as
   * it becomes the leader. If absent or 0, it replies immediately, as older releases always do.
   */
  readonly leadWaitMs?: number;
  /** The node replies with this member's status instead of its own. Needs `FORWARDING_CAPABILITY`. */
  readonly member?: NodeId;
}

export interface StatusReply {
  readonly type: "StatusReply";
  readonly requestId: RequestId;
  readonly status: NodeStatus;
}

/** Fields: requestId, leadWaitMs, member|nil. */
const statusCodec: Codec<StatusRequest> = {
  code: 0x23,
  toFields: (m, code) =>
    withoutDefaults([code, m.requestId, m.leadWaitMs ?? 0, m.member ?? null], [0, null]),
  fromFields: (fields) => {
    const requestId = asInteger(fields[1], "Status.requestId");
    const leadWaitMs = asMeasure(fieldOr(fields, 2, 0), "Status.leadWaitMs");
    const member = asIdentifierOrNull(fieldOr(fields, 3, null), "Status.member");
    // Programs written for 0.1 compare a decoded request with the two fields that it had.
    return {
      type: "Status",
      requestId,
      ...(leadWaitMs === 0 ? {} : { leadWaitMs }),
      ...(member === null ? {} : { member }),
    };
  },
};

export const statusRequest: RequestDefinition<StatusRequest, StatusReply, "anyNode"> = {
  answeredBy: "anyNode",
  permission: "status",
  effect: "read",
  request: statusCodec,
  replies: {
    StatusReply: plainCodec("StatusReply", 0x33, { requestId: asInteger, status: asNodeStatus }),
  },
};
