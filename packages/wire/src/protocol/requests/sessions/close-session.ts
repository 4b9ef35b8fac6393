import { asInteger } from "../../codec/checks.ts";
import { plainCodec } from "../../codec/plain-codec.ts";
import type { RequestId } from "../../ids.ts";
import type { RequestDefinition } from "../definition.ts";
import type { SessionReply } from "./session-reply.ts";
import { sessionReplyCodec } from "./session-reply.ts";

/** Closes a session. The reply is the same if it has already ended. */
export interface CloseSessionRequest {
  readonly type: "CloseSession";
  readonly requestId: RequestId;
  readonly sessionId: number;
}

export const closeSessionRequest: RequestDefinition<CloseSessionRequest, SessionReply, "leader"> = {
  answeredBy: "leader",
  permission: "user",
  effect: "read",
  request: plainCodec("CloseSession", 0x29, {
    requestId: asInteger,
    sessionId: asInteger,
  }),
  replies: { SessionReply: sessionReplyCodec },
};
