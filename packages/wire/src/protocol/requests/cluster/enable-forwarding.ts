import { asInteger } from "../../codec/checks.ts";
import { plainCodec } from "../../codec/plain-codec.ts";
import { FORWARDING_CAPABILITY } from "../../hello.ts";
import type { RequestId } from "../../ids.ts";
import type { RequestDefinition } from "../definition.ts";

/**
 * From now on the node forwards this connection's requests to the leader, instead of replying
 * `notLeader`. It has no reply.
 */
export interface EnableForwardingRequest {
  readonly type: "EnableForwarding";
  readonly requestId: RequestId;
}

export const enableForwardingRequest: RequestDefinition<EnableForwardingRequest, never, "session"> =
  {
    answeredBy: "session",
    permission: "open",
    effect: "read",
    capability: FORWARDING_CAPABILITY,
    request: plainCodec("EnableForwarding", 0x2c, { requestId: asInteger }),
    replies: {},
  };
