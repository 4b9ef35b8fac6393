import { asInteger } from "../../codec/checks.ts";
import { plainCodec } from "../../codec/plain-codec.ts";
import type { RequestId } from "../../ids.ts";
import type { RequestDefinition } from "../definition.ts";
import type { SessionReply } from "./session-reply.ts";
import { sessionReplyCodec } from "./session-reply.ts";

/** Opens a session (Diss. §6.3). The reply is a {@link SessionReply}. */
export interface OpenSessionRequest {
  readonly type: "OpenSession";
  readonly requestId: RequestId;
}

export const openSessionRequest: RequestDefinition<OpenSessionRequest, SessionReply, "leader"> = {
  answeredBy: "leader",
  permission: "user",
  // A retry may open a second session. The unused one expires.
  effect: "read",
  request: plainCodec("OpenSession", 0x27, { requestId: asInteger }),
  replies: { SessionReply: sessionReplyCodec },
};
