import { asInteger } from "../codec/checks.ts";
import { plainCodec } from "../codec/plain-codec.ts";
import type { RequestId } from "../ids.ts";
import type { RequestDefinition } from "./definition.ts";
import type { SessionReply } from "./session-reply.ts";
import { sessionReplyCodec } from "./session-reply.ts";

/** Puts off the end of a session; every write in it does so too. */
export interface KeepSessionRequest {
  readonly type: "KeepSession";
  readonly requestId: RequestId;
  readonly sessionId: number;
}

export const keepSessionRequest: RequestDefinition<KeepSessionRequest, SessionReply, "leader"> = {
  answeredBy: "leader",
  permission: "connect",
  effect: "read",
  request: plainCodec("KeepSession", 0x28, {
    requestId: asInteger,
    sessionId: asInteger,
  }),
  replies: { SessionReply: sessionReplyCodec },
};
