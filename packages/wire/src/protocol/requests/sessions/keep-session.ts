import { asInteger } from "../../codec/checks.ts";
import { plainCodec } from "../../codec/plain-codec.ts";
import type { RequestId } from "../../ids.ts";
import type { RequestDefinition } from "../definition.ts";
import type { SessionReply } from "./session-reply.ts";
import { sessionReplyCodec } from "./session-reply.ts";

/** Extends a session's lifetime, as every write in the session does. */
export interface KeepSessionRequest {
  readonly type: "KeepSession";
  readonly requestId: RequestId;
  readonly sessionId: number;
}

export const keepSessionRequest: RequestDefinition<KeepSessionRequest, SessionReply, "leader"> = {
  answeredBy: "leader",
  permission: "user",
  effect: "read",
  request: plainCodec("KeepSession", 0x28, {
    requestId: asInteger,
    sessionId: asInteger,
  }),
  replies: { SessionReply: sessionReplyCodec },
};
