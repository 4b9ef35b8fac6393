import { asInteger, asMeasure } from "../../codec/checks.ts";
import type { Codec } from "../../codec/codec.ts";
import { plainCodec } from "../../codec/plain-codec.ts";
import type { RequestId } from "../../ids.ts";

/** The reply to OpenSession, KeepSession and CloseSession. */
export interface SessionReply {
  readonly type: "SessionReply";
  readonly requestId: RequestId;
  readonly sessionId: number;
  /** The session expires after being idle for this long. 0 means that it has ended. */
  readonly ttlMs: number;
}

export const sessionReplyCodec: Codec<SessionReply> = plainCodec("SessionReply", 0x35, {
  requestId: asInteger,
  sessionId: asInteger,
  ttlMs: asMeasure,
});
