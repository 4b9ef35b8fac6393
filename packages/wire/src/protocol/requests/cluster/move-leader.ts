import { asIdentifier, asIdentifierOrNull, asInteger } from "../../codec/checks.ts";
import { plainCodec } from "../../codec/plain-codec.ts";
import type { NodeId, RequestId, Term } from "../../ids.ts";
import type { RequestDefinition } from "../definition.ts";

/**
 * Asks the leader to transfer leadership to `target`, or to the most up-to-date voter if that is
 * null.
 */
export interface MoveLeaderRequest {
  readonly type: "MoveLeader";
  readonly requestId: RequestId;
  readonly target: NodeId | null;
}

export interface MoveLeaderReply {
  readonly type: "MoveLeaderReply";
  readonly requestId: RequestId;
  readonly leaderId: NodeId;
  readonly term: Term;
}

export const moveLeaderRequest: RequestDefinition<MoveLeaderRequest, MoveLeaderReply, "leader"> = {
  answeredBy: "leader",
  permission: "operate",
  effect: "write",
  request: plainCodec("MoveLeader", 0x24, { requestId: asInteger, target: asIdentifierOrNull }),
  replies: {
    MoveLeaderReply: plainCodec("MoveLeaderReply", 0x34, {
      requestId: asInteger,
      leaderId: asIdentifier,
      term: asInteger,
    }),
  },
};
